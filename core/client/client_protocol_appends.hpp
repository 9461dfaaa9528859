// SPDX-License-Identifier: BSD-3-Clause
// A shortcut through the codec for the two messages of every append. It writes the same bytes as
// protobuf's generated code, which takes a tenth of a round trip for them. Each function returns
// nothing for a message of another form, and the generated code then handles it.
#pragma once

#include <optional>

#include "core/client/client_protocol.hpp"

namespace caisson::client::protocol {

// The form: an Append with packed payloads.
std::optional<std::string> encode_usual(const Request& request);
// The caller checks the Append's limits.
std::optional<Request> decode_usual_request(std::span<const std::byte> bytes);

// The form: an AppendResult of successes, with consecutive sequences and positions in one term.
std::optional<std::string> encode_usual(const Reply& reply);
std::optional<Reply> decode_usual_reply(std::span<const std::byte> bytes);

// The generated code alone. Tests compare the shortcut with it.
std::string encode_generated(const Request& request);
std::string encode_generated(const Reply& reply);
Result<Request> decode_generated_request(std::span<const std::byte> bytes);
Result<Reply> decode_generated_reply(std::span<const std::byte> bytes);

}  // namespace caisson::client::protocol
