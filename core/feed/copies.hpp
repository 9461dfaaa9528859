// SPDX-License-Identifier: BSD-3-Clause
// Copies the committed entries of a source that follow a mirror's last one. Each copy is verified
// against that mirror's chain, so the source needs no hold, and no reader waits for a mirror.
#pragma once

#include "core/archive/reader.hpp"
#include "core/feed/source.hpp"

namespace caisson::feed {

// The last committed entry.
log::Cursor newest_of(const log::LogState& state);
// True if no entry of `term` can follow `newest`, because terms never fall within one history.
inline bool passed_by(Term term, const log::Cursor& newest) { return newest.term > term; }

class Copies {
 public:
  // `past`: the archive of the source counts, too.
  Copies(const Source& source, const log::Cursor& after, bool past);

  // As State::verdict, or damaged.
  Code judge();
  // The place before the first entry that this mirror could get.
  log::Cursor oldest();

  // Makes `frame` a frame of about `wanted_bytes` with the next entries, but for its prefix.
  // Precondition: judge() was ok. Codes as of judge().
  Code next(std::vector<std::byte>& frame, size_t wanted_bytes);
  const log::Cursor& passed() const { return passed_; }
  size_t body_bytes() const { return body_bytes_; }  // of the last frame

 private:
  Code from_ring(std::vector<std::byte>& frame, size_t wanted_bytes);
  Code from_archive(std::vector<std::byte>& frame, size_t wanted_bytes);
  void pass_sound_entries(const std::vector<std::byte>& frame, size_t copied_bytes);

  const Source& source_;
  const archive::Catalog* const archive_;
  log::Cursor passed_;
  size_t body_bytes_ = 0;
  std::optional<archive::Reader> reader_;
};

}  // namespace caisson::feed
