// SPDX-License-Identifier: BSD-3-Clause
#include "core/replication/peer_memory.hpp"

#include <variant>

namespace caisson::replication {

void learn(log::Remembered& known, const control::Message& message) {
  if (const auto* const hello = std::get_if<control::Hello>(&message)) {
    known.learn({hello->region_id, hello->incarnation, hello->promised, {}});
  }
  const auto* const reply = std::get_if<control::SealReply>(&message);
  if (reply == nullptr || reply->code == Code::fenced) return;  // such a reply names no region
  known.learn({reply->region_id, reply->incarnation, reply->promised, reply->committed});
}

}  // namespace caisson::replication
