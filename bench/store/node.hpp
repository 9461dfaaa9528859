// SPDX-License-Identifier: BSD-3-Clause
// One replica of `caisson bench store`.
#pragma once

#include "caisson/recipes/store.hpp"

namespace caisson::bench {

// Hidden command of the program: `caisson-bench store-node CONFIG limited|unlimited`.
inline constexpr std::string_view kStoreNodeCommand = "store-node";
inline constexpr char kBareLog[] = "bare";  // beside the log of the store

// Its state is only a size, which its snapshots have. A command of 8 bytes sets it, and every other
// one does nothing.
class SizedMachine final : public recipes::StoreMachine {
 public:
  Result<std::string> apply(std::string_view command, Token token) override;
  Rest save(const std::filesystem::path& directory) override;
  void load(const std::filesystem::path& directory) override;

 private:
  uint64_t state_bytes_ = 0;
};

Result<std::unique_ptr<recipes::Store>> open_sized_store(const std::string& configuration,
                                                         bool unlimited, SizedMachine& machine);

// Leaves the lead to replica 1. Prints a line when it runs. After it has fetched and loaded a
// snapshot, it prints the number of transfers and their nanoseconds.
int run_store_node(const std::string& configuration, bool unlimited);

}  // namespace caisson::bench
