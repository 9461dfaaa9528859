// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/intake.hpp"

#include <algorithm>
#include <utility>

namespace caisson::engine {

uint32_t Intake::serve(uint64_t now_ns) {
  held_back_ = false;
  if (open_batch_ != nullptr) return drain(*open_batch_);
  uint32_t work = 0;
  for (size_t i = 0; i < active_.size(); ++i) {
    Lane& lane = *active_[i];
    work += drain(lane);
    if (open_batch_ != nullptr) break;
    if (lane.deadline_passed(now_ns)) lane.expire(now_ns);
    if (lane.orphaned() && lane.drained()) retire(lane);
  }
  return work;
}

uint32_t Intake::drain(Lane& lane) {
  uint32_t taken = 0;
  while (taken < kDrainedPerTurn || open_batch_ != nullptr) {
    const LaneRecord* const record = lane.front();
    if (record == nullptr) break;
    if (!submit_front(lane, *record)) {
      held_back_ = true;
      lane.register_all();
      break;
    }
    ++taken;
  }
  if (taken != 0) lane.release();
  return taken;
}

// Submits the first record of a lane. False: the log takes no appends now.
bool Intake::submit_front(Lane& lane, const LaneRecord& record) {
  const bool offer = (record.flags & LaneRecord::kOffer) != 0;
  if (offer && lane.front_taken_back()) {
    lane.drop_front();
    return true;
  }
  const bool foreign = (record.flags & LaneRecord::kForeign) != 0;
  if (lane.broken != Code::ok && !foreign) {
    if ((record.flags & LaneRecord::kFresh) == 0) {
      refuse_front(lane, record, lane.broken);
      return true;
    }
    lane.broken = Code::ok;
  }
  Code code = Code::ok;
  if (record.batch_count != 0)
    code = replica_.reserve(record.identity.client, record.batch_count, record.batch_payload_bytes);
  const bool batch_end = (record.flags & LaneRecord::kBatchEnd) != 0;
  if ((record.flags & LaneRecord::kNamed) != 0) [[unlikely]] {
    code = submit_named(lane, record);
  } else if (code == Code::ok) {
    code = replica_.submit({record.identity, Lane::payload(record), record.level,
                            lane.tag_of(lane.front_ticket()), batch_end, true, record.view});
  }
  if (code != Code::ok && foreign) code = recognise(lane, record, code);
  if (code == Code::again) return false;
  if (code != Code::ok) {
    refuse_front(lane, record, code);
    return true;
  }
  open_batch_ = batch_end ? nullptr : &lane;
  if (offer) lane.accept_front();
  lane.drop_front();
  return true;
}

Code Intake::submit_named(const Lane& lane, const LaneRecord& record) {
  const auto name = Lane::payload(record).last(record.batch_payload_bytes);
  return replica_.submit_named(
      {record.identity, Lane::payload(record).first(record.payload_bytes - name.size()),
       record.level, lane.tag_of(lane.front_ticket()), true, true, record.view},
      {reinterpret_cast<const char*>(name.data()), name.size()});
}

// A client may send an entry again that the log holds. Neither a full ring nor a new view must keep
// it from its answer.
Code Intake::recognise(const Lane& lane, const LaneRecord& record, Code refusal) {
  const bool unjudged =
      refusal == Code::again || refusal == Code::held || refusal == Code::wrong_view;
  if (!unjudged || (record.flags & LaneRecord::kNamed) != 0) return refusal;
  const Code code = replica_.recognise(
      {record.identity, Lane::payload(record), record.level, lane.tag_of(lane.front_ticket())});
  return code == Code::not_found ? refusal : code;
}

void Intake::refuse_front(Lane& lane, const LaneRecord& record, Code code) {
  open_batch_ = nullptr;
  if ((record.flags & LaneRecord::kForeign) == 0) {
    // The refusal is final for this stream, because the entry is in no log. A later entry of the
    // stream would leave a gap.
    if (code == Code::not_leader) code = Code::not_appended;
    // A name is refused for reasons of its own, which later entries do not share.
    lane.broken = (record.flags & LaneRecord::kNamed) != 0 ? Code::not_appended : code;
  }
  lane.resolve(lane.front_ticket(), code, {}, {});
  lane.drop_front();
}

// Null if the tag is of no lane.
Lane* Intake::lane_of(uint64_t tag) const {
  const uint64_t id = tag >> 32;
  return id < lanes_.size() ? lanes_[id].get() : nullptr;
}

void Intake::resolve_laneless(const replication::Resolution& resolution) {
  if (resolution.tag >> 32 != Openings::kLaneId) return;
  openings_.resolve(resolution, [this](std::shared_ptr<Lane> lane) { attach(std::move(lane)); });
}

uint32_t Intake::resolve_runs() {
  uint32_t total = 0;
  for (auto run = replica_.take_resolved_run(); run.count != 0;
       run = replica_.take_resolved_run()) {
    total += static_cast<uint32_t>(run.count);
    while (run.count != 0) {
      Lane* const lane = lane_of(run.tag);
      if (lane == nullptr) resolve_laneless({run.tag, Code::ok, run.position, run.term});
      const size_t done = lane != nullptr ? lane->resolve(run) : 1;
      run = {run.tag + done, run.position + done, run.term, run.count - done};
    }
  }
  return total;
}

uint32_t Intake::resolve() {
  uint32_t total = resolve_runs();
  for (;;) {
    const size_t count = replica_.take_resolutions(resolutions_);
    for (size_t i = 0; i < count;) {
      if (Lane* const lane = lane_of(resolutions_[i].tag)) [[likely]] {
        i += lane->resolve(std::span(resolutions_).subspan(i, count - i));
      } else {
        resolve_laneless(resolutions_[i++]);
      }
    }
    total += static_cast<uint32_t>(count);
    if (count < resolutions_.size()) return total;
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
  return open_batch_ == nullptr &&
         std::ranges::all_of(active_, [](Lane* lane) { return lane->front() == nullptr; });
}

void Intake::close() {
  for (Lane* lane : active_) lane->close();
  active_.clear();
  lanes_.clear();
  open_batch_ = nullptr;
}

}  // namespace caisson::engine
