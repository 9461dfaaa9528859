// SPDX-License-Identifier: BSD-3-Clause
#include "core/control/rehearsal.hpp"

#include <utility>

#include "core/control/wire.hpp"

namespace caisson::control {

bool rehearse_election() {
  constexpr Term kTerm{257};
  SealReply reply;
  reply.term = reply.promised = kTerm;
  reply.nonce = reply.answer = 1;
  reply.code = Code::ok;
  reply.persistence = Persistence::emulated;
  reply.tail = {Position{1}, Offset{128}, kTerm, 1};
  reply.view.first = Position{1};
  reply.view.membership.view = View{1};
  reply.view.membership.voters.add(ReplicaId{1});
  reply.epochs = {{kTerm, Position{1}}};
  reply.grant = transport::Grant{kTerm, 1, std::vector<std::byte>(1)};
  const auto decodes = [](Message message) {
    const std::string bytes = encode({{}, ReplicaId{1}, ReplicaId{2}, std::move(message)});
    return decode(std::as_bytes(std::span(bytes))).has_value();
  };
  return decodes(std::move(reply)) && decodes(Seal{kTerm, 1, View{1}, kTerm});
}

}  // namespace caisson::control
