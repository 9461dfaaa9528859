// SPDX-License-Identifier: BSD-3-Clause
#include "core/archive/mender.hpp"

#include <algorithm>
#include <utility>

#include "base/text.hpp"

namespace caisson::archive {

uint64_t SegmentMender::poll(Position floor, uint64_t now_ns) {
  const std::vector<Gap> gaps = shelf_.gaps(floor);
  if (job_ && std::ranges::count(gaps, job_->gap.last, &Gap::last) == 0) {
    discard_copy();
    job_.reset();
  }
  if (gaps.empty()) {
    failed_ = failed_rounds_ = due_ns_ = 0;
    return UINT64_MAX;
  }
  if (now_ns < due_ns_) return due_ns_;
  if (!job_ && failed_ >= gaps.size()) {
    failed_ = 0;
    ++failed_rounds_;
    return due_ns_ = now_ns + options_.retry_ns;
  }
  if (!job_) job_.emplace(Job{gaps[failed_], options_.peers | just(options_.self)});
  if (job_->asked || job_->source == ReplicaId{}) {
    next_source(now_ns);
  } else {
    ask(now_ns);
  }
  return due_ns_;
}

void SegmentMender::ask(uint64_t now_ns) {
  Piece piece{shelf_.log(), Piece::Kind::ask, ++nonce_, job_->gap.last.position, job_->gap.after};
  if (job_->writer != nullptr) piece.at = job_->writer->last().end + job_->pending.size();
  job_->asked = true;
  due_ns_ = send_(job_->source, encode(piece)) ? now_ns + options_.answer_within_ns : now_ns;
}

// The next source goes on where the last one has failed, because each may be damaged elsewhere.
void SegmentMender::next_source(uint64_t now_ns) {
  const ReplicaSet untried = job_->sources - job_->tried;
  if (untried.empty()) {
    const Position lacking =
        job_->writer != nullptr ? job_->writer->last().position + 1 : job_->gap.last.position;
    return give_up({{Code::damaged, formatted("no replica that answers has entry {}", lacking)}},
                   now_ns);
  }
  // The first source says where the copy begins, and a peer may lack just those entries.
  const ReplicaSet own = untried & just(options_.self);
  const ReplicaSet preferred = failed_rounds_ % 2 == 0 ? own : untried - own;
  job_->source = (preferred.empty() ? untried : preferred).lowest();
  job_->tried.add(job_->source);
  job_->pending.clear();
  ask(now_ns);
}

void SegmentMender::give_up(Obstacle why, uint64_t now_ns) {
  discard_copy();
  job_.reset();
  if (failed_ == 0) obstacle_ = std::move(why);
  ++failed_;
  due_ns_ = now_ns;
}

void SegmentMender::discard_copy() {
  const auto writer = std::exchange(job_->writer, nullptr);
  job_->pending.clear();
  if (writer == nullptr) return;
  const Position before = writer->outline().summary().before.position;
  (void)shelf_.folder().remove(segment_name(before).append(kFetchedEnding));  // else at a start
}

// False: the piece does not continue the copy.
Result<bool> SegmentMender::store(const Piece& piece) {
  Job& job = *job_;
  const log::Cursor& goal = job.gap.last;
  if (auto room = shelf_.expect_room(piece.bytes.size()); !room)
    return tl::unexpected(room.error());
  if (job.writer == nullptr) {
    if (piece.before.position >= goal.position || piece.before.end >= goal.end) return false;
    auto made = SegmentWriter::create(shelf_.folder(), shelf_.log(), piece.before, std::nullopt,
                                      kFetchedEnding);
    if (!made) return tl::unexpected(made.error());
    job.writer = std::move(*made);
  }
  const Offset from = job.writer->last().end;
  if (piece.at != from + job.pending.size() || piece.at >= goal.end) return false;
  const auto bytes = piece.bytes.first(std::min<uint64_t>(
      {piece.bytes.size(), goal.end - piece.at, kStretchBytesMax - job.pending.size()}));
  job.pending.insert(job.pending.end(), bytes.begin(), bytes.end());
  fetched_bytes_ += bytes.size();
  const auto stop = job.writer->append({from, job.pending});
  if (!stop) return tl::unexpected(stop.error());
  if (job.writer->last().end != from) job.tried = just(job.source);
  job.pending.erase(job.pending.begin(),
                    job.pending.begin() + static_cast<ptrdiff_t>(job.writer->last().end - from));
  return *stop == Outline::Stop::dry && !bytes.empty();
}

void SegmentMender::take(ReplicaId from, const Piece& piece, uint64_t now_ns) {
  if (!job_ || !job_->asked || from != job_->source || piece.nonce != nonce_) return;
  const auto fits = piece.kind == Piece::Kind::give ? store(piece) : false;
  if (!fits) return give_up({.error = fits.error(), .of_own_disk = true}, now_ns);
  if (!*fits) return next_source(now_ns);
  job_->asked = false;
  due_ns_ = now_ns + piece.bytes.size() * 1'000'000'000 / options_.bytes_per_s;
  SegmentWriter& writer = *job_->writer;
  if (writer.last().end + job_->pending.size() < job_->gap.last.end) return;
  // A replica that was given up in a recovery has other entries at these positions.
  if (writer.last() != job_->gap.last) {
    job_->sources.remove(from);
    discard_copy();
    return next_source(now_ns);
  }
  const auto put = writer.finish().and_then(
      [&](Segment segment) { return shelf_.put_fetched(std::move(segment)); });
  if (!put) return give_up({.error = put.error(), .of_own_disk = true}, now_ns);
  job_.reset();
  if (failed_ == 0) failed_rounds_ = 0;
}

}  // namespace caisson::archive
