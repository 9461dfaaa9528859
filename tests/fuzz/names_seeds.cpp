// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/checkpoint_format.hpp"
#include "core/log/name_table.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void names_seeds(const AddSeed& add) {
  log::NameTable table;
  const auto add_bytes = [&](const std::vector<std::byte>& bytes) {
    add({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
  };
  for (const uint64_t position : {5U, 7U}) {
    std::vector<std::byte> record;
    log::put_name({{position, 257, 200, 9, 3, 1}, std::to_string(position)}, record);
    if (position == 7) log::put_tick(3, record);
    table.apply(Position{position - 1}, record);
    add_bytes(record);
  }
  const std::array<std::byte, sizeof(log::CheckpointHeader)> streams{};
  for (const auto& part : table.carry(Position{9}, streams)) add_bytes(part);
}

}  // namespace caisson::fuzz
