// SPDX-License-Identifier: BSD-3-Clause
// Makes the files of a node match the catalogue. Each step may be cut short, and is then repeated.
// The region of a removed log lies in removed/NAME.ID, and its archive stays where it is.
#pragma once

#include "core/catalogue/messages.hpp"

namespace caisson::engine {

struct HeadStart;

class LogFiles {
 public:
  LogFiles(const EngineOptions& file, const catalogue::Catalogue& catalogue, uint64_t record_id)
      : file_(file), catalogue_(catalogue), record_id_(record_id) {}

  bool wanted(const catalogue::Log& log) const;  // at this node
  // Sets aside the regions of removed logs, and those whose name another log needs. Then it deletes
  // the logs that the catalogue names as deleted. `open` are left alone.
  Result<void> sweep(const std::vector<std::string>& open) const;
  // Gives the log a region of its size, and returns its options with all defaults. It is not open.
  Result<LogOptions> provide(const catalogue::Log& log, HeadStart* head_start = nullptr) const;
  // True if this node has run the log, and its region is missing.
  bool has_lost(const catalogue::Log& log) const;
  // Empty: this node keeps its regions in files. no_space: none is free.
  Result<std::string> free_device(const std::string& log) const;

 private:
  Result<void> set_aside(const catalogue::Log& log) const;
  Result<void> erase(const catalogue::Log& log) const;
  Result<void> create(const catalogue::Log& log) const;
  std::string home_of(const catalogue::Log& log) const;
  std::string aside_of(const catalogue::Log& log) const;

  const EngineOptions& file_;
  const catalogue::Catalogue& catalogue_;
  const uint64_t record_id_;
};

LogOptions with_defaults(LogOptions log);

}  // namespace caisson::engine
