// SPDX-License-Identifier: BSD-3-Clause
// Takes named requests (R49). The first request with a name is a batch of two entries:
// the name, and the request. A later one becomes a repeat entry, which readers do not see. That
// entry uses up the sequence number of the request, so that its stream has no gap. It also follows
// the first request in the log, so it reaches a durability level only after that one.
#pragma once

#include <optional>
#include <string_view>

#include "core/replication/leader/appends.hpp"
#include "core/replication/leader/name_clock.hpp"
#include "core/replication/leader/ring_room.hpp"
#include "core/replication/leader/writer.hpp"

namespace caisson::replication {

class NamedRequests {
 public:
  NamedRequests(Context& context, Term term, AppendQueue& queue, RingRoom& room, Writer& writer,
                Appends& appends, const HandOver& hand_over);

  // Codes as for Replica::submit(). Only for a leader that serves.
  [[nodiscard]] Code submit(const SingleAppend& append, std::string_view name);

  // While the log has recent names, poll() measures their age. It returns the work done.
  bool waits() const { return !c_.state.names().recent().empty(); }
  uint64_t due_ns() const { return waits() ? clock_.due_ns() : UINT64_MAX; }
  uint32_t poll(uint64_t now_ns);

 private:
  std::optional<Token> answer_at(Position at, std::string_view name);
  Code retry(const SingleAppend& append, std::string_view name, uint32_t crc);
  Code write_first(const SingleAppend& append, std::string_view name);

  Context& c_;
  const Term term_;
  AppendQueue& queue_;
  RingRoom& room_;
  Writer& writer_;
  Appends& appends_;
  const HandOver& hand_over_;
  NameClock clock_;
};

}  // namespace caisson::replication
