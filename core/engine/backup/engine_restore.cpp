// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/backup/engine_restore.hpp"

#include <algorithm>
#include <cstring>
#include <vector>

#include "core/config/config.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/log/view_entry.hpp"
#include "core/replication/context.hpp"
#include "core/replication/recovery.hpp"
#include "core/replication/term_jump.hpp"

namespace caisson::engine {

namespace {

// The entries of a backup, chained anew under another identity.
class Rewriter {
 public:
  Rewriter(const LogIdentity& identity, const log::Cursor& before, pmem::Region& to)
      : to_(to), lacks_through_(before.position), cursor_(before) {
    // If the first entries of the log were trimmed, their chain values cannot be computed for the
    // new identity. The position of the trim point then stands in for them.
    cursor_.chain = log::chain_seed(identity);
    if (cursor_.position != Position{}) {
      cursor_.chain = log::crc32c_u64(cursor_.chain, cursor_.position.value);
    }
  }

  // The entries go there in place of the ring, until it is null again.
  void divert(archive::Packer* packer) { packer_ = packer; }

  void put(log::EntryHeader header, std::span<const std::byte> payload) {
    // No replica of the new log can fetch what the backup lacks, so that counts as trimmed.
    auto mark = log::time_mark_of(header, payload);
    if (mark && mark->archived != 0 && mark->trimmed < lacks_through_.value) {
      mark->trimmed = lacks_through_.value;
      patched_.assign(payload.begin(), payload.end());
      std::memcpy(patched_.data(), &*mark, sizeof *mark);
      payload = patched_;
    }
    view_ = header.view;

    log::finish_header(header, cursor_.chain,
                       log::crc32c(log::kCrcSeed, payload.data(), payload.size()));
    const uint64_t bytes = log::entry_bytes(payload.size());
    entry_.assign(bytes, std::byte{0});
    std::memcpy(entry_.data(), &header, sizeof header);
    if (!payload.empty()) {
      std::memcpy(entry_.data() + sizeof header, payload.data(), payload.size());
    }
    store(entry_,
          {Position{header.position}, cursor_.end + bytes, Term{header.term}, header.chain});
  }
  // Appends the time mark that would have followed `mark`. It gives the last entries their time,
  // and the first leader the user's trim point. Its term is a new one, so that no reader takes it
  // for an entry that the backup lacks (R66).
  void put_after(log::TimeMark mark, const log::Membership& founders) {
    mark.wall_ns += static_cast<int64_t>(replication::ReplicaOptions().mark_after_ns);
    log::EntryHeader header{};
    header.position = cursor_.position.value + 1;
    header.term = next_term(founders).value;
    header.view = view_;
    header.offset_line = log::offset_line(cursor_.end);
    header.payload_bytes = sizeof mark;
    header.kind = static_cast<uint8_t>(log::Kind::noop);
    header.flags = log::kFlagBatchEnd;
    header.format = log::kEntryFormat;
    header.commit_lag = log::kCommitLagUnknown;
    put(header, std::as_bytes(std::span(&mark, 1)));
  }
  // Appends the view of the founders of the new cluster. It is the same on each of them.
  void put(const log::Membership& founders) {
    const log::ViewEntry entry = log::view_entry(cursor_, founders, next_term(founders));
    store(entry.bytes, entry.behind);
  }
  const log::Cursor& cursor() const { return cursor_; }

 private:
  Term next_term(const log::Membership& founders) const {
    return replication::term_above(cursor_.term, founders.voters.lowest());
  }
  void store(std::span<const std::byte> entry, const log::Cursor& behind) {
    if (packer_ != nullptr) {
      packer_->add(entry);
    } else {
      to_.store_ring(cursor_.end, entry.data(), entry.size());
    }
    cursor_ = behind;
  }

  pmem::Region& to_;
  archive::Packer* packer_ = nullptr;
  const Position lacks_through_;
  log::Cursor cursor_;
  uint32_t view_ = 0;  // of the last entry

  std::vector<std::byte> entry_;
  std::vector<std::byte> patched_;
};

Result<void> restore_archive(const LogIdentity& identity, const LogOptions& log,
                             const archive::StoredArchive& from, Rewriter& rewriter) {
  const auto folder = archive::folder_at(log.archive);
  archive::Packer packer(*folder, identity, rewriter.cursor(), cuts_of(log));
  rewriter.divert(&packer);
  const auto read =
      from.for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
        rewriter.put(header, payload);
      });
  rewriter.divert(nullptr);
  return read.and_then([&] { return packer.finish(); });
}

std::vector<std::string> segments_of(const LogOptions& log) {
  if (log.archive.empty()) return {};
  auto names = archive::folder_at(log.archive)->names().value_or(std::vector<std::string>());
  std::erase_if(names, [](const std::string& name) { return !archive::position_before(name); });
  return names;
}

// Only for segments that a restore has made.
void remove_segments(const LogOptions& log) {
  for (const std::string& name : segments_of(log))
    (void)archive::folder_at(log.archive)->remove(name);
}

