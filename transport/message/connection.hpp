// SPDX-License-Identifier: BSD-3-Clause
// A connection joins a channel with its counterpart on one peer, until either process ends. Both
// ends introduce themselves by the control links, and so learn each other's address and a shared
// key.
#pragma once

#include "transport/message/authenticator.hpp"
#include "transport/message/dispatcher.hpp"

namespace caisson::transport::message {

struct MessageOptions {
  ReplicaId self;
  ReplicaSet peers;
  // The longest round trip between healthy nodes. All time limits of the fabric follow from it.
  uint64_t round_trip_ns = 1'000'000;
  // The same toward each peer at another site; 0: the peer is near.
  std::array<uint64_t, kReplicaIdMax + 1> far_round_trip_ns{};
  // Ring bytes are encrypted toward each peer that says the same. An ordered carrier ignores this,
  // because it has TLS of its own.
  bool encrypts = false;
};

// Thread: the poller's.
class Connection {
 public:
  Connection(Dispatcher& dispatcher, const MessageOptions& options, ReplicaId peer)
      : dispatcher_(dispatcher),
        self_(options.self),
        peer_(peer),
        ordered_(dispatcher.carrier().ordered()) {
    set_round_trip(options);
    ours_.encrypts = options.encrypts && !ordered_ ? 1 : 0;
  }
  void set_round_trip(const MessageOptions& options) {
    far_ = options.far_round_trip_ns[peer_.value] != 0;
    round_trip_ns_ = far_ ? options.far_round_trip_ns[peer_.value] : options.round_trip_ns;
  }

  // Comes before all other calls. io: the platform has no random bytes.
  Result<void> open(uint32_t channel, uint64_t ring_bytes);

  // As in Introducible. A late introduction may bring back an instance of the peer that has ended.
  // That instance never confirms the new round, so introductions go on until the living one
  // answers.
  std::vector<std::byte> introduction(uint64_t now_ns);
  [[nodiscard]] Code meet(Bytes introduction);
  // The peer counts as not met.
  void forget() {
    theirs_ = {};
    confirmed_ = owes_answer_ = false;
  }

  ReplicaId peer() const { return peer_; }
  bool far() const { return far_; }
  uint64_t round_trip_ns() const { return round_trip_ns_; }
  uint64_t own_instance() const { return ours_.instance; }
  uint64_t peer_instance() const { return theirs_.instance; }  // 0: not met yet
  // The ring bytes in a full frame that both ends can carry.
  size_t piece_bytes() const { return piece_bytes_; }
  Authenticator& key() { return key_; }

  bool ordered() const { return ordered_; }
  Stream stream() const { return dispatcher_.carrier().stream({peer_, theirs_.address}); }
  // Checks the tag of a frame that names this peer.
  [[nodiscard]] bool genuine(Authenticator& key, const Frame& frame);
  // The decrypted rest of the frame that genuine() has accepted last.
  Bytes plain_rest(const Frame& frame) const {
    return encrypts(frame.header.kind) ? Bytes(plain_).first(frame.rest.size()) : frame.rest;
  }

  // Completes the header, and hands the frame to the carrier. Returns its number; 0: not sent.
  uint64_t send(Authenticator& key, Header header, Bytes part = {}, Bytes rest = {});

 private:
  // Only the introductions decide this, and no frame.
  bool encrypts(Kind kind) const {
    return carries_ring_bytes(kind) && ours_.encrypts != 0 && theirs_.encrypts != 0;
  }

  Dispatcher& dispatcher_;
  const ReplicaId self_;
  const ReplicaId peer_;
  bool far_ = false;
  uint64_t round_trip_ns_ = 0;
  const bool ordered_;
  Introduction ours_;
  Introduction theirs_;
  bool confirmed_ = false;
  bool owes_answer_ = false;
  uint64_t introduce_at_ns_ = 0;
  uint64_t pause_ns_ = 0;
  size_t piece_bytes_ = 0;
  uint64_t number_ = 0;  // never reset, so that no key sees a nonce twice
  Authenticator key_;
  std::vector<std::byte> plain_;  // room for the rest of one frame, if this end encrypts
};

}  // namespace caisson::transport::message
