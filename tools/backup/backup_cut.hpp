// SPDX-License-Identifier: BSD-3-Clause
// Finds where the copies of several logs have to end, so that no entry lacks its cause in another
// log (R65). The steps of an atomic commit are such causes:
//
//   begin → prepare → verdict → commit or abort at the participant → its report
//
// A restored cluster then finishes every transaction with Participant::resolve().
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/backup/log_ties.hpp"

namespace caisson::tools {

struct BackupCut {
  std::vector<Position> ends;       // of each log
  std::vector<std::string> splits;  // a sentence for each pair of logs that do not fit together
  bool trimmed_too_far = false;     // a split remains only because a log cannot end earlier
};

// `settled` has a position of each log that was committed before any of the logs was copied. An
// entry up to there stays, unless its cause is in another copy and is not known to be committed. If
// its cause is missing altogether, the logs themselves do not fit together, and that is reported.
BackupCut cut_backup(const std::vector<LogTies>& logs, const std::vector<Position>& settled);
// The splits of a finished backup.
std::vector<std::string> splits_of(const std::vector<LogTies>& logs);
// A participant whose transactions are all trimmed, so that its entries do not show whether it fits
// the other logs.
std::optional<std::string> participant_without_evidence(const std::vector<LogTies>& logs);

}  // namespace caisson::tools
