// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/mirror_load.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "base/clock.hpp"
#include "base/text.hpp"

namespace caisson::bench {

namespace {

constexpr uint32_t kMirroredWindow = 16;
constexpr uint64_t kLoadLookNs = 50'000'000;

}  // namespace

Result<std::unique_ptr<MirrorLoad>> MirrorLoad::start(MirroredCluster& cluster,
                                                      double bytes_per_s) {
  std::unique_ptr<MirrorLoad> load(new MirrorLoad);
  Log& log = cluster.log();
  auto appender = log.appender();
  if (!appender) return tl::unexpected(appender.error());
  load->appender_ = std::move(*appender);
  MirrorLoad* const self = load.get();
  if (Mirror* const mirror = cluster.last_mirror()) {
    auto subscription = mirror->subscribe("main", Position{0});
    if (!subscription) return tl::unexpected(subscription.error());
    load->subscription_ = std::move(*subscription);
    load->threads_.emplace_back([self](const std::stop_token& stop) { self->read(stop); });
  }
  load->threads_.emplace_back(
      [self, bytes_per_s](const std::stop_token& stop) { self->append(stop, bytes_per_s); });
  load->threads_.emplace_back([&log](const std::stop_token& stop) {
    for (; !stop.stop_requested();
         std::this_thread::sleep_for(std::chrono::nanoseconds(kLoadLookNs)))
      (void)log.trim(log.trimmable());  // the next one makes up for a refusal
  });
  return load;
}

void MirrorLoad::note_failure(Code code, const std::string& why) {
  const std::lock_guard lock(mutex_);
  if (!failure_) failure_ = Error{code, why};
}

void MirrorLoad::append(const std::stop_token& stop, double bytes_per_s) {
  const double every_ns = bytes_per_s != 0 ? 1e9 * kMirroredBytes / bytes_per_s : 0;
  const uint64_t began_ns = monotonic_ns();
  std::vector<std::byte> payload(kMirroredBytes);
  std::array<Completion, kMirroredWindow> done;
  for (uint64_t sent = 0, completed = 0; !stop.stop_requested();) {
    const uint64_t due_ns = began_ns + static_cast<uint64_t>(every_ns * static_cast<double>(sent));
    const uint64_t now_ns = monotonic_ns();
    const bool has_room = sent - completed < kMirroredWindow;
    if (has_room && now_ns >= due_ns) {
      std::memcpy(payload.data(), &sent, sizeof sent);
      const Code code = appender_->append_async(payload, sent++);
      if (code != Code::ok) return note_failure(code, appender_->explain(code));
      continue;
    }
    const uint64_t wait_ns = has_room ? std::min(due_ns - now_ns, kLoadLookNs) : kLoadLookNs;
    if (sent == completed) std::this_thread::sleep_for(std::chrono::nanoseconds(wait_ns));
    const size_t count = sent != completed ? appender_->completions_wait(done, wait_ns) : 0;
    for (const Completion& each : std::span(done).first(count)) {
      if (each.code != Code::ok) return note_failure(each.code, appender_->explain(each.code));
    }
    const std::lock_guard lock(mutex_);
    times_.committed_ns.resize(completed += count, monotonic_ns());
  }
}

void MirrorLoad::read(const std::stop_token& stop) {
  for (uint64_t expected = 0; !stop.stop_requested();) {
    Entry entry;
    const Code code = subscription_->next_wait(entry, kLoadLookNs);
    if (code == Code::timed_out) continue;
    if (code != Code::ok) return note_failure(code, subscription_->explain(code));
    if (entry.payload.size() != kMirroredBytes ||
        std::memcmp(entry.payload.data(), &expected, sizeof expected) != 0) {
      return note_failure(
          Code::damaged,
          formatted("the last mirror has delivered another entry than {}", expected));
    }
    const std::lock_guard lock(mutex_);
    times_.arrived_ns.resize(++expected, monotonic_ns());
  }
}

Result<MirrorLoad::Times> MirrorLoad::times() const {
  const std::lock_guard lock(mutex_);
  if (failure_) return tl::unexpected(*failure_);
  return times_;
}

Result<void> MirrorLoad::await_flow() const {
  constexpr int kLooksMax = 1200;
  for (int look = 0; look < kLooksMax; ++look) {
    const auto now = times();
    if (!now) return tl::unexpected(now.error());
    if (!(subscription_ != nullptr ? now->arrived_ns : now->committed_ns).empty()) return {};
    std::this_thread::sleep_for(std::chrono::nanoseconds(kLoadLookNs));
  }
  return fail(Code::timed_out, "no entry has arrived in a minute: is this machine overloaded?");
}

double rate_since(const std::vector<uint64_t>& times_ns, uint64_t since_ns) {
  const auto first = std::ranges::lower_bound(times_ns, since_ns);
  if (first == times_ns.end() || *first == times_ns.back()) return 0;
  const auto entries = times_ns.end() - std::ranges::upper_bound(times_ns, *first);
  return 1e9 * kMirroredBytes * static_cast<double>(entries) /
         static_cast<double>(times_ns.back() - *first);
}

}  // namespace caisson::bench
