// SPDX-License-Identifier: BSD-3-Clause
// How the clients of a simulated world append.
#include <utility>

#include "tests/simulator/world/world.hpp"

namespace caisson::simtest {

Code World::submit(uint8_t id, const OneAppend& append, OnResolution done) {
  replication::Submission submission{append.identity, {&append.payload, 1}, 0, append.level};
  submission.view = append.view;
  return submit(id, submission, {std::move(done)}).code;
}

replication::Taken World::submit(uint8_t id, replication::Submission submission,
                                 std::vector<OnResolution> done) {
  Machine& m = machine(id);
  if (!m.turns()) return {0, Code::closed};
  for (size_t i = 0; i < done.size(); ++i) submission.tag = new_tag(std::move(done[i])) - i;
  replication::Taken taken;
  if (!inside(m, [&] { taken = m.replica->submit(submission); })) return {0, Code::closed};
  const bool once = submission.grouping == replication::Grouping::batch_resolved_once;
  if (taken.code != Code::ok) {
    for (size_t i = once ? 0 : taken.count; i < done.size(); ++i)
      waiting_.erase(submission.tag + i);
  }
  if (taken.done.position.value != 0) {
    const replication::Resolution now{submission.tag, Code::ok, taken.done.position,
                                      taken.done.term};
    after(0, [answer = waiting_.extract(submission.tag).mapped(), now] { answer(now); });
  }
  return taken;
}

}  // namespace caisson::simtest
