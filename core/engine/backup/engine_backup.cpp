// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/backup/engine_backup.hpp"

#include <fcntl.h>
#include <sys/mman.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "base/errors.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/engine/archive/archive_end.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/fabrics/peer_regions.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/readers/entry_source.hpp"
#include "core/log/log_state.hpp"
#include "core/log/superblock_format.hpp"
#include "core/replication/replica_options.hpp"
#include "pmem/file_region.hpp"
#include "pmem/peer_mapping.hpp"

namespace caisson::engine {

namespace {

namespace fs = std::filesystem;

constexpr int kAttempts = 20;
constexpr uint64_t kCopyBytes = uint64_t{1} << 20;
constexpr uint64_t kSalvageBytes = 64 << 10;  // a region has to have some
constexpr Position kWholeLog{UINT64_MAX};     // as commit mark: every valid entry counts

config::ClusterUuid inverted(config::ClusterUuid uuid) {
  for (uint8_t& byte : uuid) byte = static_cast<uint8_t>(~byte);
  return uuid;
}

// A run of entries, each of which continues the chain.
struct Run {
  log::Cursor end;   // the last batch end that is committed
  log::Cursor tail;  // the last entry
  Position committed;
  std::optional<log::Membership> view;  // the last one among them
};

// Walks from `from` to the last batch end that is committed. The entries themselves and `committed`
// say how far that is.
Run walk(const log::Ring& ring, const log::Cursor& from, Position committed) {
  Run run{from, from, committed, std::nullopt};
  std::vector<log::Cursor> batch_ends;  // not known to be committed yet
  log::Cursor cursor = from;
  for (;;) {
    const log::Step next = log::step(ring, cursor, from.end + ring.bytes());
    if (next.reason != log::Break::none) break;
    if (static_cast<log::Kind>(next.header.kind) == log::Kind::view) {
      if (auto view = log::decode_view(log::payload(ring, cursor.end, next.header))) {
        run.view = *view;
      }
    }
    cursor = next.next;
    run.committed = std::max(run.committed, log::commit_hint(next.header));
    if ((next.header.flags & log::kFlagBatchEnd) != 0) batch_ends.push_back(cursor);
    auto behind = std::find_if(batch_ends.begin(), batch_ends.end(), [&](const log::Cursor& end) {
      return end.position > run.committed;
    });
    if (behind != batch_ends.begin()) run.end = *std::prev(behind);
    batch_ends.erase(batch_ends.begin(), behind);
  }
  run.tail = cursor;
  return run;
}

Code copy_ring(const log::Ring& from, Offset begin, Offset end, pmem::Region& to) {
  for (Offset at = begin; at < end && from.at({}) != to.ring_data();) {
    const uint64_t n = std::min({kCopyBytes, end - at, from.bytes()});
    to.store_ring(at, from.at(at), n);
    at = at + n;
  }
  return to.persist_ring(begin, end - begin);
}

// `superblock` is that of a backup, but for its end.
CopiedLog copied_log(log::Superblock superblock, const pmem::Region& region, const Run& run) {
  superblock.validated = run.end;
  superblock.committed = run.end.position;
  // Every view of a log has the same quorum system. The superblock of a replica that was not
  // admitted yet names none.
  const log::Membership& view = run.view ? *run.view : superblock.membership;
  const replication::ReplicaOptions usual;
  auto state = std::make_shared<log::LogState>(superblock.identity,
                                               log::Ring(region.ring_data(), superblock.ring_bytes),
                                               usual.streams_max, usual.stream_window);
  state->reset(superblock.trim);
  state->take_on(static_cast<uint32_t>(
      std::min<uint64_t>(run.tail.position - superblock.trim.position, UINT32_MAX)));
  state->commit(state->tail().position, state->tail().end);  // so that all can be read
  return {superblock,
          &region,
          std::move(state),
          run.tail,
          {{inverted(superblock.identity.cluster), superblock.identity.log},
           superblock.trim.position,
           run.end.position,
           run.end.position - superblock.trim.position,
           run.end.end - superblock.trim.end,
           superblock.ring_bytes,
           view.quorum}};
}

using Draft = Result<std::unique_ptr<BackupDraft>>;

// Copies the region at `source`. Its entries, or `committed`, say how much of it is committed.
Draft copy_region(const std::string& source, const log::Superblock& superblock, Position committed,
                  const std::string& file) {
  auto mapping =
      pmem::PeerMapping::open(source, Persistence::emulated, pmem::BackingFile::Access::onlooker);
  if (!mapping) return tl::unexpected(mapping.error());
  const pmem::Geometry geometry = (*mapping)->geometry();
  pmem::CreateOptions create;
  create.geometry = {geometry.ring_bytes, geometry.segment_bytes, kSalvageBytes};
  auto made = pmem::FileRegion::create(file, create);
  if (!made) return tl::unexpected(made.error());
  auto draft = std::make_unique<BackupDraft>(
      file, fault_hooks().region(std::move(*made), RegionUse::backup));
  const auto filled =
      draft->fill(log::Ring((*mapping)->ring_data(), geometry.ring_bytes), superblock, committed);
  if ((*mapping)->poisoned()) {
    return fail(Code::damaged, source +
                                   ": a page of it cannot be read any more (memory poison, or "
                                   "the file was cut short): back up another replica");
  }
  if (!filled) return fail(filled.error().code, source + filled.error().message);
  if (draft->log().report.through == Position{}) {
    return fail(Code::not_found, source +
                                     " is empty, because its replica has not been admitted yet: "
                                     "back up a member of the log");
  }
  return draft;
}

Draft copy_once(const EngineOptions& options, const LogOptions& log, const std::string& file,
                const log::Superblock* earlier) {
  const std::string source = region_path(options.directory, log.name);
  const auto now = peer_superblock(options, log, source);
  if (!now) {
    const Error& error = now.error();
    if (error.code != Code::amnesia && error.code != Code::wrong_cluster) {
      return tl::unexpected(error);
    }
    return fail(Code::amnesia,
                source + " is missing, or holds no replica of log '" + log.name +
                    "' of this cluster" +
                    (log.archive.empty() ? "" : ". If all regions are lost, use --from-archive"));
  }
  // The other marks of damage leave the commit mark as it was, so the copy can be judged by it.
  if (now->damaged_through > now->committed &&
      now->damaged_through < std::min(log::kForgotten, log::kDamagedForGood)) {
    return fail(
        Code::damaged,
        formatted("{} is damaged, and lacks entries through position {}: start its node beside the "
                  "others, which repairs it; or back up another replica, or use --from-archive",
                  source, now->damaged_through));
  }
  log::Superblock superblock = earlier != nullptr ? *earlier : *now;
  superblock.committed = now->committed;
  Draft draft = copy_region(source, superblock, now->committed, file);
  if (!draft) return draft;
  // A replica saves a format level before entries of that level arrive. So the level that it has
  // after the copy covers every entry that was copied (P28).
  const auto after = peer_superblock(options, log, source);
  if (!after) return tl::unexpected(after.error());
  (*draft)->set_format_level(after->level);
  return draft;
}

// Copies into `file`. An attempt that was overtaken by a trim is repeated.
template <class Copy>
Draft copy_into(const std::string& file, Copy copy) {
  if (may_exist(file)) {
    return fail(Code::exists, file + " is there already: name another directory");
  }
  Draft made;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    made = copy();
    if (made || made.error().code != Code::again) return made;
  }
  return fail(Code::damaged, made.error().message +
                                 "; the replica is damaged (caisson log verify), or trimmed faster "
                                 "than it can be copied: take another one, or try again");
}

}  // namespace

