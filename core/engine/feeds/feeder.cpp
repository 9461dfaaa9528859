// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/feeds/feeder.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>

#include "base/clock.hpp"
#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/links/open_files.hpp"

namespace caisson::engine {

namespace {

constexpr uint64_t kFeedsMax = 1024;  // and at most a quarter of the limit on open files
// The first commit after a pause wakes the feeder. Further entries gather until its next look. A
// busy poller without sockets wakes no thread, so the pauses between two looks grow with the
// silence. After a small frame the pause is longer, because each look wakes a whole chain of
// mirrors.
constexpr uint64_t kFeedLookMinNs = 1'000'000;
constexpr uint64_t kFeedGatherNs = 10'000'000;
constexpr size_t kSmallFrameBytes = size_t{32} << 10;
constexpr uint64_t kFeedLookMaxNs = 20'000'000;
// A mirror that catches up gets so many frames before the next one has its turn.
constexpr int kFramesInARowMax = 4;

}  // namespace

Feeder::Feeder(feed::Feed::Find find, feed::Origin origin, Guest* guest)
    : find_(std::move(find)), origin_(std::move(origin)), guest_(guest) {}

Feeder::~Feeder() {
  stop();
  if (bell_ >= 0) ::close(bell_);
}

Result<void> Feeder::start() try {
  const std::lock_guard lock(mutex_);
  if (thread_.joinable() || stop_) return {};
  if (bell_ < 0) bell_ = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (bell_ < 0)
    return fail(Code::io, formatted("no mirror can be fed: {}", links::kOpenFilesCure));
  thread_ = own_thread("caisson-feed", [this] { run(); });
  return {};
} catch (const std::system_error& error) {
  return fail(Code::io, std::string("cannot start the thread that feeds mirrors: ") + error.what() +
                            "; raise the limit on threads (ulimit -u)");
}

Result<void> Feeder::take(std::unique_ptr<transport::OpenSocket> socket) {
  return start().map([&] {
    const std::lock_guard lock(mutex_);
    if (stop_) return;
    arrived_.push_back(std::move(socket));
    any_arrived_ = true;
    wake();
  });
}

void Feeder::wake() const {
  if (bell_ >= 0) (void)eventfd_write(bell_, 1);
}

void Feeder::stop() {
  std::unique_lock lock(mutex_);
  stop_ = true;
  arrived_.clear();
  std::thread ending = std::move(thread_);
  lock.unlock();
  wake();
  if (ending.joinable()) ending.join();
}

void Feeder::admit(uint64_t now_ns) {
  if (!any_arrived_.exchange(false)) return;
  const uint64_t most = std::min(kFeedsMax, links::open_files().limit / 4);
  const auto refuse = [most](uint64_t) -> Result<std::shared_ptr<const feed::Source>> {
    return fail(Code::again, formatted("it has {} connections of mirrors, and takes no more: let "
                                       "some copy from other mirrors",
                                       most));
  };
  const std::lock_guard lock(mutex_);
  for (auto& socket : std::exchange(arrived_, {})) {
    if (fed_.size() >= 2 * most) break;  // not even room for a refusal
    fed_.emplace_back(std::move(socket), fed_.size() < most ? find_ : refuse, now_ns, origin_);
  }
}

// One wake-up then serves the heartbeats of many logs, here and at their mirror.
void Feeder::join_beats(uint64_t now_ns) {
  const auto due = [&](const Fed& fed) {
    return fed.feed.due_ns() <= now_ns && !fed.socket.has_output();
  };
  if (std::ranges::none_of(fed_, due)) return;
  for (Fed& fed : fed_) fed.feed.join_beat(now_ns);
}

// False: the connection is over.
bool Feeder::serve(Fed& fed, uint64_t now_ns, uint64_t& due_ns) {
  if ((fed.ready & POLLOUT) != 0) fed.socket.flush();
  if ((std::exchange(fed.ready, 0) & ~POLLOUT) != 0) fed.socket.read();
  while (const auto frame = fed.socket.peek()) {
    if (!fed.feed.take(*frame, now_ns)) return false;
    fed.socket.pop(*frame);
  }
  // A mirror that takes no frames must not keep a closed log in memory.
  if (fed.socket.has_output()) fed.feed.check_source();
  for (int frames = 0; frames < kFramesInARowMax && !fed.socket.has_output(); ++frames) {
    const feed::Bytes frame = fed.feed.next(now_ns);
    if (frame.empty()) break;
    if (feed::frame_at(frame)->prefix.kind == feed::Kind::entries) {
      sent_ns_ = now_ns;
      fed.gathers = frames == 0 && frame.size() < kSmallFrameBytes;
    }
    fed.socket.send(frame);
    // A mirror's entries come in frames already, and nothing else would wake it for the rest.
    if (guest_ == nullptr && !fed.feed.more()) break;
    if (frames + 1 == kFramesInARowMax && !fed.socket.has_output()) due_ns = now_ns;
  }
  if (fed.socket.ended() || fed.feed.abandoned(now_ns)) return false;
  // A full socket wakes this thread when it has room, unless the mirror has gone.
  due_ns = std::min(due_ns,
                    fed.socket.has_output() ? now_ns + 1000 * kFeedLookMinNs : fed.feed.due_ns());
  if (guest_ == nullptr && fed.feed.sends() && !fed.socket.has_output()) {
    const uint64_t least_ns = fed.gathers ? kFeedGatherNs : kFeedLookMinNs;
    look_ns_ =
        std::min(look_ns_, now_ns + std::clamp((now_ns - sent_ns_) / 8, least_ns, kFeedLookMaxNs));
  }
  return true;
}

void Feeder::run() {
  uint64_t called_ns = 0;
  for (bool listened = false; !stop_;) {
    const uint64_t now_ns = monotonic_ns();
    uint64_t due_ns = UINT64_MAX;
    if (guest_ != nullptr) due_ns = guest_->turn(std::span(polled_).subspan(guests_from_), now_ns);
    admit(now_ns);
    join_beats(now_ns);
    // After a commit of a log without mirrors, too, the next look comes by the clock.
    // The first call after a pause is an exception: at a follower it comes before the commit.
    const bool called = listens_.exchange(true) != listened &&
                        now_ns - std::exchange(called_ns, now_ns) < 4 * kFeedLookMaxNs;
    const bool silent = silent_();
    look_ns_ = UINT64_MAX;
    fed_.remove_if([&](Fed& fed) { return !serve(fed, now_ns, due_ns); });
    listened = silent && !called && sent_ns_ != now_ns && look_ns_ != UINT64_MAX;
    if (!listened) listens_.store(false);
    sleep(listened ? due_ns : std::min(due_ns, look_ns_));
  }
  fed_.clear();
}

void Feeder::sleep(uint64_t due_ns) {
  polled_.assign(1, {bell_, POLLIN, 0});
  for (const Fed& fed : fed_) polled_.push_back(fed.socket.awaited(true));
  guests_from_ = polled_.size();
  if (guest_ != nullptr) guest_->await(polled_);
  const uint64_t ns = due_ns - std::min(due_ns, monotonic_ns());
  const timespec timeout{static_cast<time_t>(ns / 1'000'000'000),
                         static_cast<long>(ns % 1'000'000'000)};
  if (::ppoll(polled_.data(), polled_.size(), due_ns != UINT64_MAX ? &timeout : nullptr, nullptr) <=
      0)
    return;
  eventfd_t rings = 0;
  if (polled_.front().revents != 0) (void)eventfd_read(bell_, &rings);
  auto result = polled_.begin();
  for (Fed& fed : fed_) fed.ready = (++result)->revents;
}

}  // namespace caisson::engine
