// SPDX-License-Identifier: BSD-3-Clause
// The bytes that the message fabric exchanges (docs/internals/format.md). All numbers are
// little-endian.
#pragma once

#include <array>
#include <cstring>
#include <optional>
#include <type_traits>
#include <vector>

#include "transport/cells.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::transport::message {

inline constexpr uint8_t kFrameVersion = 1;
inline constexpr size_t kTagBytes = 16;
using Key = std::array<std::byte, 32>;

enum class Kind : uint8_t {
  // Authenticated with the key of a grant.
  write = 1,  // bytes for the ring at `at`, which the target has to persist
  persisted,  // every write below `sequence` is persistent; `at` is the newest write's `number`
  // Authenticated with the key of the connection.
  revoked,   // every grant up to `generation` has ended
  read,      // asks for pieces of the ring from `at` on; `sequence` is a nonce
  data,      // the piece at `at`, under the nonce of the read
  ask,       // asks for a `standing`; `sequence` is a nonce
  standing,  // promise and cell, under the nonce of the question; 0: no poller waits for them
  // `at` is the number of the newest beat that the sender has received, and `sequence` that of the
  // newest full-sized one.
  beat,
};

constexpr bool carries_ring_bytes(Kind kind) { return kind == Kind::write || kind == Kind::data; }

// A frame is a header, the fixed part of its kind, a rest, and a tag over all of these.
struct Header {
  uint8_t version = kFrameVersion;
  Kind kind = Kind::beat;
  uint8_t from = 0;
  uint8_t with_commit = 0;  // 1: this write has a CommitPart
  uint32_t channel = 0;     // the receiver's number for a log, or for its heartbeats
  // Grows with every frame that a sender sends in a connection, repetitions included, so it is the
  // nonce of the tag. It follows the sender's clock in nanoseconds, so its echo times a round trip.
  uint64_t number = 0;
  uint64_t generation = 0;  // of the grant
  uint64_t attachment = 0;  // counts the writer's calls of attach()
  uint64_t sequence = 0;
  uint64_t at = 0;
};
static_assert(sizeof(Header) == 48 && offsetof(Header, number) == 8 && offsetof(Header, at) == 40);

// On an ordered carrier, this takes the place of the tag. A `persisted` frame there has in `at` the
// offset up to which the ring is persistent.
struct OrderedTag {
  uint64_t from_instance, to_instance;  // as in their introductions
};
static_assert(sizeof(OrderedTag) == kTagBytes);

inline constexpr size_t kOverheadBytes = sizeof(Header) + kTagBytes;
inline constexpr size_t kFrameBytesMin = 512;
inline constexpr size_t kFrameBytesMax = 65'536;

// The ring bytes that a frame carries at most. They are whole cache lines, because only those are
// stored past the caches.
constexpr size_t piece_bytes_of(size_t frame_bytes) {
  return (frame_bytes - kOverheadBytes) / kCacheLineBytes * kCacheLineBytes;
}
static_assert(piece_bytes_of(1472) + kOverheadBytes == 1472, "a piece fills an MTU of 1500");

struct CommitPart {
  uint64_t term, committed, trim_to, chain;
};
struct ReadPart {
  uint32_t bytes;   // of all pieces together
  uint32_t wanted;  // one bit for each piece
};
inline constexpr size_t kReadPieces = 32;
struct StandingPart {
  uint64_t promised, region_id, published;
  TargetCellWords cell;  // valid if `published` is 1
};
static_assert(sizeof(CommitPart) == 32 && sizeof(ReadPart) == 8 && sizeof(StandingPart) == 88);

// A writer sends no write that is this many beyond its oldest unanswered one.
inline constexpr uint64_t kWindowFrames = 512;

// The writes that have arrived after a missing one. It is the rest of a `persisted` frame.
struct Arrivals {
  std::array<uint64_t, kWindowFrames / 64> words{};
  bool has(uint64_t sequence) const {
    return (words[sequence % kWindowFrames / 64] >> sequence % 64 & 1) != 0;
  }
  void flip(uint64_t sequence) { words[sequence % kWindowFrames / 64] ^= 1ull << sequence % 64; }
};

struct Frame {
  Header header;
  Bytes part;
  Bytes rest;
  Bytes whole;
};

// Checks the form of a frame, but not its tag. The result points into `bytes`.
std::optional<Frame> decode_frame(Bytes bytes);

// Both ends of a connection send this by the control links, until each knows that the other has it.
struct Introduction {
  uint32_t magic = 0x31494d43;  // "CMI1"
  uint32_t channel = 0;
  uint64_t instance = 0;       // random, never 0, and new after a restart
  uint64_t your_instance = 0;  // 0: unknown
  uint32_t round = 0;          // counts how often the sender has met another instance of the peer
  uint32_t your_round = 0;
  uint16_t wants_answer = 0;
  // 1: the sender encrypts ring bytes if the receiver says the same. Release 0.2.0 sends 0, and
  // takes a 1 for the wish for an answer.
  uint16_t encrypts = 0;
  uint32_t frame_bytes_max = 0;
  uint64_t address = 0;
  uint64_t ring_bytes = 0;  // 0 for heartbeats
  Key secret{};             // the connection's key is derived from the secrets of both ends
};
static_assert(sizeof(Introduction) == 88 && offsetof(Introduction, secret) == 56);
std::optional<Introduction> decode_introduction(Bytes bytes);

// The content of Grant::blob.
struct GrantBlob {
  uint64_t magic = 0x31474d43;  // "CMG1"
  uint64_t target_instance = 0;
  uint64_t writer_instance = 0;
  Key key{};
};
static_assert(sizeof(GrantBlob) == 56);
std::optional<GrantBlob> decode_grant(Bytes bytes);

template <class T>
requires std::has_unique_object_representations_v<T> Bytes view_of(const T& value) {
  return std::as_bytes(std::span(&value, 1));
}

template <class T>
std::vector<std::byte> encode(const T& value) {
  const Bytes bytes = view_of(value);
  return {bytes.begin(), bytes.end()};
}

// `bytes` holds at least a T.
template <class T>
T load(Bytes bytes) {
  T value;
  std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

}  // namespace caisson::transport::message
