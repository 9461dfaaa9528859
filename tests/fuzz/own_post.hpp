// SPDX-License-Identifier: BSD-3-Clause
// A node that posts to itself under a known key.
#pragma once

#include <vector>

#include "core/engine/messages/direct_messages.hpp"
#include "tests/support/test_postbox.hpp"

namespace caisson::fuzz {

struct OwnPost {
  OwnPost() {
    constexpr links::LinkKey kKey{1, 2, 3};
    box.connect(self, box);
    direct_messages.set_key(self, links::LinkHalf::sending, &kKey);
    direct_messages.set_key(self, links::LinkHalf::receiving, &kKey);
  }
  bool send_genuine() { return direct_messages.send(self, "genuine"); }

  const ReplicaId self{2};
  tests::TestPostbox box{self};
  std::vector<std::byte>& slot = box.slots[self];
  engine::DirectMessages direct_messages{box};
};

}  // namespace caisson::fuzz
