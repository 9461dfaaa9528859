// SPDX-License-Identifier: BSD-3-Clause
// Keeps the mark of one log (mark_format.hpp) in a file beside the data directory, and reads it at
// the start (P27). No replica needs it to serve, so a failure here is only a warning.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/engine/fabrics/deletion_grace.hpp"
#include "core/engine/files/mark_format.hpp"

namespace caisson::engine {

// <directory>.marks. It lies outside of `directory`, so it stays when an older copy of
// `directory` is put back.
std::string marks_directory(const std::string& directory);
std::string mark_path(const std::string& directory, std::string_view log_name);

class MemoryMark {
 public:
  // `region_file`: the uuid of the file with the log's region. `persistence`: that of the region.
  MemoryMark(std::string path, const LogIdentity& log, const std::array<uint8_t, 16>& region_file,
             Persistence persistence);

  // The remembered values of this very region file; incarnation 0: none. An emulated region may
  // lose its latest state with the power. After a restart of the machine, only the mark of an
  // orderly end is therefore believed.
  log::Remembered recall();

  // `memory` is persistent in the region. Writes the mark if these values have changed. If only the
  // position has changed, the mark is written every kPositionsEvery at most. A lasting error has
  // the same text each time. One thread at a time.
  Result<void> keep(const log::Remembered& memory, bool ended = false);

  const std::string& path() const { return path_; }

 private:
  static constexpr std::chrono::milliseconds kPositionsEvery{200};

  Result<void> write();

  const std::string path_;
  const Persistence persistence_;
  Mark mark_;  // as it was written last
  std::chrono::steady_clock::time_point written_{};
  std::optional<DeletionGrace> grace_;  // empty until the file has been read or written
};

}  // namespace caisson::engine
