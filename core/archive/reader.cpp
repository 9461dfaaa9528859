// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/reader.hpp"

namespace caisson::archive {

Code Reader::find(Position p, log::EntryView& out) {
  if (open_ && p == view_.cursor.position) {
    out = view_;
    return Code::ok;
  }
  open_.reset();
  const auto segment = catalog_.find(p);
  if (!segment || failed_ == std::pair{segment->serial, p}) return catalog_.lack();
  auto file = catalog_.folder().open(segment->name(), Folder::Use::read);
  if (!file && file.error().code != Code::not_found) return file.error().code;
  if (file) {
    open_.emplace(std::move(*file), *segment);
    if (open_->seek(Position{p.value - 1}) == Code::ok && open_->next(view_) == Code::ok) {
      out = view_;
      return Code::ok;
    }
    open_.reset();
  }
  failed_ = {segment->serial, p};
  catalog_.report_damage(*segment);
  return catalog_.lack();
}

}  // namespace caisson::archive
