// SPDX-License-Identifier: BSD-3-Clause
// Arbitrary bytes as a name entry, and as a part of a checkpoint. The names that a table takes from
// them survive the next checkpoint.
#include "core/log/checkpoint_format.hpp"
#include "core/log/name_table.hpp"
#include "tests/fuzz/fuzz.hpp"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace caisson;
  constexpr Position kTail{100};
  const std::array<std::byte, sizeof(log::CheckpointHeader)> streams{};
  log::NameTable table;
  table.reset(Position{50});
  table.apply(Position{51}, std::as_bytes(std::span(data, size)));
  table.apply_noop(std::as_bytes(std::span(data, size)));
  table.take_over(Position{59}, streams);
  table.take_over(Position{60}, std::as_bytes(std::span(data, size)));
  table.rollback(kTail);
  table.forget(Position{90});
  log::NameTable restarted;
  restarted.reset(kTail);
  const auto parts = table.carry(kTail, streams);
  restarted.take_over(kTail + 1, streams);
  for (const auto& part : parts) restarted.take_over(kTail + 1, part);
  fuzz::require(
      restarted.count(kTail) == table.count(kTail) && restarted.carry(kTail, streams) == parts,
      "a checkpoint carries every name");
  return 0;
}
