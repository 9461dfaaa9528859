// SPDX-License-Identifier: BSD-3-Clause
// Records the operations of a command on a log, one JSON object in each line, for checkers
// (tests/checker/README.md). An append is written before it is sent, and again when it is answered.
// If the command is killed, its history therefore names everything that may be in the log.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files.hpp"
#include "caisson/types.hpp"

namespace caisson::tools {

// An append, as the history names it.
struct Asked {
  EntryIdentity identity;
  std::string_view payload;
  uint64_t since_ns = 0;
};

class HistoryFile {
 public:
  // Continues an existing file.
  static Result<std::unique_ptr<HistoryFile>> open(const std::string& path);
  ~HistoryFile();
  HistoryFile(const HistoryFile&) = delete;
  HistoryFile& operator=(const HistoryFile&) = delete;

  void asked(const Asked& append);
  void appended(const Asked& append, Position position, Durability level, Term term);
  void attempt_refused(const Asked& append, Term term);
  void not_appended(const Asked& append);
  void attached(uint64_t client, uint32_t incarnation, const std::vector<Apology>& apologies);
  void apologies_taken(uint64_t client, uint32_t incarnation, Position through);

  void read(Position through, uint64_t since_ns);
  // delivered(): an entry of a client. hidden(): one that the engine wrote for itself.
  void delivered(Position position, Term term, const EntryIdentity& identity,
                 std::string_view payload);
  void hidden(Position position);

  // Writes out the buffer, so that a kill loses nothing. Returns the first error so far.
  Result<void> flush();

 private:
  HistoryFile(std::string path, Descriptor file);
  struct Line;
  void append(const Asked& append, Line line);
  void of_client(uint64_t client, uint32_t incarnation, Line line);
  void write(const Line& line);

  const std::string path_;
  const std::string reader_;
  Descriptor file_;
  int error_ = 0;
  std::string buffer_;
};

// Null if `path` is empty.
Result<std::unique_ptr<HistoryFile>> open_history(const std::string& path);

}  // namespace caisson::tools
