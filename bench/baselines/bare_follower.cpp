// SPDX-License-Identifier: BSD-3-Clause
#include "bench/baselines/bare_follower.hpp"

#include <algorithm>
#include <cstdio>

#include "bench/harness/machine.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "core/threads/idle_policy.hpp"
#include "core/threads/scheduling.hpp"
#include "core/threads/waiting.hpp"
#include "pmem/persist.hpp"

namespace caisson::bench {

using transport::verbs::BareHalf;
using transport::verbs::BareTarget;

Result<BareHalf> BareFollower::connect(const EngineOptions& node, const std::string& scratch,
                                       bool on_device, int core, const BareHalf& theirs) {
  thread_ = {};
  auto device = transport::verbs::Device::open(engine::device_options(node.verbs));
  if (!device) return tl::unexpected(device.error());
  if (node.persistence == PersistenceMode::disk) {
    auto file = BareFile::create(std::filesystem::path(node.directory) / "floor", 0);
    if (!file) return tl::unexpected(file.error());
    disk_ = std::move(*file);
  }
  // An adapter cannot write to the file of a disk.
  auto target = BareTarget::open(std::move(*device), disk_ ? "" : scratch, on_device && !disk_,
                                 transport::verbs::patience_of(node.round_trip_us * 1000));
  if (!target) return tl::unexpected(target.error());
  target_ = std::move(*target);
  auto ours = target_->connect(theirs);
  const Persistence persistence =
      node.persistence == PersistenceMode::real ? Persistence::adr : Persistence::emulated;
  if (ours)
    thread_ =
        std::jthread([=, this](const std::stop_token& stop) { serve(stop, persistence, core); });
  return ours;
}

void BareFollower::serve(const std::stop_token& stop, Persistence persistence, int core) {
  constexpr uint64_t kLoopHasEndedNs = 100'000'000;
  if (core >= 0) pin_this_thread({core});
  threads::end_waits_on_time();
  const pmem::Kernels kernels = pmem::choose_kernels(persistence);
  threads::IdleRules rules{
      .spin_ns = EngineOptions{}.spin_us * 1000, .pinned = core >= 0, .wakeable = false};
  const BareTarget::Persist persist = [&](std::span<const std::byte> bytes) -> Result<void> {
    rules.idle = Idle::yield;  // a mark would end the nap of a poller
    if (disk_) return disk_->flush(std::min(bytes.size(), BareFile::kFlushBytesMax));
    kernels.flush_lines(bytes.data(), bytes.size());
    pmem::store_fence();
    return {};
  };
  for (uint64_t worked_ns = 0; !stop.stop_requested();) {
    const auto worked = target_->serve(persist);
    if (!worked) {
      std::fprintf(stderr, "%s\n", worked.error().message.c_str());
      return;
    }
    const uint64_t now_ns = monotonic_ns();
    if (*worked) worked_ns = now_ns;
    const threads::Pause pause = threads::pause_for(rules, {.idle_ns = now_ns - worked_ns});
    if (pause.kind == threads::Pause::Kind::yield) threads::give_way();
    std::this_thread::sleep_for(std::chrono::nanoseconds(
        now_ns - worked_ns > kLoopHasEndedNs ? threads::kSleepMaxNs : pause.ns));
  }
}

}  // namespace caisson::bench