bool CopiedLog::for_each(const Visit& visit) const {
  EntrySource source(*state, *region, superblock.trim.position + 1);
  for (log::EntryView entry; source.peek(entry) == Code::ok; source.pass(entry)) {
    visit(entry.header, entry.payload);
  }
  return source.passed() == tail.position;
}

std::optional<log::TimeMark> CopiedLog::archive_mark() const {
  log::TimeMark last;
  for (const archive::Segment& segment : archive ? archive->segments() : archive::Segments()) {
    if (segment.summary.mark.position != Position{}) last = segment.summary.mark.mark;
  }
  for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    if (header.position <= report.through.value)
      last = log::time_mark_of(header, payload).value_or(last);
  });
  return last.archived != 0 ? std::optional(last) : std::nullopt;
}

bool CopiedLog::has_stream(uint64_t client) const {
  const replication::ReplicaOptions usual;
  log::StreamTable carried(usual.streams_max, usual.stream_window);
  bool found = false;
  for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    if (static_cast<log::Kind>(header.kind) == log::Kind::checkpoint) carried.take_over(payload);
    found = found || header.client == client;
  });
  return found || carried.find(client).incarnation != 0;
}

Draft BackupDraft::copy(const EngineOptions& options, const LogOptions& log,
                        const std::string& file, const log::Superblock* earlier) {
  return copy_into(file,
                   [&] { return copy_once(options, log, file, std::exchange(earlier, nullptr)); });
}

