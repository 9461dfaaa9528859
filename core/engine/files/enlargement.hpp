// SPDX-License-Identifier: BSD-3-Clause
// Gives the region of a log a larger ring (R52). A kill or a power cut at any step leaves the old
// region, or the whole new one. One thread at a time for each log.
#pragma once

#include <memory>
#include <string_view>

#include "caisson/options.hpp"
#include "pmem/larger_file.hpp"

namespace caisson::engine {

class LogImpl;

// Carries the work of prepare_enlargement() in memory to enlarge(), and on to
// EngineImpl::add_log(). On a disk, these two then read no ring, but both rings are in memory
// meanwhile. Keep the log that was `running` from being freed until enlarge() has returned.
struct HeadStart {
  const LogImpl* running = nullptr;
  std::unique_ptr<pmem::LargerFile> file;
  std::unique_ptr<pmem::RingImage> finished;
};

// Makes the larger file beside the region, and copies the ring of `running`, unless that is null.
// Another call writes only the changes. `larger` has its defaults filled in. Codes as of enlarge().
Result<void> prepare_enlargement(const EngineOptions& options, const LogOptions& larger,
                                 const LogImpl* running, HeadStart* head_start = nullptr);
// Replaces the region of a closed log, with or without a preparation. ok also if its ring has that
// size. invalid: it is larger · unsupported: it lies on a device · busy: the log is open · no_space
// · damaged · io. After an interruption, repeat the call before the log is opened with the new
// size.
Result<void> enlarge(const EngineOptions& options, const LogOptions& larger,
                     HeadStart* head_start = nullptr);
// Deletes the larger file. Its space returns once its HeadStart has ended, too.
void cancel_enlargement(const EngineOptions& options, std::string_view name);

}  // namespace caisson::engine
