// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

namespace {

size_t part_bytes_of(const Header& header) {
  switch (header.kind) {
    case Kind::write: return header.with_commit != 0 ? sizeof(CommitPart) : 0;
    case Kind::persisted: return sizeof(TargetCellWords);
    case Kind::read: return sizeof(ReadPart);
    case Kind::standing: return sizeof(StandingPart);
    default: return 0;
  }
}

bool rest_fits(Kind kind, size_t rest_bytes) {
  switch (kind) {
    case Kind::write:
    case Kind::data:
    case Kind::beat: return true;
    case Kind::persisted: return rest_bytes == 0 || rest_bytes == sizeof(Arrivals);
    case Kind::revoked:
    case Kind::read:
    case Kind::ask:
    case Kind::standing: return rest_bytes == 0;
  }
  return false;
}

template <class T>
std::optional<T> decode_whole(Bytes bytes) {
  if (bytes.size() != sizeof(T)) return std::nullopt;
  const T value = load<T>(bytes);
  return value.magic == T{}.magic ? std::optional(value) : std::nullopt;
}

}  // namespace

std::optional<Frame> decode_frame(Bytes bytes) {
  if (bytes.size() < kOverheadBytes || bytes.size() > kFrameBytesMax) return std::nullopt;
  const auto header = load<Header>(bytes);
  const Bytes body = bytes.subspan(sizeof header, bytes.size() - kOverheadBytes);
  const size_t part_bytes = part_bytes_of(header);
  if (header.version != kFrameVersion || header.from == 0 || header.from > kReplicaIdMax ||
      header.with_commit > (header.kind == Kind::write ? 1 : 0) || body.size() < part_bytes ||
      !rest_fits(header.kind, body.size() - part_bytes)) {
    return std::nullopt;
  }
  return Frame{header, body.first(part_bytes), body.subspan(part_bytes), bytes};
}

std::optional<Introduction> decode_introduction(Bytes bytes) {
  const auto said = decode_whole<Introduction>(bytes);
  const bool sound = said && said->instance != 0 && said->frame_bytes_max >= kFrameBytesMin &&
                     said->frame_bytes_max <= kFrameBytesMax;
  return sound ? said : std::nullopt;
}

std::optional<GrantBlob> decode_grant(Bytes bytes) { return decode_whole<GrantBlob>(bytes); }

}  // namespace caisson::transport::message