Draft BackupDraft::copy_archive_end(const EngineOptions& options, const LogOptions& log,
                                    const std::string& file) {
  const auto end = end_of_archive(options, log);
  if (!end) return tl::unexpected(end.error());
  const log::Superblock& superblock = end->superblock;
  pmem::CreateOptions create;
  create.geometry = {log.ring_bytes, config::segment_bytes_of(log), kSalvageBytes};
  auto made = pmem::FileRegion::create(file, create);
  if (!made) return tl::unexpected(made.error());
  pmem::Region& region = **made;
  auto draft = std::make_unique<BackupDraft>(file, std::move(*made));
  Offset at = superblock.trim.end;
  auto done = end->stored.for_each([&](const log::EntryHeader& header, auto payload) {
    if (header.position <= superblock.trim.position.value || at == superblock.validated.end) return;
    region.store_ring(at, &header, sizeof header);
    region.store_ring(at + sizeof header, payload.data(), payload.size());
    at = at + log::entry_bytes(payload.size());
  });
  if (done)
    done = draft->fill({region.ring_data(), log.ring_bytes}, superblock, superblock.committed);
  return done.map([&] { return std::move(draft); });
}

BackupDraft::~BackupDraft() {
  std::error_code ignored;
  if (!finished_) fs::remove(file_, ignored);
}

Result<void> BackupDraft::fill(const log::Ring& from, const log::Superblock& superblock,
                               Position committed) {
  const Run run = walk(from, superblock.trim, committed);
  if (run.end.position < superblock.committed) {
    return fail(Code::again, formatted(": the entries end at position {}, and {} is committed",
                                       run.end.position, superblock.committed));
  }
  const Code code = copy_ring(from, superblock.trim.end, run.tail.end, *region_);
  if (code != Code::ok) return fail(code, ": its copy cannot be persisted");
  // The replica goes on writing and trimming during the copy, so the copy is judged by the bytes
  // that arrived.
  const log::Ring ring(region_->ring_data(), from.bytes());
  const Run arrived = walk(ring, superblock.trim, run.end.position);
  if (arrived.end != run.end) return fail(Code::again, " was trimmed while it was being copied");
  log::Superblock copied = superblock;
  copied.identity.cluster = inverted(copied.identity.cluster);
  copied.incarnation = {};
  copied.promised = {};
  copied.promise_nonce = copied.birth = copied.region_id = copied.salvage_bytes = 0;
  copied.damaged_through = {};
  copied.applied = copied.trim.position;
  log_ = copied_log(copied, *region_, arrived);
  return {};
}

Result<BackupReport> BackupDraft::finish(Position through) {
  log::Cursor end = log_.superblock.trim;
  Offset at = end.end;
  log_.for_each([&](const log::EntryHeader& header, std::span<const std::byte> payload) {
    at = at + log::entry_bytes(payload.size());
    if (header.position > through.value || (header.flags & log::kFlagBatchEnd) == 0) return;
    end = {Position{header.position}, at, Term{header.term}, header.chain};
  });
  // The later entries are erased, because their commit marks would move the end.
  const std::vector<std::byte> zeros(std::min(kCopyBytes, log_.tail.end - end.end));
  for (at = end.end; at < log_.tail.end; at = at + zeros.size()) {
    region_->store_ring(at, zeros.data(), std::min<uint64_t>(zeros.size(), log_.tail.end - at));
  }
  Code code = end != log_.tail ? region_->persist_ring(end.end, log_.tail.end - end.end) : Code::ok;
  if (code != Code::ok) return fail(code, file_ + ": the entries cannot be persisted");
  log_ = copied_log(log_.superblock, *region_,
                    walk(log_.state->ring(), log_.superblock.trim, end.position));
  code = region_->write_superblock(log::encode(log_.superblock), pmem::Region::Slots::both);
  if (code != Code::ok) return fail(code, file_ + ": the superblock cannot be written");
  const Descriptor file(file_, O_RDONLY);
  if (const int error = file ? publish_file(file, file_) : errno; error != 0) {
    return fail(code_of_errno(error), formatted("{} cannot be flushed: {}; name another place",
                                                file_, std::strerror(error)));
  }
  finished_ = true;
  return log_.report;
}

