// SPDX-License-Identifier: BSD-3-Clause
// Keeps entries from being trimmed while a reader needs them. See caisson.hpp for threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class AnyHold;
}  // namespace engine

class Log;

struct HoldOptions {
  std::string name;                  // a refused trim names it; at most 47 bytes are kept
  uint64_t ttl_ns = 10'000'000'000;  // the hold expires this long after its last renewal
};

// A hold on the log: no replica trims the held entries. The hold ends when it is destroyed, or when
// it expires by the poller's clock, so that a forgotten reader does not fill the ring for ever.
// Holds are not durable, and end with their process. Any thread may use a hold. It must not outlive
// its Engine.
class ReaderHold {
 public:
  ~ReaderHold();
  ReaderHold(const ReaderHold&) = delete;
  ReaderHold& operator=(const ReaderHold&) = delete;

  // Lets the hold expire HoldOptions::ttl_ns after this call. trimmed: the hold has expired for
  // good, and the entries may be gone.
  [[nodiscard]] Code renew();
  // Restarts the time to live, as renew() does, and releases the entries before `from`. invalid:
  // `from` lies before the held entries.
  [[nodiscard]] Code advance(Position from);
  Position from() const;  // the first entry held

 private:
  friend class Log;
  explicit ReaderHold(std::unique_ptr<engine::AnyHold> impl);
  std::unique_ptr<engine::AnyHold> impl_;
};

// A replica or a reader that still needs the entries of a refused trim.
struct TrimHolder {
  ReplicaId replica;           // 0: a reader of this process
  std::string reader;          // the name of that reader
  uint64_t expires_in_ns = 0;  // of the reader's hold; UINT64_MAX: only when the reader ends
};

}  // namespace caisson
