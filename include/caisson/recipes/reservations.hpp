// SPDX-License-Identifier: BSD-3-Clause
// Items, such as seats, that are available, reserved or sold. A reservation expires, so a buyer who
// disappears blocks no item. state_machine.hpp lists the errors of every call. After timed_out,
// every call may simply be repeated.
#pragma once

#include "caisson/recipes/state_machine.hpp"

namespace caisson::recipes {

struct Item {
  enum class State : uint8_t { available, reserved, sold };
  State state = State::available;
  std::string buyer;
  Lease lease;  // of the reservation
  auto fields() { return std::tie(state, buyer, lease); }
};

// Every call but offer() fails with not_found if the item was never offered.
class Reservations : public Handle {
 public:
  static Result<Reservations> open(Log& log, const Options& options = {});

  Result<void> offer(std::string_view item);  // an item that is known stays as it is
  Result<Item> read(std::string_view item);
  // A repetition by the buyer restarts the time. busy: reserved for another buyer · exists: sold.
  Result<void> reserve(std::string_view item, std::string_view buyer, uint64_t ttl_ns);
  // The buyer may repeat it. fenced: the buyer has no reservation, or the reservation has expired.
  Result<void> purchase(std::string_view item, std::string_view buyer);
  Result<void> cancel(std::string_view item, std::string_view buyer);  // a sale stays

 private:
  explicit Reservations(Handle handle) : Handle(std::move(handle)) {}
};

}  // namespace caisson::recipes