Result<void> write_restored(const EngineOptions& options, const LogOptions& log,
                            const CopiedLog& backup, Term promised, pmem::Region& region) {
  const LogIdentity identity{options.cluster, log.id};
  Rewriter rewriter(identity, backup.archive ? backup.archive->before() : backup.superblock.trim,
                    region);
  if (backup.archive) {
    if (auto restored = restore_archive(identity, log, *backup.archive, rewriter); !restored)
      return restored;
  }
  log::Superblock next = backup.superblock;
  next.trim.chain = rewriter.cursor().chain;
  log::Membership last = next.membership;
  const bool whole =
      backup.for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
        if (static_cast<log::Kind>(header.kind) == log::Kind::view) {
          if (const auto view = log::decode_view(payload)) last = *view;
        }
        rewriter.put(header, payload);
      });
  if (!whole) return fail(Code::damaged, "the backup has changed");

  log::Membership founders;
  founders.view = replication::decreed_after(last.view);
  founders.owner = last.owner;
  founders.voters = voters_of(options);
  founders.quorum = backup.report.quorum;
  if (const auto mark = backup.archive_mark(); mark) rewriter.put_after(*mark, founders);
  rewriter.put(founders);
  next.identity = identity;
  next.replica = options.replica;
  next.ring_bytes = region.geometry().ring_bytes;
  next.recovered = {};
  next.removed_in = {};
  next.membership.quorum = founders.quorum;
  next.membership.births = {};  // the region ids are those of the original
  next.validated = rewriter.cursor();
  next.committed = next.validated.position;
  // The founders are restored at different times, so the jump is in their promises, and not in the
  // view that they have in common. The first leader hears of all these promises.
  next.promised = replication::term_above(
      std::max(promised, replication::jump_over(backup.tail.term)), options.replica);
  next.founded_at = next.committed;
  Code code = region.persist_stores();
  if (code != Code::ok) return fail(code, "the entries cannot be persisted");
  code = region.write_superblock(log::encode(next), pmem::Region::Slots::both);
  if (code != Code::ok) return fail(code, "the superblock cannot be written");
  return {};
}

Result<void> expect_quorum_of(const BackupReport& backup, const LogOptions& log,
                              const std::string& file) {
  if (backup.quorum == quorum_of(log)) return {};
  const std::string theirs = quorum_text(backup.quorum);
  return fail(Code::invalid, "log '" + log.name + "': the log that was copied to " + file +
                                 " was created with " + theirs + ", the configuration says " +
                                 quorum_text(quorum_of(log)) +
                                 ". A quorum system never changes: write " + theirs +
                                 " into the configuration of every node");
}

Result<void> expect_nothing(const EngineOptions& options, const LogOptions& log) {
  const std::string path = region_path(options.directory, log.name);
  if (!may_exist(path) && !segments_of(log).empty())
    return fail(
        Code::exists,
        log.archive + " has segments: move them away, because a log is restored into nothing");
  if (!may_exist(path)) return expect_never_ran(options, log);
  return fail(Code::exists, path + " is there: a log is restored into nothing");
}

}  // namespace

// An eighth of the ring stays free for new entries, and for the checkpoint that a trim needs
// (docs/internals/protocol.md).
uint64_t ring_bytes_for(const BackupReport& backup) {
  uint64_t ring_bytes = config::kRingBytesMin;
  while (backup.bytes + ring_bytes / 8 > ring_bytes) ring_bytes *= 2;
  return ring_bytes;
}

Result<void> expect_restorable(const EngineOptions& options, const LogOptions& named,
                               const BackupReport& report, const std::string& file) {
  if (const auto checked = config::check(options); !checked) return checked;
  const auto log = std::find_if(options.logs.begin(), options.logs.end(),
                                [&](const LogOptions& each) { return each.name == named.name; });
  if (log == options.logs.end()) {
    return fail(Code::not_found, "the configuration has no log '" + named.name + "'");
  }
  if (report.original.cluster == options.cluster) {
    return fail(Code::wrong_cluster,
                "a restored log needs a cluster of its own: cluster.uuid is the original's, and a "
                "clone must never pose as the original. Choose another one");
  }
  if (const auto same = expect_quorum_of(report, *log, file); !same) return same;
  if (log->archive.empty() && may_exist(archive_beside(file))) {
    return fail(Code::invalid, "log '" + log->name +
                                   "': the backup has an archive, and this node has none: add the "
                                   "key archive to its [[log]]");
  }
  if (log->ring_bytes < ring_bytes_for(report)) {
    return fail(Code::too_large, "log '" + log->name + "': a ring of " +
                                     config::bytes_text(log->ring_bytes) + " is too small for " +
                                     config::bytes_text(report.bytes) +
                                     " of entries, and room to go on: choose a larger one, of " +
                                     config::bytes_text(ring_bytes_for(report)) + " or more");
  }
  return expect_nothing(options, *log);
}

Result<BackupReport> restore_log(const EngineOptions& wanted, const LogOptions& named,
                                 const std::string& file, Term promised) {
  if (const auto checked = config::check(wanted); !checked) return tl::unexpected(checked.error());
  const EngineOptions options = completed(wanted);
  const auto backup = open_backup(file);
  if (!backup) return tl::unexpected(backup.error());
  if (const auto may = expect_restorable(options, named, backup->log.report, file); !may) {
    return tl::unexpected(may.error());
  }
  const LogOptions& log = *std::find_if(options.logs.begin(), options.logs.end(),
                                        [&](const auto& each) { return each.name == named.name; });
  if (const auto there = make_directory(options.directory); !there) {
    return tl::unexpected(there.error());
  }
  const auto lock = NodeLock::take(options.directory);
  if (!lock) return tl::unexpected(lock.error());
  // Look again under the lock, because another command may have made the region since.
  if (const auto nothing = expect_nothing(options, log); !nothing) {
    return tl::unexpected(nothing.error());
  }
  const auto made = create_log_backend_with(options, log, [&](pmem::Region& region) {
    return write_restored(options, log, backup->log, promised, region);
  });
  if (!made) remove_segments(log);
  return made.map([&] { return backup->log.report; });
}

Result<void> undo_restore(const EngineOptions& options, const LogOptions& log) {
  const auto lock = NodeLock::take(options.directory);
  if (!lock) return tl::unexpected(lock.error());
  remove_segments(log);
  return remove_log_backend(completed(options), log);
}

}  // namespace caisson::engine
