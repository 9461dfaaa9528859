// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/archived_world.hpp"

#include <algorithm>

#include "base/text.hpp"

namespace caisson::simtest {

namespace {

constexpr uint64_t kArchiveTurnNs = 60 * kUs;

archive::Dropped dropped_of(const log::LogState& log) {
  const auto marked = log.time_marks().trimmed();
  return {marked.value_or(log.trimmed()), marked.has_value()};
}

}  // namespace

ArchivedWorld::ArchivedWorld(WorldOptions options, const ArchivedOptions& archived)
    : options_(archived), world_(with_archives(std::move(options))) {
  for (const uint8_t id : world_.ids()) {
    nodes_[id].disk = std::make_shared<ArchiveDisk>(world_.random().next());
    nodes_[id].disk->before = [this, id](std::string_view call) {
      world_.pass(ReplicaId{id}, call);
    };
  }
  world_.set_archives([this](const Machine& m, Position p, log::EntryView& entry) {
    Node& node = nodes_[m.id.value];
    return node.reader ? node.reader->read(p, entry) : Code::not_yet;
  });
  turn_all();
}

WorldOptions ArchivedWorld::with_archives(WorldOptions options) {
  options.trims = false;
  options.adjust = [this](replication::ReplicaOptions& replica) {
    replica.archives = !options_.without.has(replica.self);
    replica.wall_clock_ns = [this, id = replica.self.value] {
      return static_cast<int64_t>(world_.now()) + wall_offset_ns[id];
    };
    replica.mark_after_ns = options_.mark_after_ns;
    replica.applies_from_archive = options_.applies_from_archive && !replica.auto_apply;
    if (options_.retention.age_ns != 0) replica.idle_mark_after_ns = options_.retention.age_ns / 16;
  };
  return options;
}

void ArchivedWorld::open(Machine& m, Node& node) {
  archive::ArchiveOptions options;
  options.log = world_.identity();
  options.cuts.bytes = uint64_t{48} << 10;
  if (options_.retention.age_ns != 0) options.cuts.age_ns = options_.retention.age_ns / 8;
  options.retention = options_.retention;
  options.mending = {m.id, world_.replica_options(m.id).peers - just(m.id), uint64_t{1} << 30,
                     500 * kUs, kMs};
  options.scrub_bytes_per_s = uint64_t{50} << 30;
  options.flush_after_ns = 200 * kUs;
  options.retry_ns = 300 * kUs;
  options.look_ns = 5 * kMs;
  options.seed = world_.random().next();
  const auto send = [this, from = m.id](ReplicaId to, std::string frame) {
    return this->send(from, to, std::move(frame));
  };
  const auto say = [this](const std::string& warning) { world_.tell(warning); };
  node.archive = archive::Archive::open(options, node.disk, {send, say}, world_.now()).value();
  node.life = m.life;
  node.reader.emplace(node.archive->catalog());
}

bool ArchivedWorld::send(ReplicaId from, ReplicaId to, std::string frame) {
  if (!options_.fetches || !world_.machine(to.value).up()) return false;
  if (world_.random().permille(30)) return true;  // it is lost
  world_.after(world_.random().below(50 * kUs), [this, from, to, frame = std::move(frame)] {
    Machine& m = world_.machine(to.value);
    Node& node = nodes_[to.value];
    if (!m.turns() || node.archive == nullptr || node.life != m.life) return;
    world_.inside(m, [&] {
      node.archive->take(from, archive::decode_piece(frame).value(), m.replica->log(),
                         world_.now());
    });
  });
  return true;
}

void ArchivedWorld::note_entries(const log::LogState& log, Node& node) {
  node.noted = std::max(node.noted, log.trimmed());
  for (log::EntryView entry; log.read(node.noted + 1, entry) == Code::ok;
       node.noted = node.noted + 1)
    entries_.try_emplace(entry.header.position, Committed{entry.cursor, world_.now()});
  const Position marked = log.time_marks().trimmed().value_or(Position{});
  if (marked > std::max(trimmed_, wanted_trim_))
    world_.breach("R53", formatted("the log is trimmed through {}, and the user asked for {}",
                                   marked, wanted_trim_));
  trimmed_ = std::max(trimmed_, marked);
}

void ArchivedWorld::retain(Position expired) {
  const auto last = entries_.find(expired.value);
  if (expired > wanted_trim_ && last != entries_.end() && options_.retention.age_ns == 0 &&
      committed_end() - last->second.cursor.end < options_.retention.bytes)
    world_.breach("R53", formatted("the retention drops entry {} too early", expired));
  trim(expired);
}

void ArchivedWorld::turn(Machine& m, Node& node) {
  const bool cut = std::exchange(node.power_cuts, m.power_cuts) != m.power_cuts;
  if (!m.up() || node.life != m.life) {
    node.reader.reset();
    node.archive.reset();
  }
  if (cut) node.disk->power_cut();
  if (!m.turns()) return;
  replication::Replica& replica = *m.replica;
  note_entries(replica.log(), node);
  if (node.archive == nullptr && !(options_.without | late).has(m.id)) open(m, node);
  world_.inside(m, [&] {
    if (node.archive != nullptr) {
      node.archive->poll(replica.log(), dropped_of(replica.log()), world_.now());
      replica.set_archive(node.archive->hold(), Position{UINT64_MAX},
                          node.archive->missing_entries() != 0 ? replication::Past::lacking
                                                               : replication::Past::whole);
      retain(node.archive->expiry().through);
    }
    if (wanted_trim_ > trimmed_) (void)replica.trim(wanted_trim_, nullptr);
  });
}

void ArchivedWorld::turn_all() {
  for (const uint8_t id : world_.ids()) turn(world_.machine(id), nodes_[id]);
  world_.after(kArchiveTurnNs, [this] { turn_all(); });
}

monitoring::ArchiveStatus ArchivedWorld::status(uint8_t id) const {
  return nodes_[id].archive->status(world_.options().ring_bytes);
}

Offset ArchivedWorld::committed_end() const {
  return entries_.empty() ? Offset{} : entries_.rbegin()->second.cursor.end;
}

std::string ArchivedWorld::describe() const {
  std::string text = world_.describe();
  for (const uint8_t id : world_.ids()) {
    if (nodes_[id].archive != nullptr)
      text += formatted("\n  archive {}: through {}. {}", id, status(id).through, status(id).fault);
  }
  return text;
}

bool ArchivedWorld::spoil(uint8_t id, Random random) {
  if (spoilt_ != 0) id = spoilt_;
  const std::vector<std::string> names = disk(id).segments();
  if (names.size() < 2) return false;
  const size_t index = random.below(names.size() - 1);
  const auto has_it = [&](uint8_t other) {
    return other != id && nodes_[other].archive != nullptr && status(other).missing_entries == 0 &&
           archive::segment_name(status(other).through) >= names[index + 1];
  };
  const uint64_t bytes = disk(id).bytes_of(names[index]);
  if (bytes == 0 || std::ranges::none_of(world_.ids(), has_it)) return false;
  spoilt_ = id;
  if (random.permille(300)) return disk(id).remove(names[index]).has_value();
  disk(id).flip_bit(names[index], random.below(bytes));
  return true;
}

void ArchivedWorld::set_back(Position last) {
  entries_.erase(entries_.upper_bound(last.value), entries_.end());
  for (Node& node : nodes_) node.noted = std::min(node.noted, last);
  wanted_trim_ = std::min(wanted_trim_, last);
  trimmed_ = std::min(trimmed_, last);
}

// Empty: the replica has every entry that the user has not trimmed.
std::string ArchivedWorld::first_fault(uint8_t id) {
  const Machine& m = world_.machine(id);
  if (!m.up() || options_.without.has(m.id) || !world_.admitted(m, world_.view())) return "";
  if (nodes_[id].archive == nullptr || nodes_[id].life != m.life) return "its archive is not open";
  archive::Reader reader(nodes_[id].archive->catalog());
  for (Position p = trimmed_ + 1; p <= m.replica->log().trimmed(); p = p + 1) {
    log::EntryView entry;
    const Code code = reader.read(p, entry);
    if (code != Code::ok) return formatted("entry {} is {}", p, name(code));
    if (entry.cursor != entries_.at(p.value).cursor) return formatted("entry {} is another one", p);
  }
  if (m.shown < m.replica->log().trimmed().value)
    return formatted("its application stands at {}", m.shown);
  return "";
}

void ArchivedWorld::heal_disks() {
  for (const uint8_t id : world_.ids()) {
    disk(id).failing_flushes = 0;
    disk(id).capacity_bytes = UINT64_MAX;
  }
}

std::vector<Violation> ArchivedWorld::lacks() {
  std::vector<Violation> found;
  for (const uint8_t id : world_.ids()) {
    std::string fault = "it was not read";
    for (int look = 0; look < 40 && !fault.empty(); ++look) {
      world_.run_for(look == 0 && id != 1 ? 0 : 5 * kMs);
      fault = world_.leader() != 0 ? first_fault(id) : "no replica leads";
    }
    if (!fault.empty())
      found.push_back({"R53", formatted("replica {}: {} {}", id, fault, describe())});
  }
  return found;
}

}  // namespace caisson::simtest
