// SPDX-License-Identifier: BSD-3-Clause
// Shared by the parts of the client protocol's codec, and by nothing else.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.hpp"
#include "core/client/client.pb.h"
#include "core/client/client_protocol.hpp"
#include "core/control/wire_code.hpp"

namespace caisson::client::protocol {

inline tl::unexpected<Error> refuse(std::string_view what) {
  return fail(Code::invalid, "client message refused: " + std::string(what));
}

inline std::optional<ReplicaId> replica_or_none(uint32_t number) {
  if (number > kReplicaIdMax) return std::nullopt;
  return ReplicaId{static_cast<uint8_t>(number)};
}

inline constexpr size_t kHostBytesMax = 255;
void put_hint(const LeaderHint& hint, pb::LeaderHint& out);
Result<LeaderHint> hint_of(const pb::LeaderHint& in);
void put_details(const LogDetails& details, pb::LogDetails& out);
Result<LogDetails> details_of(const pb::LogDetails& in);

// Checks the fields that every message begins with, and parses the rest with `body_of`.
template <class Out, class Pb, class BodyOf>
Result<Out> decode_message(std::span<const std::byte> bytes, size_t bytes_max, BodyOf body_of) {
  if (bytes.size() > bytes_max) {
    return fail(Code::too_large,
                formatted("client message refused: {} bytes, at most {} are allowed", bytes.size(),
                          bytes_max));
  }
  Pb in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return refuse("it is not a protobuf message");
  }
  if (in.version() > kClientProtocolVersion) {
    return fail(
        Code::wrong_version,
        formatted(
            "client message of protocol version {}, spoken here up to {}: upgrade the older side",
            in.version(), kClientProtocolVersion));
  }
  if (in.version() == 0) return refuse("it names no protocol version");
  auto body = body_of(in);
  if (!body) return tl::unexpected(std::move(body.error()));
  return Out{in.id(), std::move(*body)};
}

}  // namespace caisson::client::protocol
