// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/piece_format.hpp"

#include <algorithm>
#include <cstring>

namespace caisson::archive {

bool is_piece_frame(std::string_view frame) { return frame.starts_with(char{kPieceMagic & 0xff}); }

std::string encode(const Piece& piece) {
  PieceLayout head{};
  head.magic = kPieceMagic;
  head.format = kPieceFormat;
  head.kind = static_cast<uint8_t>(piece.kind);
  std::ranges::copy(piece.log.cluster, head.cluster);
  head.log = piece.log.log;
  head.nonce = piece.nonce;
  head.through = piece.through.value;
  head.before = StoredCursor::of(piece.before);
  head.at = piece.at.value;
  std::string frame(reinterpret_cast<const char*>(&head), sizeof head);
  if (!piece.bytes.empty())
    frame.append(reinterpret_cast<const char*>(piece.bytes.data()), piece.bytes.size());
  return frame;
}

Result<Piece> decode_piece(std::string_view frame) {
  const auto malformed = [] { return fail(Code::invalid, "a piece of an archive is malformed"); };
  PieceLayout head{};
  if (frame.size() < sizeof head || frame.size() > sizeof head + kPieceBytesMax) return malformed();
  std::memcpy(&head, frame.data(), sizeof head);
  if (head.magic != kPieceMagic || head.format == 0) return malformed();
  if (head.format > kPieceFormat)
    return fail(Code::wrong_version, "a piece of an archive has a newer format: upgrade this node");
  Piece piece;
  std::ranges::copy(head.cluster, piece.log.cluster.begin());
  piece.log.log = head.log;
  piece.kind = static_cast<Piece::Kind>(head.kind);
  piece.nonce = head.nonce;
  piece.through = Position{head.through};
  piece.before = head.before.cursor();
  piece.at = Offset{head.at};
  piece.bytes = std::as_bytes(std::span(frame)).subspan(sizeof head);
  const bool gives = piece.kind == Piece::Kind::give;
  if (piece.kind < Piece::Kind::ask || piece.kind > Piece::Kind::lack ||
      gives == piece.bytes.empty() || (gives && piece.at == kFromTheStart) ||
      head.before.end % log::kEntryAlignBytes != 0) {
    return malformed();
  }
  return piece;
}

}  // namespace caisson::archive
