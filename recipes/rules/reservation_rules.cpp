// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/reservation_rules.hpp"

#include "recipes/rules/messages.hpp"

namespace caisson::recipes {

Result<Item> ReservationRules::read(std::string_view item) const {
  const auto found = items_.find(item);
  if (found != items_.end()) return found->second;
  return fail(Code::not_found, "there is no item " + quote(item) + ": offer it first");
}

void ReservationRules::expire(Lease lease, Context& context) {
  context.end_lease(lease);
  if (const auto ended = reserved_.extract(lease)) items_[ended.mapped()] = {};
}

Result<std::string> ReservationRules::apply(std::string_view bytes, Context& context) {
  using Op = ReservationCommand::Op;
  using State = Item::State;
  ReservationCommand command;
  if (!decode(bytes, command)) return malformed("the reservations");
  const std::string name(command.item), buyer(command.buyer);
  if (command.op == Op::offer) items_.try_emplace(name);
  const auto item = read(name);
  if (!item) return tl::unexpected(item.error());
  const bool own = item->state != State::available && item->buyer == buyer;
  switch (command.op) {
    case Op::offer: return std::string();
    case Op::reserve:
      if (item->state == State::sold)
        return fail(Code::exists, quote(name) + " is sold: choose another item");
      if (item->state == State::reserved && !own)
        return fail(Code::busy, quote(name) + " is reserved: choose another item, or try later");
      expire(item->lease, context);
      items_[name] = {State::reserved, buyer, context.start_lease(command.ttl_ns)};
      reserved_[items_[name].lease] = name;
      return std::string();
    case Op::purchase:
      if (!own) {
        return fail(Code::fenced,
                    quote(name) + " is not reserved for " + quote(buyer) + ": reserve it again");
      }
      expire(item->lease, context);
      items_[name] = {State::sold, buyer, {}};
      return std::string();
    case Op::cancel:
      if (own) expire(item->lease, context);
      return std::string();
  }
  return malformed("the reservations");
}

bool ReservationRules::may_grow(std::string_view bytes) const {
  ReservationCommand command;
  return !decode(bytes, command) || command.op <= ReservationCommand::Op::reserve;
}

}  // namespace caisson::recipes
