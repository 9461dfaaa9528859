// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/appends/openings.hpp"

#include <algorithm>
#include <utility>

namespace caisson::engine {

void Openings::advance(uint64_t now_ns) {
  for (size_t i = 0; i < waiting_.size();) {
    Opening& opening = waiting_[i];
    Code code = Code::again;
    if (!opening.taken) {
      opening.serial = ++serial_;
      const uint64_t tag = uint64_t{kLaneId} << Lane::kIdShift | opening.serial;
      code = opening.taken_through.value == 0
                 ? replica_.open_stream(opening.stream, tag)
                 : replica_.take_apologies(opening.stream.client, opening.taken_through, tag);
      opening.taken = code == Code::ok;
      if (code == Code::not_leader && opening.await_leadership) code = Code::again;
    }
    if (opening.taken || code == Code::again) {
      if (now_ns < opening.deadline_ns) {
        ++i;
        continue;
      }
      code = Code::timed_out;
    }
    const auto done = std::move(opening.done);
    waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(i));
    done(code, {});
    waiting_room_.wake_all();
  }
}

void Openings::resolve(const replication::Resolution& resolution, const Attach& attach) {
  if (resolution.code == Code::indefinite) return;
  const auto serial = static_cast<uint32_t>(resolution.tag);
  const auto found = std::find_if(waiting_.begin(), waiting_.end(), [&](const Opening& opening) {
    return opening.taken && opening.serial == serial;
  });
  if (found == waiting_.end()) return;  // its deadline passed
  if (found->await_leadership && (resolution.code != Code::ok || replica_.leading() == Term{})) {
    found->taken = false;  // its term is over, so it is submitted again
    return;
  }
  Opening opening = std::move(*found);
  waiting_.erase(found);
  if (resolution.code == Code::ok) {
    if (opening.lane) {
      opening.lane->opened_in = resolution.term;
      attach(std::move(opening.lane));
    }
    opening.done(Code::ok,
                 replica_.opened_stream(opening.stream.client, opening.taken_through.value == 0
                                                                   ? resolution.position
                                                                   : Position{}));
  } else {
    opening.done(resolution.code == Code::not_appended ? Code::not_leader : resolution.code, {});
  }
  waiting_room_.wake_all();
}

bool Openings::calm(bool leads) const {
  return std::ranges::all_of(waiting_, [&](const Opening& opening) {
    return !opening.taken && opening.await_leadership && !leads;
  });
}

uint64_t Openings::due_ns() const {
  uint64_t due_ns = kNever;
  for (const Opening& opening : waiting_) due_ns = std::min(due_ns, opening.deadline_ns);
  return due_ns;
}

void Openings::close() {
  for (const Opening& opening : std::exchange(waiting_, {})) opening.done(Code::closed, {});
}

}  // namespace caisson::engine
