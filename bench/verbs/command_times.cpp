// SPDX-License-Identifier: BSD-3-Clause
#include "bench/verbs/command_times.hpp"

#include <algorithm>

#include "base/clock.hpp"
#include "transport/verbs/queue_pair.hpp"

namespace caisson::transport::verbs {

Result<std::map<std::string, uint64_t>> time_commands(const Device& device) {
  constexpr size_t kRounds = 9;
  const Owned<ibv_pd> domain(::ibv_alloc_pd(device.context()));
  const Owned<ibv_cq> queue(::ibv_create_cq(device.context(), 1, nullptr, nullptr, 0));
  bool sound = domain && queue;
  std::map<std::string, std::vector<uint64_t>> times_ns;
  for (size_t round = 0; sound && round < kRounds; ++round) {
    uint64_t since_ns = monotonic_ns();
    const auto took = [&](const char* command, Code code = Code::ok) {
      const uint64_t ns = monotonic_ns() - since_ns;
      times_ns[command].push_back(ns);
      sound = sound && code == Code::ok;
      since_ns = monotonic_ns();
    };
    auto half = QueuePair::create(device, domain.get(), queue.get(),
                                  {kWriteDepth, kInlineBytes, false, {}});
    if (!half) return tl::unexpected(half.error());
    took("create");
    took("init", half->prepare(IBV_ACCESS_REMOTE_WRITE));
    took("rtr", half->listen({device.address(), half->number()}, 0, IBV_ACCESS_REMOTE_WRITE));
    took("rts", half->speak(0));
    took("access", half->refuse());
    half->stop();
    took("err");
    *half = QueuePair{};
    took("destroy");
  }
  if (!sound) return fail(Code::io, device.name() + " refuses a command to a queue pair");
  std::map<std::string, uint64_t> medians;
  for (auto& [command, each] : times_ns) {
    std::ranges::sort(each);
    medians[command] = each[kRounds / 2];
  }
  return medians;
}

}  // namespace caisson::transport::verbs
