// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as the first frame of a control link, in either direction: refused with a typed
// error, or a greeting that encodes to bytes that mean the same, and that is answered, whatever it
// says.
#include "core/links/greeting.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using caisson::fuzz::require;
  const auto bytes = fuzz::as_bytes(data, size);

  if (const auto settings = links::decode_settings(bytes)) {
    const std::string encoded = links::encode(*settings);
    require(links::decode_settings(fuzz::as_bytes(encoded.data(), encoded.size())) == *settings,
            "settings that were decoded can be encoded and decoded again");
    require(links::compare(*settings, ReplicaId{2}, *settings).empty(),
            "equal settings do not differ");
  }

  const auto greeting = links::decode_greeting(bytes);
  if (greeting) {
    const std::string encoded = links::encode(*greeting);
    const auto again = links::decode_greeting(fuzz::as_bytes(encoded.data(), encoded.size()));
    require(again.has_value() && links::encode(*again) == encoded,
            "a greeting that was decoded can be encoded and decoded again");
    transport::ReplicaSet peers;
    for (uint8_t id = 1; id <= 3; ++id) peers.add(ReplicaId{id});
    const links::Identity self = links::Identity::of_node(greeting->self.cluster, ReplicaId{1});
    const log::Formats own{.level = log::kFormatLevelMax};
    const links::Welcome welcome = links::judge(*greeting, greeting->self, self, peers, 0, own);
    require(welcome.code != Code::ok || greeting->self.role != links::PeerRole::node ||
                own.fits(greeting->formats),
            "nodes get a link only if each reads the format level of the other");
    require(welcome.code == Code::ok || !welcome.message.empty(), "a refusal says why");
  } else {
    require(greeting.error().code == Code::invalid, "a refusal is typed");
  }

  const auto welcome = links::decode_welcome(bytes);
  if (welcome) {
    const std::string encoded = links::encode(*welcome);
    const auto again = links::decode_welcome(fuzz::as_bytes(encoded.data(), encoded.size()));
    require(again.has_value() && links::encode(*again) == encoded,
            "a welcome that was decoded can be encoded and decoded again");
  } else {
    require(welcome.error().code == Code::invalid, "a refusal is typed");
  }
  return 0;
}
