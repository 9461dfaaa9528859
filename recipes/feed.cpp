// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/feed.hpp"

#include "base/text.hpp"

namespace caisson::recipes {

namespace {

// An idle handle must not keep the log from being trimmed. It loads a snapshot if it falls behind.
constexpr uint64_t kFeedHoldNs = 200 * kMillisecondNs;
// The engine's own entries end no wait of a subscription, so a wait for a position has to look for
// them. It looks less often the longer it lasts, because a crowd of handles may be waiting.
constexpr uint64_t kFeedLookMinNs = kMillisecondNs;
constexpr uint64_t kFeedLookMaxNs = 256 * kMillisecondNs;
constexpr int kDrainEntriesMax = 4096;

// The subscription has no entry now, and stays usable.
bool is_dry(Code code) {
  return code == Code::not_yet || code == Code::timed_out || code == Code::no_quorum;
}

}  // namespace

tl::unexpected<Error> of_log(const Log& log, const Error& error) {
  return fail(error.code, "log '" + log.name() + "': " + error.message);
}

Result<void> ReplayFeed::contact() const {
  return subscription_ != nullptr ? subscription_->contact() : Result<void>();
}

void ReplayFeed::rest() {
  if (subscription_ != nullptr) seen_ = subscription_->seen();
  subscription_.reset();
  has_ahead_ = false;
}

tl::unexpected<Error> ReplayFeed::refuse(const Error& why) {
  refused_ = of_log(log_, why).value();
  rest();
  return tl::unexpected(*refused_);
}

tl::unexpected<Error> ReplayFeed::refuse_as_set_back() {
  return refuse(
      {Code::set_back,
       formatted("it was set back below position {}, so this handle has applied commands that are "
                 "lost: open a new handle, and begin its sessions and watches again",
                 seen_.position)});
}

Result<void> ReplayFeed::subscribe() {
  SubscribeOptions options{.name = "recipe", .hold_ttl_ns = kFeedHoldNs, .seen = seen_};
  auto subscription = log_.subscribe(read_ + 1, options);
  if (!subscription && subscription.error().code == Code::trimmed) {
    replay_.seek();
    options.seen = {};
    subscription = log_.subscribe(Position{0}, options);
  }
  if (!subscription && subscription.error().code == Code::set_back) return refuse_as_set_back();
  if (!subscription) return tl::unexpected(subscription.error());
  subscription_ = std::move(*subscription);
  return {};
}

Result<bool> ReplayFeed::without_entry(Code code) {
  unanswered_ = code == Code::no_quorum;
  if (is_dry(code)) {
    const Position before = std::exchange(read_, std::max(read_, subscription_->passed()));
    return read_ != before;
  }
  const std::string why = subscription_->explain(code);
  rest();
  if (code == Code::trimmed) return true;  // the next step subscribes again
  if (code == Code::set_back) return refuse_as_set_back();
  return fail(code, formatted("position {} cannot be read: {}", read_.value + 1, why));
}

// A payload in the ring may be overwritten once the hold has expired, and a lost page reads as
// zeros. Only the following next() reports either. So the machine gets a copy, after that call.
Result<bool> ReplayFeed::step(uint64_t wait_ns) {
  if (refused_) return tl::unexpected(*refused_);
  if (subscription_ == nullptr) {
    if (auto subscribed = subscribe(); !subscribed) return tl::unexpected(subscribed.error());
  }
  if (!has_ahead_) {
    const Code code =
        wait_ns == 0 ? subscription_->next(ahead_) : subscription_->next_wait(ahead_, wait_ns);
    if (code != Code::ok) return without_entry(code);
  }
  Entry entry = ahead_;
  entry.payload = as_bytes(copy_.assign(as_text(ahead_.payload)));
  const Code code = subscription_->next(ahead_);
  has_ahead_ = code == Code::ok;
  unanswered_ = false;
  if (!has_ahead_ && !is_dry(code)) return without_entry(code);
  if (const auto fed = replay_.feed(entry); !fed) return refuse(fed.error());
  read_ = has_ahead_ ? Position{ahead_.position.value - 1} : subscription_->passed();
  return true;
}

Result<void> ReplayFeed::drain(uint64_t wait_ns) {
  for (int count = 0; count < kDrainEntriesMax; ++count) {
    const auto more = step(count == 0 ? wait_ns : 0);
    if (!more) return tl::unexpected(more.error());
    if (!*more || (!has_ahead_ && subscription_ != nullptr && !replay_.seeking())) break;
  }
  return {};
}

Result<void> ReplayFeed::follow_to(Position position, Deadline& deadline) {
  Position end;  // of the log, after the search for a snapshot has begun
  uint64_t wait_ns = 0;
  uint64_t look_ns = kFeedLookMinNs;
  if (refused_) return tl::unexpected(*refused_);
  while (passed() < position) {
    if (subscription_ == nullptr) end = {};
    const auto more = step(wait_ns);
    if (!more) return tl::unexpected(more.error());
    if (std::exchange(wait_ns, 0) != 0 && !*more) look_ns = std::min(2 * look_ns, kFeedLookMaxNs);
    if (*more) continue;
    if (replay_.seeking() && end != Position{} && read_ >= end) {
      return of_log(log_, replay_.nothing_found());
    }
    if (replay_.seeking() && end == Position{}) {
      const auto point = log_.read_point(ReadPath::leader, deadline.left_ns());
      if (!point) return tl::unexpected(point.error());
      end = *point;
    } else if (wait_ns = std::min(look_ns, deadline.left_ns()); wait_ns == 0) {
      return of_log(
          log_, {Code::timed_out,
                 formatted("position {} has not arrived in time; see caisson status", position)});
    }
  }
  return {};
}

}  // namespace caisson::recipes
