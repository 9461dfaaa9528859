// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as a request or a reply of the client protocol: refused with a typed error, or a
// message that survives being encoded and decoded again. The shortcut for appends agrees with the
// generated code.
#include "core/client/client_protocol_appends.hpp"
#include "tests/fuzz/fuzz.hpp"

namespace {

using namespace caisson;
using caisson::fuzz::require;

template <class Message>
void check(std::span<const std::byte> bytes, Result<Message> (*decode)(std::span<const std::byte>),
           const Result<Message>& generated) {
  const auto decoded = decode(bytes);
  require(decoded ? generated && *generated == *decoded : !generated, "both decoders agree");
  if (!decoded) {
    const Code code = decoded.error().code;
    require(code == Code::invalid || code == Code::wrong_version || code == Code::too_large,
            "a refusal is typed");
    require(!decoded.error().message.empty(), "a refusal says why");
    return;
  }
  const std::string encoded = client::protocol::encode(*decoded);
  require(encoded == client::protocol::encode_generated(*decoded), "both encoders agree");
  const auto again = decode(fuzz::as_bytes(encoded.data(), encoded.size()));
  require(again.has_value() && *again == *decoded, "what was decoded means the same again");
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto bytes = fuzz::as_bytes(data, size);
  check(bytes, client::protocol::decode_request, client::protocol::decode_generated_request(bytes));
  check(bytes, client::protocol::decode_reply, client::protocol::decode_generated_reply(bytes));
  return 0;
}
