// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/append_window.hpp"

#include <bit>
#include <cstring>

namespace caisson::client {

namespace {

constexpr uint64_t kWindowBytesMax = uint64_t{16} << 20;
// A node stops reading at 4 MiB. It would then not answer whether it still leads.
constexpr uint64_t kUnderWayBytesMax = uint64_t{2} << 20;
// Several messages are under way at a time, so that client, server and poller all have work.
constexpr uint64_t kMessageEntries = engine::kStreamWindow / 4;
constexpr uint64_t kMessageBytes = uint64_t{128} << 10;

}  // namespace

AppendWindow::AppendWindow(uint32_t entries_max)
    : entries_max_(entries_max), slots_(std::bit_ceil(entries_max)) {}

bool AppendWindow::fits(size_t entries, bool is_awaited) const {
  return refused_ == 0 && next_ - first_ + entries <= entries_max_ &&
         (is_awaited || unreported_ + completed.size() < entries_max_) &&
         (empty() || bytes_.end() - slot(first_).at < kWindowBytesMax);
}

void AppendWindow::add(Payloads payloads, const uint64_t* tag, const AppendOptions& options,
                       uint64_t deadline_ns) {
  // The window changes only after the last allocation, which may fail.
  size_t needed = options.name.size();
  for (const auto payload : payloads) needed += payload.size();
  if (empty()) bytes_.clear();
  uint64_t at = bytes_.add(needed, empty() ? bytes_.end() : slot(first_).at);
  auto left = static_cast<uint16_t>(payloads.size());
  for (const auto payload : payloads) {
    // Field by field, because the copy of a structure would wait for the stores that build it.
    Slot& added = slot(next_++);
    added.tag = tag != nullptr ? *tag : 0;
    added.deadline_ns = deadline_ns;
    added.at = at;
    added.view = options.view;
    added.bytes = static_cast<uint32_t>(payload.size());
    added.batch = left--;
    added.name_bytes = static_cast<uint8_t>(options.name.size());
    added.level = options.durability;
    added.report = Report::none;
    added.resolved = false;
    if (!payload.empty()) std::memcpy(bytes_.at(at), payload.data(), payload.size());
    at += payload.size();
  }
  if (!options.name.empty()) options.name.copy(bytes_.at(at), options.name.size());
  slot(next_ - 1).report = tag != nullptr ? Report::by_tag : Report::to_caller;
  ++unreported_;
  deadline_ns_ = std::min(deadline_ns_, deadline_ns);
}

void AppendWindow::report(Slot& of, Code code, Token token) {
  if (of.report == Report::none) return;
  Completion& completion =
      of.report == Report::by_tag ? completed.emplace_back() : awaited.emplace();
  completion.tag = of.tag;
  completion.code = code;
  completion.position = token.position;
  completion.term = token.term;
  of.report = Report::none;
  --unreported_;
}

void AppendWindow::refuse(Slot& of, Code code) {
  if (of.report != Report::to_caller && unseen_refusal_ == Code::ok) unseen_refusal_ = code;
  report(of, code, {});
}

void AppendWindow::expire(uint64_t now_ns) {
  if (now_ns < deadline_ns_) return;
  deadline_ns_ = kNoDeadline;
  for (uint64_t sequence = first_; sequence != next_; ++sequence) {
    Slot& each = slot(sequence);
    if (each.deadline_ns <= now_ns) report(each, Code::timed_out, {});
    if (each.report != Report::none) deadline_ns_ = std::min(deadline_ns_, each.deadline_ns);
  }
}

void AppendWindow::expire_awaited() {
  if (!empty() && slot(next_ - 1).report == Report::to_caller)
    report(slot(next_ - 1), Code::timed_out, {});
}

bool AppendWindow::worth_sending() const {
  if (unsent_ == next_ || unsent_ + kMessageEntries > first_ + engine::kStreamWindow) return false;
  return unanswered_ == 0 || next_ - unsent_ >= kMessageEntries ||
         bytes_.end() - slot(unsent_).at >= kMessageBytes;
}

// A message holds one batch, one named request, or single appends with the same options.
uint64_t AppendWindow::message_end() const {
  const Slot& head = slot(unsent_);
  uint64_t end = unsent_ + head.batch;
  if (head.batch > 1 || head.name_bytes != 0) return end;
  const uint64_t lap_end = bytes_.lap_end(head.at);
  for (const uint64_t most =
           std::min({next_, unsent_ + kMessageEntries, first_ + engine::kStreamWindow});
       end < most; ++end) {
    const Slot& more = slot(end);
    if (end == compared_end_ || more.resolved || more.batch > 1 || more.name_bytes != 0 ||
        more.level != head.level || more.view != head.view || more.at >= lap_end ||
        more.at != slot(end - 1).at + slot(end - 1).bytes ||
        more.at + more.bytes - head.at > kMessageBytes)
      break;
  }
  return end;
}

std::optional<protocol::Append> AppendWindow::next_message(std::string_view& packed) {
  while (unsent_ != next_ && slot(unsent_).resolved) ++unsent_;
  if (unsent_ == next_ || refused_ != 0) return std::nullopt;
  if (first_ < compared_end_ && unsent_ >= compared_end_) return std::nullopt;
  const uint64_t end = message_end();
  // The log would no longer recognise the oldest entry when it is sent again.
  if (end > first_ + engine::kStreamWindow) return std::nullopt;
  const Slot& head = slot(unsent_);
  if (head.at - slot(first_).at > kUnderWayBytesMax) return std::nullopt;
  protocol::Append message;
  message.first_sequence = unsent_;
  message.durability = head.level;
  message.view = head.view;
  message.atomic = head.batch > 1;
  packed = {bytes_.at(head.at), slot(end - 1).at + slot(end - 1).bytes - head.at};
  if (head.name_bytes != 0) message.name.assign(bytes_.at(head.at + head.bytes), head.name_bytes);
  if (unsent_ < sent_end_) sent_again_ += std::min(end, sent_end_) - unsent_;
  message.lengths.reserve(end - unsent_);
  for (; unsent_ != end; ++unsent_) message.lengths.push_back(slot(unsent_).bytes);
  unanswered_ += message.lengths.size();
  sent_end_ = std::max(sent_end_, end);
  return message;
}

void AppendWindow::rewind() {
  doubt_end_ = sent_end_;
  unsent_ = first_;
  unanswered_ = refused_ = 0;
}

void AppendWindow::drop_resolved() {
  while (first_ != next_ && slot(first_).resolved) ++first_;
  unsent_ = std::max(unsent_, first_);
}

void AppendWindow::answer(const protocol::AppendOutcome& outcome, Term led) {
  const uint64_t sequence = outcome.sequence;
  if (sequence < first_ || sequence >= unsent_ || slot(sequence).resolved || unanswered_ == 0)
    return;
  Slot& of = slot(sequence);
  --unanswered_;
  if (sequence < compared_end_ && (outcome.code == Code::ok || outcome.code == Code::aged_out)) {
    report(of, outcome.code, {outcome.term, outcome.position});
  } else if (outcome.code == Code::ok) {
    const Token token{outcome.term, outcome.position};
    if (of.report != Report::none) acknowledged_ = std::max(acknowledged_, sequence);
    // A leader that serves has committed the entries of earlier terms.
    if (of.level < Durability::persisted && token.term >= led) {
      weakest_ = std::max(weakest_, token);
    } else if (sequence == acknowledged_) {
      weakest_ = {};
    }
    report(of, Code::ok, token);
  } else if (outcome.code == Code::aged_out && sequence < doubt_end_) {
    refuse(of, Code::not_leader);  // the log may have held this entry, and trimmed it
  } else {
    if (refused_ == 0 || sequence < refused_) {
      refused_ = sequence;
      refusal_ = outcome.code;
    }
    return;
  }
  of.resolved = true;
  if (sequence == first_) drop_resolved();
}

void AppendWindow::settle(uint64_t last) {
  sent_end_ = std::min(sent_end_, last + 1);
  rewind();
}

void AppendWindow::refuse_all(Code code, Code doubt) {
  for (uint64_t sequence = first_; sequence != next_; ++sequence) {
    refuse(slot(sequence), sequence < doubt_end_ && sequence >= compared_end_ ? doubt : code);
    if (sequence == refused_ && slot(sequence).name_bytes != 0) code = Code::not_appended;
  }
  begin_after(first_ - 1);
  unanswered_ = refused_ = 0;
  drop_resolved();
}

}  // namespace caisson::client
