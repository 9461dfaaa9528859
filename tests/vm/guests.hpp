// SPDX-License-Identifier: BSD-3-Clause
// The fixture of the tests in virtual machines: a cluster under load, which is judged at the end.
// scripts/guest/scenarios runs these tests. CAISSON_GUEST_ROUNDS says how many faults strike
// (default 2), CAISSON_SEED which ones, and CAISSON_GUEST_MTU is the network's MTU.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <random>
#include <string>

#include "tests/vm/guest_cluster.hpp"
#include "tests/vm/guest_load.hpp"

namespace caisson::test {

class Guests : public testing::Test {
 protected:
  void SetUp() override { start({}); }
  void TearDown() override {
    if (load_ != nullptr) load_->judge();
  }

  void start(GuestShape shape) {
    if (std::getenv("CAISSON_GUESTS") == nullptr) {
      GTEST_SKIP() << "needs virtual machines: scripts/guest/scenarios starts them";
    }
    shape.mtu = number_from("CAISSON_GUEST_MTU", shape.mtu);
    // The lines of an hour fit into 128 MiB, but such a ring costs an emulated node half a minute.
    if (shape.ring_bytes == 0) shape.ring_bytes = uint64_t{rounds_ <= 2 ? 32U : 128U} << 20;
    cluster_ = std::make_unique<GuestCluster>(shape);
    ASSERT_NE(cluster_->await_leader(), 0);
    load_ = std::make_unique<GuestLoad>(*cluster_);
    load_->await_progress();
  }
  void start_with_disks(const GuestShape& shape) {
    if (!guests_have_disks())
      GTEST_SKIP() << "needs disks: scripts/guest/scenarios --tcp or --disks";
    start(shape);
  }

  static uint64_t number_from(const char* name, uint64_t otherwise) {
    const char* const text = std::getenv(name);
    return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
  }
  static std::string of(int n) { return std::to_string(n); }
  int any_but(int n) { return (n + static_cast<int>(random_() % 2)) % kGuests + 1; }

  const uint64_t rounds_ = number_from("CAISSON_GUEST_ROUNDS", 2);
  std::mt19937_64 random_{number_from("CAISSON_SEED", 1)};
  std::unique_ptr<GuestCluster> cluster_;
  std::unique_ptr<GuestLoad> load_;
};

}  // namespace caisson::test
