// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/journal.hpp"

#include "base/text.hpp"

namespace caisson::health {

std::vector<Journal::Line> Journal::note(const Health& health, uint64_t now_ms) {
  std::vector<Line> lines;
  for (const Trouble& trouble : health.troubles) {
    Open& open =
        open_.try_emplace({trouble.cause, trouble.replica, trouble.log}, Open{now_ms, 0, ""})
            .first->second;
    open.last_ms = now_ms;
    const bool grave = is_grave(trouble);
    if (!open.said.empty() || (!grave && now_ms - open.first_ms < kBegunAfterMs)) continue;
    open.said = text_of({trouble.cause, trouble.replica, trouble.log, trouble.what, ""});
    lines.push_back({grave ? Line::Level::error : Line::Level::warning,
                     formatted("trouble ({}): {}", trouble.cause, text_of(trouble))});
  }
  std::erase_if(open_, [&](const auto& each) {
    const Open& open = each.second;
    if (open.said.empty()) return open.last_ms != now_ms;
    if (now_ms - open.last_ms < kEndedAfterMs) return false;
    lines.push_back({Line::Level::info, formatted("ended after {} s ({}): {}",
                                                  (open.last_ms - open.first_ms + 999) / 1000,
                                                  std::get<0>(each.first), open.said)});
    return true;
  });
  return lines;
}

}  // namespace caisson::health
