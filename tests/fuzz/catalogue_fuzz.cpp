// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as a message or a request about the catalogue: refused, or a value that survives
// its encoding. No request leads to a catalogue that nodes would refuse.
#include "core/catalogue/catalogue_format.hpp"
#include "core/catalogue/rules.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  using namespace caisson::catalogue;
  using caisson::fuzz::require;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const Presences now{{ReplicaId{1}, {}}};
  (void)decode_record(bytes);
  (void)decode_answer(bytes);
  if (const auto message = decode_message(bytes)) {
    require(decode_message(encode(*message)) == *message, "a message survives its encoding");
    (void)after_progress(message->value.value_or(Catalogue{}), {{ReplicaId{1}, *message}});
  }
  const Catalogue base{.version = 1,
                       .nodes = {{.id = ReplicaId{1}, .part = Part::voter}, {ReplicaId{2}}},
                       .logs = {{1, "a"}, {2, "b", LogPhase::removed}, {3, "b"}},
                       .next_id = 4};
  const auto next = decode_request(bytes).and_then(
      [&](const Request& request) { return after_request(base, request, now); });
  if (next)
    require(decode_record(encode(Record{.catalogue = *next})).has_value(), "the next one is sound");
  return 0;
}
