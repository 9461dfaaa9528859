// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/intake.hpp"

#include <algorithm>
#include <utility>

namespace caisson::engine {

namespace {

bool has(const LaneRecord& record, uint8_t flag) { return (record.flags & flag) != 0; }

}  // namespace

uint32_t Intake::serve(uint64_t now_ns) {
  held_back_ = false;
  uint32_t work = 0;
  for (size_t i = 0; i < active_.size(); ++i) {
    Lane& lane = *active_[i];
    work += drain(lane);
    if (now_ns >= lane.next_deadline_ns()) {
      lane.expire(now_ns);
      news_ = true;
    }
    if (lane.orphaned() && lane.drained()) retire(lane);
  }
  return work;
}

uint32_t Intake::drain(Lane& lane) {
  uint32_t handled = 0;
  uint64_t bytes = 0;
  while (handled < drained_max_ && bytes < kDrainedBytesPerTurn) {
    const LaneRecord* const record = lane.front();
    if (record == nullptr) break;
    const uint32_t count = submit_front(lane, *record);
    if (count == 0) {
      held_back_ = true;
      lane.register_all();
      break;
    }
    handled += count;
    for (const auto payload : std::span(payloads_).first(count)) bytes += payload.size();
  }
  if (handled != 0) lane.release();
  if (bytes > lane.batch_ring_bytes_max() / 2) news_ = true;
  return handled;
}

// The first record of a lane, and those that go with it.
replication::Submission Intake::gather(Lane& lane, const LaneRecord& first) {
  replication::Submission submission{
      first.identity, {}, lane.tag_of(lane.front_ticket()), first.level};
  submission.may_be_retry = has(first, LaneRecord::kForeign);
  submission.view = first.view;
  submission.opened_in = lane.opened_in;
  payloads_[0] = Lane::payload(first);
  uint32_t count = 1;
  if (first.batch_count != 0) submission.grouping = replication::Grouping::batch;
  if (has(first, LaneRecord::kNamed)) [[unlikely]] {
    const auto name = payloads_[0].last(first.name_bytes);
    submission.name = {reinterpret_cast<const char*>(name.data()), name.size()};
    payloads_[0] = payloads_[0].first(first.payload_bytes - name.size());
  } else if (!has(first, LaneRecord::kOffer)) {
    count = lane.gather(payloads_);
  }
  submission.payloads = std::span(payloads_).first(count);
  return submission;
}

// Returns the number of records that it has submitted or refused; 0: the log takes no appends now.
uint32_t Intake::submit_front(Lane& lane, const LaneRecord& record) {
  const bool offer = has(record, LaneRecord::kOffer);
  if (offer && lane.front_taken_back()) {
    lane.drop_front();
    return 1;
  }
  if (lane.broken != Code::ok && !has(record, LaneRecord::kForeign)) {
    if (!has(record, LaneRecord::kFresh)) {
      refuse_front(lane, lane.broken);
      return 1;
    }
    lane.broken = Code::ok;
  }
  const replication::Submission submission = gather(lane, record);
  const replication::Taken taken = replica_.submit(submission);
  if (offer && taken.count != 0) lane.accept_front();
  lane.drop_front(taken.count);
  const bool batch = submission.grouping != replication::Grouping::singles;
  const bool waits = taken.code == Code::again;
  if (taken.code == Code::ok || (waits && (!batch || taken.count == 0))) return taken.count;
  // The rest of a batch shares the refusal. It cannot wait, because it is no batch by itself.
  const auto handled = batch ? static_cast<uint32_t>(submission.payloads.size()) : taken.count + 1;
  for (uint32_t i = taken.count; i < handled; ++i)
    refuse_front(lane, waits ? Code::broken_stream : taken.code);
  return handled;
}

void Intake::refuse_front(Lane& lane, Code code) {
  const LaneRecord& record = *lane.front();
  if (!has(record, LaneRecord::kForeign)) {
    // The refusal is final for this stream, because the entry is in no log. A later entry of the
    // stream would leave a gap.
    if (code == Code::not_leader) code = Code::not_appended;
    // A name is refused for reasons of its own, which later entries do not share.
    lane.broken = has(record, LaneRecord::kNamed) ? Code::not_appended : code;
  }
  news_ = true;
  lane.resolve(lane.front_ticket(), code, {}, {});
  lane.drop_front();
}

uint32_t Intake::resolve() {
  uint32_t total = 0;
  for (;;) {
    const size_t count = replica_.take_resolutions(resolutions_);
    for (const replication::Resolution& each : std::span(resolutions_).first(count)) {
      total += each.count;
      const uint64_t id = each.tag >> Lane::kIdShift;
      if (id < lanes_.size() && lanes_[id] != nullptr) [[likely]] {
        lanes_[id]->resolve(each);
      } else if (id == Openings::kLaneId) {
        resolve_openings(each);
      }
    }
    if (count < resolutions_.size()) return total;
  }
}

void Intake::resolve_openings(const replication::Resolution& outcome) {
  for (uint32_t i = 0; i < outcome.count; ++i) {
    openings_.resolve({outcome.tag + i, outcome.code, outcome.position + i, outcome.term},
                      [this](std::shared_ptr<Lane> lane) { attach(std::move(lane)); });
  }
}

void Intake::attach(std::shared_ptr<Lane> lane) {
  const auto free = std::find(lanes_.begin(), lanes_.end(), nullptr);
  lane->id = static_cast<uint32_t>(free - lanes_.begin());
  active_.push_back(lane.get());
  if (free == lanes_.end()) {
    lanes_.push_back(std::move(lane));
  } else {
    *free = std::move(lane);
  }
}

void Intake::retire(Lane& lane) {
  std::erase(active_, &lane);
  lanes_[lane.id] = nullptr;
}

bool Intake::calm() {
  return std::ranges::all_of(active_, [](Lane* lane) { return lane->front() == nullptr; });
}

uint64_t Intake::due_ns() const {
  uint64_t due_ns = kNever;
  for (const Lane* lane : active_) due_ns = std::min(due_ns, lane->next_deadline_ns());
  return due_ns;
}

void Intake::close() {
  for (Lane* lane : active_) lane->close();
  active_.clear();
  lanes_.clear();
}

}  // namespace caisson::engine