std::string archive_beside(const std::string& file) {
  return fs::path(file).replace_filename("archive");
}

Result<OpenBackup> open_backup(const std::string& file) {
  auto region = pmem::FileRegion::open_read_only(file);
  if (!region && region.error().code == Code::damaged) {  // its remedy is that for a replica
    return fail(Code::damaged, file + " is cut short or damaged: use another one");
  }
  if (!region) return tl::unexpected(region.error());
  const auto bytes = (*region)->read_superblock();
  if (!bytes) return tl::unexpected(bytes.error());
  const auto superblock = log::decode_superblock(*bytes);
  if (!superblock && superblock.error().code == Code::invalid)
    return fail(Code::damaged, file + " is incomplete or damaged: use another one");
  if (!superblock) return tl::unexpected(superblock.error());
  const bool is_backup = superblock->incarnation == Incarnation{} &&
                         superblock->promised == Term{} &&
                         superblock->committed == superblock->validated.position &&
                         superblock->ring_bytes == (*region)->geometry().ring_bytes;
  if (!is_backup) return fail(Code::invalid, file + " is a replica's region, and no backup");
  const log::Ring ring((*region)->ring_data(), superblock->ring_bytes);
  Run run = walk(ring, superblock->trim, superblock->committed);
  if (run.end != superblock->validated) {
    return fail(
        Code::damaged,
        formatted("{}: the entries end at position {} of {}: this copy is damaged, use another one",
                  file, run.end.position, superblock->validated.position));
  }
  run.tail = run.end;
  CopiedLog log = copied_log(*superblock, **region, run);
  if (const std::string directory = archive_beside(file); may_exist(directory)) {
    auto stored = archive::StoredArchive::open(directory, log.report.original, superblock->trim);
    if (!stored) return fail(Code::damaged, stored.error().message);
    if (!stored->segments().empty()) log.archive = std::move(*stored);
  }
  return OpenBackup{std::move(*region), std::move(log)};
}

std::optional<log::Superblock> superblock_at(const std::string& path) {
  const auto file = pmem::BackingFile::open(path, pmem::BackingFile::Access::peer);
  pmem::HeaderMapping front;
  if (!file || file->bytes() < pmem::kManifestAt ||
      !front.map(*file, pmem::kManifestAt, PROT_READ, Persistence::none)) {
    return std::nullopt;
  }
  const pmem::AbSlots slots(pmem::SlotKind::superblock, pmem::kSuperblockAt,
                            pmem::kSuperblockSlotBytes);
  const auto slot = slots.read(front);
  if (!slot) return std::nullopt;
  const auto superblock = log::decode_superblock(slot->payload);
  if (!superblock || front.poisoned()) return std::nullopt;
  return *superblock;
}

Draft rescue_log(const std::vector<std::string>& sources, const std::string& file) {
  std::string best;
  log::Cursor farthest;
  Error why{Code::not_found, "none of the log's regions can be read any more"};
  for (const std::string& source : sources) {
    const auto superblock = superblock_at(source);
    if (!superblock) continue;
    const auto mapping = pmem::PeerMapping::open(source, Persistence::emulated);
    if (!mapping) {
      why = mapping.error();
      continue;
    }
    const log::Ring ring((*mapping)->ring_data(), (*mapping)->geometry().ring_bytes);
    const log::Cursor end = walk(ring, superblock->trim, kWholeLog).end;
    if (!best.empty() &&
        std::tie(end.term, end.position) <= std::tie(farthest.term, farthest.position)) {
      continue;
    }
    best = source;
    farthest = end;
  }
  if (best.empty()) return tl::unexpected(why);
  return copy_into(file, [&]() -> Draft {
    const auto superblock = superblock_at(best);
    if (!superblock) return fail(Code::damaged, best + " cannot be read any more");
    return copy_region(best, *superblock, kWholeLog, file);
  });
}

}  // namespace caisson::engine
