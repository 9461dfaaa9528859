// SPDX-License-Identifier: BSD-3-Clause
// Appends that are acknowledged before a quorum has persisted them, with a handler for those that
// are lost afterwards. Each acknowledged payload ends up in the log, or at the handler.
//
// A journal on this machine keeps the payloads until they are committed, so the handler also hears
// of losses after a crash of this process. One thread at a time may use an EarlyAppender.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "caisson/log.hpp"
#include "caisson/options.hpp"

namespace caisson::recipes {

struct LostAppend {
  EntryIdentity identity;
  std::string payload;
  bool certain = true;  // false: the log has forgotten the stream, so the entry may be there
};

struct EarlyOptions {
  uint64_t client = 0;  // not 0, and the same after every restart
  std::string journal;  // a file, which is created if it is missing
  PersistenceMode persistence = PersistenceMode::unset;  // of the journal; has to be set
  Durability durability = Durability::local;
  uint64_t timeout_ns = 10'000'000'000;  // of each wait; one call may wait several times
  // Called by open(), append() and settle(). After a crash it may get an append again, with the
  // same identity.
  std::function<void(const LostAppend&)> apologise;
};

class EarlyAppender {
 public:
  static constexpr size_t kPayloadBytesMax = 64 << 10;

  // invalid: an option is missing, or the journal is of another client or log · the errors of
  // CheckpointedState::open() and Log::appender().
  static Result<EarlyAppender> open(Log& log, EarlyOptions options);
  EarlyAppender(EarlyAppender&&) noexcept;
  EarlyAppender& operator=(EarlyAppender&&) noexcept;
  ~EarlyAppender();

  // Calls settle() first if 64 payloads or 64 KiB wait in the journal, or the last append failed in
  // the log. After an error the payload may be in the log or not, and the handler may never get it.
  // too_large · the codes of Appender::append().
  Result<Token> append(std::string_view payload);
  // Returns once each acknowledged payload is committed, or was given to the handler.
  Result<void> settle();

 private:
  class Impl;
  explicit EarlyAppender(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace caisson::recipes
