// SPDX-License-Identifier: BSD-3-Clause
// Reads from a log what ties it to other logs: atomic commits, outputs of resilient processes, and
// stamped entries. In all these lists, position 0 stands for "before the log's snapshot".
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "caisson/recipes/transactions.hpp"
#include "core/engine/backup/engine_backup.hpp"

namespace caisson::tools {

struct LogTies {
  std::string name;
  bool trimmed = false;  // entries of clients are missing at its beginning
  Position least;        // a log that ends earlier lacks the snapshot of its recipe
  Position committed;
  Position tail;
  std::set<Term> terms;

  // ---- A decision log, by the positions that began the transactions ----
  struct Decision {
    Position at;
    recipes::Verdict verdict = recipes::Verdict::undecided;  // undecided: `at` has no meaning
    std::set<std::string> prepared;                          // participants that a commit needs
  };
  std::map<Position, Decision> decisions;
  struct Report {
    Position at;
    Position transaction;
    std::string participant;  // has applied the commit
  };
  std::vector<Report> reports;

  // ---- A participant ----
  struct Part {
    Position prepared;
    Position concluded;  // 0: it is in doubt
    bool commits = false;
  };
  bool participates = false;
  std::map<recipes::TransactionId, Part> parts;

  // ---- A resilient process ----
  std::vector<std::pair<Position, Token>> inputs;  // each with the entry that made that output
  std::vector<Position> sent;                      // notes that outputs were delivered

  // ---- Stamped entries: each one that names a later position of another log than those before
  // ----
  struct Cause {
    Position at;
    std::string log;
    Position position;
  };
  std::vector<Cause> causes;
};

LogTies read_ties(const std::string& name, const engine::CopiedLog& log);

}  // namespace caisson::tools
