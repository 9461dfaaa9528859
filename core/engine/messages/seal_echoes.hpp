// SPDX-License-Identifier: BSD-3-Clause
// Finds the repetitions of a Seal that have arrived before the reply to it has left. Each would
// revoke the grant in that reply. To drop one is safe, because any message may be lost. A later
// repetition has to be handled (P4). Thread: the log's poller.
#pragma once

#include "core/control/messages.hpp"

namespace caisson::engine {

class SealEchoes {
 public:
  // `arrived_in` and `round` are Poller::mail_round(), at the arrival of the message and now.
  bool is_echo(const control::Message& message, uint64_t arrived_in, uint64_t round) {
    const auto* const seal = std::get_if<control::Seal>(&message);
    if (seal == nullptr) return false;
    if (seal->term == term_ && seal->nonce == nonce_ && arrived_in <= handled_in_) return true;
    term_ = seal->term;
    nonce_ = seal->nonce;
    handled_in_ = round;
    return false;
  }

 private:
  Term term_;
  uint64_t nonce_ = 0;
  uint64_t handled_in_ = 0;
};

}  // namespace caisson::engine
