// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/feed.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/text.hpp"

namespace caisson::feed {

namespace {

constexpr uint64_t kAbandonedAfterNs = 30'000'000'000;  // a mirror reports each second
constexpr uint64_t kBeatUsMin = 10'000;
constexpr uint64_t kBeatUsMax = 15'000'000;

}  // namespace

Result<void> Feed::take(const Frame& frame, uint64_t now_ns) {
  heard_ns_ = now_ns;
  if (frame.prefix.kind == Kind::ask)
    return decode_ask(frame.body).map([&](Ask ask) { begin(frame.prefix.ask, std::move(ask)); });
  if (frame.prefix.kind != Kind::report || source_ == nullptr) return {};
  return decode_report(frame.body).map([&](const Report& report) {
    source_->roster().take(report, now_ns);
  });
}

void Feed::begin(uint64_t number, Ask ask) {
  number_ = number;
  ask_ = std::move(ask);
  beat_at_ns_ = 0;
  exposure_.reset();
  exposing_ = false;
  exposed_.clear();
  copies_.reset();
  sent_news_.reset();  // the mirror ignores the answers to its earlier Ask
  const auto found = find_(ask_.log);
  if (!found) return refuse(found.error());
  source_ = *found;
  if (source_->name() != ask_.log_name) {
    return refuse({Code::not_found, formatted("its log {} is '{}', not '{}': correct [[log]]",
                                              ask_.log, source_->name(), ask_.log_name)});
  }
  note(copies_.emplace(*source_, ask_.after, ask_.past).judge());
  if (ask_.want != Want::expose || verdict_ != Code::ok) return;
  auto exposure = source_->expose(ask_.reader);
  exposing_ = exposure.has_value();
  if (exposure) {
    exposure_ = std::move(*exposure);
  } else {
    message_ = exposure.error().message;
  }
}

void Feed::refuse(const Error& why) {
  copies_.reset();
  exposure_.reset();
  source_.reset();  // last, because those two refer to it
  verdict_ = why.code;
  message_ = why.message;
  beat_at_ns_ = 0;
}

void Feed::note(Code verdict) {
  message_.clear();
  if (verdict == Code::damaged) {
    message_ =
        formatted("its copy of entry {} is corrupt or missing", copies_->passed().position + 1);
  }
  if (std::exchange(verdict_, verdict) != verdict && verdict != Code::ok) beat_at_ns_ = 0;
}

void Feed::try_exposure() {
  auto words = exposure_->connect();
  if (!words && words.error().code == Code::again) return;
  exposing_ = false;
  beat_at_ns_ = 0;
  if (words) {
    exposed_ = std::move(*words);
  } else {
    message_ = words.error().message;
    exposure_.reset();
  }
}

void Feed::check_source() {
  if (source_ == nullptr) return;
  if (const auto serving = source_->serves(); !serving) return refuse(serving.error());
  // An older mirror would take an entry of a new kind for a break in the chain (P28).
  const uint32_t level = source_->state().format_level();
  if (const auto reads = log::expect_to_read("this mirror", ask_.reads_level, level); !reads)
    refuse(reads.error());
}

std::shared_ptr<const ClusterNews> Feed::unsent_cluster_news() const {
  const auto news = origin_.cluster_news();
  return news != sent_news_ ? news : nullptr;
}

Bytes Feed::next(uint64_t now_ns) {
  more_ = false;
  check_source();
  if (source_ != nullptr) {
    if (verdict_ == Code::not_yet) note(copies_->judge());
    if (exposing_) try_exposure();
    if (unsent_cluster_news() != nullptr) beat_at_ns_ = 0;
    if (const uint64_t mark = source_->news_mark(); std::exchange(news_mark_, mark) != mark)
      beat_at_ns_ = 0;
  }
  if (now_ns < beat_at_ns_ && sends()) {
    if (const Bytes frame = entries(); !frame.empty()) return frame;
  }
  return now_ns >= beat_at_ns_ ? state(now_ns) : Bytes{};
}

uint64_t Feed::beat_ns() const { return std::clamp(ask_.beat_us, kBeatUsMin, kBeatUsMax) * 1000; }

void Feed::join_beat(uint64_t now_ns) {
  if (beat_at_ns_ <= now_ns + beat_ns() / 2) beat_at_ns_ = now_ns;
}

Bytes Feed::state(uint64_t now_ns) {
  beat_at_ns_ = now_ns + beat_ns();
  State state;
  state.verdict = verdict_;
  state.message = message_;
  if (source_ != nullptr) {
    if (verdict_ == Code::trimmed) state.oldest = copies_->oldest();
    state.newest = newest_of(source_->state());
    state.news = source_->news();
    state.leads = source_->leads();
    state.format_level = source_->state().format_level();
    if (source_->exposable()) state.exposable_bytes = source_->state().ring().bytes();
    state.exposure = std::exchange(exposed_, {});
  } else {
    state.news.path = origin_.path;
  }
  if (const auto news = unsent_cluster_news()) {
    state.cluster = *news;
    sent_news_ = news;
  }
  more_ = sends();
  state_frame_ = encode(number_, state);
  return bytes_in(state_frame_);
}

Bytes Feed::entries() {
  const Offset first = copies_->passed().end;
  const Code code = copies_->next(entries_frame_, kWantedBytes);
  if (code != Code::ok) {
    if (code != Code::not_yet) note(code);
    return {};
  }
  const size_t bytes = copies_->body_bytes();
  const Prefix prefix{static_cast<uint32_t>(bytes), Kind::entries, 0, number_, first.value};
  std::memcpy(entries_frame_.data(), &prefix, sizeof prefix);
  // A few more entries wait for the next look, so that a steady load makes no stream of small
  // frames.
  more_ = source_->state().committed_end() >= copies_->passed().end + kWantedBytes / 2;
  return Bytes(entries_frame_).first(sizeof prefix + bytes);
}

bool Feed::abandoned(uint64_t now_ns) const { return now_ns > heard_ns_ + kAbandonedAfterNs; }

}  // namespace caisson::feed
