// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/reservations.hpp"

#include "recipes/answers.hpp"
#include "recipes/rules/reservation_rules.hpp"

namespace caisson::recipes {

Result<Reservations> Reservations::open(Log& log, const Options& options) {
  return Handle::open(log, "reservations", std::make_shared<ReservationRules>(), options)
      .map([](Handle handle) { return Reservations(std::move(handle)); });
}

Result<void> Reservations::offer(std::string_view item) {
  return done(submit(encode(ReservationCommand{ReservationCommand::Op::offer, item})));
}

Result<Item> Reservations::read(std::string_view item) {
  return sync().and_then([&] { return rules<ReservationRules>().read(item); });
}

Result<void> Reservations::reserve(std::string_view item, std::string_view buyer, uint64_t ttl_ns) {
  return done(
      submit(encode(ReservationCommand{ReservationCommand::Op::reserve, item, buyer, ttl_ns})));
}

Result<void> Reservations::purchase(std::string_view item, std::string_view buyer) {
  return done(submit(encode(ReservationCommand{ReservationCommand::Op::purchase, item, buyer})));
}

Result<void> Reservations::cancel(std::string_view item, std::string_view buyer) {
  return done(submit(encode(ReservationCommand{ReservationCommand::Op::cancel, item, buyer})));
}

}  // namespace caisson::recipes
