// SPDX-License-Identifier: BSD-3-Clause
// How a source passes between the archive and the ring.
#include "core/engine/readers/entry_source.hpp"

#include "base/unheld_read.hpp"
#include "core/archive/reader.hpp"

namespace caisson::engine {

struct EntrySource::Copies {
  std::vector<std::byte> from_ring;
  std::optional<archive::Reader> from_archive;
};

Code EntrySource::copy_next(log::EntryView& out) {
  const Position next = passed_.position + 1;
  if (next <= past_->trimmed()) return Code::trimmed;
  if (copies_ == nullptr) copies_ = std::make_shared<Copies>();
  if (next > state_->trimmed()) {
    [[maybe_unused]] const UnheldRead unheld;
    Code code = peek_in_ring(out);
    if (code == Code::ok) {
      copies_->from_archive.reset();  // an open file would keep its space after a trim
      copies_->from_ring.assign(out.payload.begin(), out.payload.end());
      out.payload = copies_->from_ring;
      code = confirm_in_ring(out);
    }
    if (code != Code::trimmed) return code;
  }
  if (!copies_->from_archive) copies_->from_archive.emplace(*past_->archive());
  const Code code = copies_->from_archive->read(next, out);
  return code != Code::ok && next <= past_->trimmed() ? Code::trimmed : code;
}

}  // namespace caisson::engine
