// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/reading.hpp"

namespace caisson::transport::verbs {

namespace {

// The first packet number of a session. Both ends can compute it, and successive sessions do not
// overlap.
uint32_t psn_of(uint64_t life, uint32_t session) {
  return (static_cast<uint32_t>(life) + session * 0x9e3779u) & kPsnMask;
}

}  // namespace

Code connect_for_reading(const Device& device, QueuePair& half, Handshake& handshake,
                         const Introduction& theirs) {
  if (const Code code = device.paths().find(theirs.address); code != Code::ok) return code;
  const uint32_t session = handshake.session();
  const Remote remote{theirs.address, theirs.read_pair};
  Code code = half.listen(remote, psn_of(handshake.peer_life(), session), IBV_ACCESS_REMOTE_READ);
  if (code == Code::ok) code = half.speak(psn_of(handshake.own_life(), session));
  if (code != Code::ok) {
    device.paths().forget(theirs.address);
    handshake.failed();
    return code;
  }
  handshake.connected();
  return Code::ok;
}

}  // namespace caisson::transport::verbs
