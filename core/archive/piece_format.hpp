// SPDX-License-Identifier: BSD-3-Clause
// The frames that carry pieces of a segment between two nodes (R53), beside the control messages on
// a control link. Their first byte is 3, which begins no protobuf message. Explained in
// docs/internals/format.md.
#pragma once

#include "core/archive/segment_format.hpp"

namespace caisson::archive {

inline constexpr uint32_t kPieceMagic = 0x52414303;  // "\3CAR"
inline constexpr uint16_t kPieceFormat = 1;
inline constexpr uint64_t kPieceBytesMax = uint64_t{512} << 10;
inline constexpr Offset kFromTheStart{UINT64_MAX};

// The bytes need no checksum, because their receiver verifies their chain.
struct Piece {
  enum class Kind : uint8_t { ask = 1, give = 2, lack = 3 };
  LogIdentity log;
  Kind kind = Kind::ask;
  uint64_t nonce = 0;  // an answer repeats that of the question
  Position through{};  // the last entry that is wanted
  // ask: the last entry before them that the asker has. give: the entry before the giver's segment.
  log::Cursor before{};
  Offset at = kFromTheStart;           // of the bytes, in the log
  std::span<const std::byte> bytes{};  // decoded: within the frame
};

struct PieceLayout {
  uint32_t magic;
  uint16_t format;
  uint8_t kind;
  uint8_t reserved;
  uint8_t cluster[16];
  uint64_t log;
  uint64_t nonce;
  uint64_t through;
  StoredCursor before;
  uint64_t at;
};
static_assert(sizeof(PieceLayout) == 88);

bool is_piece_frame(std::string_view frame);
std::string encode(const Piece& piece);
// invalid · wrong_version.
Result<Piece> decode_piece(std::string_view frame);

}  // namespace caisson::archive
