// SPDX-License-Identifier: BSD-3-Clause
#include "tests/simulator/world/world.hpp"

#include <algorithm>

#include "core/control/wire.hpp"
#include "core/log/superblock_format.hpp"
#include "tests/simulator/fabric/sim_frames.hpp"
#include "tests/simulator/world/client.hpp"

namespace caisson::simtest {

namespace {

constexpr uint64_t kTrimEveryNs = 300 * kUs;
constexpr uint64_t kMarkEveryNs = 100 * kUs;
constexpr uint64_t kMessageRetryNs = 200 * kUs;  // of a control link that is cut: it connects again

// Thrown by a hook to end a machine's code where it stands.
struct Died {
  Death how;
};

// Without what release 460d687 neither says nor reads.
control::Message as_of_old(control::Message message) {
  if (auto* fenced = std::get_if<control::Fenced>(&message)) fenced->holder = 0;
  if (auto* seal = std::get_if<control::Seal>(&message)) {
    seal->remembered = {};
    seal->contradiction = {};
  }
  if (auto* reply = std::get_if<control::SealReply>(&message)) {
    reply->region_id = 0;
    reply->remembered = {};
  }
  if (auto* hello = std::get_if<control::Hello>(&message)) hello->region_id = 0;
  return message;
}

// Release 0.2.0 neither sends nor reads the formats, so it takes each peer for one like itself.
control::Message without_formats(control::Message message) {
  std::visit(
      []<class M>(M& said) {
        if constexpr (control::TellsFormats<M>) said.formats = log::Formats::from_wire(0, 0);
      },
      message);
  return message;
}

// As release 460d687 wrote it: shorter.
Code write_as_of_old(pmem::Region& region) {
  constexpr size_t kBytes = 808;
  const auto bytes = region.read_superblock();
  if (!bytes) return bytes.error().code;
  return region.write_superblock(std::span(*bytes).first(kBytes), pmem::Region::Slots::both);
}

void end_process(Machine& m) {
  m.replica.reset();
  m.outbox.reset();
  m.detector.reset();
  m.heartbeats.reset();
  m.endpoint.reset();
  if (m.disk != nullptr) m.disk->process_died();
  m.loaded.reset();
  m.waits = false;
  m.suspects = {};
  m.unsent.clear();
}

LogIdentity identity_of(uint64_t seed) {
  LogIdentity identity;
  identity.cluster[0] = static_cast<uint8_t>(seed);
  identity.log = 1 + seed % 1000;
  return identity;
}

}  // namespace

uint64_t digest_of(std::span<const std::byte> bytes) {
  uint64_t digest = 0xcbf29ce484222325u ^ bytes.size();
  for (const std::byte b : bytes) digest = (digest ^ static_cast<uint64_t>(b)) * 0x100000001b3u;
  return digest;
}

class World::MachineOutbox : public control::Outbox {
 public:
  MachineOutbox(World& world, ReplicaId self) : world_(world), self_(self) {}
  void send(ReplicaId to, const control::Message& message) override {
    world_.pass(self_, "send");
    Machine& m = world_.machine(self_.value);
    const auto* const reply = std::get_if<control::SealReply>(&message);
    if (m.disk != nullptr && reply != nullptr) world_.expect_flushed(m, *reply);
    if (!m.waits) return world_.send(self_, to, message);
    m.unsent.emplace_back([this, to, message] { world_.send(self_, to, message); });
  }

 private:
  World& world_;
  const ReplicaId self_;
};

World::World(const WorldOptions& options) : options_(options), random_(options.seed) {
  fabric_ = std::make_unique<SimFabric>(options.fabric, random_.next());
  fabric_->run_until(now_ns_);
  fabric_->set_hook([this](ReplicaId id, std::string_view call) { pass(id, call); });
  if (auto* frames = fabric_->frames())
    frames->turns = [this](ReplicaId id) { return machine(id.value).turns(); };
  for (uint8_t id = 1; id <= options.replicas + options.spares; ++id) {
    machines_.push_back(std::make_unique<Machine>());
    Machine& m = *machines_.back();
    m.id = ReplicaId{id};
    m.old_release = options.old_release;
    make_region(m, founders());
    fabric_->add_node(m.id, *m.region);
  }
  for (const uint8_t id : ids()) start(id);
  if (options.trims) after(kTrimEveryNs, [this] { trim_now_and_then(); });
}

void World::make_region(Machine& m, ReplicaSet voters) {
  const pmem::Geometry geometry{options_.ring_bytes, 4096, options_.salvage_bytes};
  m.region = std::make_unique<pmem::ShadowRegion>(geometry, options_.persistence);
  m.region->delay_steps(options_.seed % 4);  // only the message fabric persists in steps
  m.mark = {};                               // it is of another region
  const LogIdentity identity = identity_of(options_.seed);
  m.founder = voters.has(m.id);
  m.made_late = m.founder && founding_.over();
  m.birth = m.founder ? 0 : random_.next() | 1;
  const log::QuorumSystem quorum =
      m.id.value == options_.odd ? options_.quorum_of_odd : options_.quorum;
  Code code = voters.has(m.id)
                  ? replication::create_replica(*m.region, identity, m.id, voters, quorum)
                  : replication::create_joiner(*m.region, identity, m.id, m.birth);
  if (m.old_release && code == Code::ok) code = write_as_of_old(*m.region);
  if (code != Code::ok) breach("SETUP", "a replica could not be created");
  m.region->set_hook([this, id = m.id](const pmem::ShadowRegion::Point& point) {
    constexpr std::string_view kNames[] = {"store", "flush", "fence"};
    pass(id, kNames[static_cast<size_t>(point.kind)]);
  });
  if (options_.disks) make_disk(m);
}

ReplicaSet World::founders() const {
  ReplicaSet voters;
  for (uint8_t id = 1; id <= options_.replicas; ++id) voters.add(ReplicaId{id});
  return voters;
}

World::~World() {
  // Replicas go before what they refer to.
  clients_.clear();
  for (const auto& m : machines_) end_process(*m);
}

// ---- Time
// -----------------------------------------------------------------------------------------

void World::after(uint64_t ns, std::function<void()> run) {
  timed_.add({now_ns_ + ns, ++order_, std::move(run)});
}

bool World::step(uint64_t until_ns) {
  const uint64_t own_ns = timed_.next_ns();
  const uint64_t next_ns = std::min(own_ns, fabric_->next_ns());
  if (next_ns > until_ns) return false;
  now_ns_ = std::max(now_ns_, next_ns);
  fabric_->run_until(now_ns_);
  if (own_ns <= now_ns_) {
    const auto event = timed_.take_next();
    ++counters_.events;
    trace_ = (trace_ ^ now_ns_ ^ event.order << 40) * 0x100000001b3u;
    event.run();
  }
  if (look_) look_();
  return true;
}

void World::run_until_time(uint64_t until_ns) {
  while (step(until_ns)) {
  }
  now_ns_ = until_ns;
  fabric_->run_until(now_ns_);
}

bool World::run_until(const std::function<bool()>& done, uint64_t ns) {
  const uint64_t until_ns = now_ns_ + ns;
  while (!done()) {
    if (!step(until_ns)) {
      now_ns_ = until_ns;
      fabric_->run_until(now_ns_);
      return done();
    }
  }
  return true;
}

// ---- Machines
// -------------------------------------------------------------------------------------

std::vector<uint8_t> World::ids() const {
  std::vector<uint8_t> all;
  for (const auto& m : machines_) all.push_back(m->id.value);
  return all;
}

uint8_t World::leader() const {
  uint8_t best = 0;
  Term highest;
  for (const auto& m : machines_) {
    if (!m->turns() || m->replica->leading() <= highest) continue;
    highest = m->replica->leading();
    best = m->id.value;
  }
  return best;
}

replication::ReplicaOptions World::replica_options(ReplicaId id) const {
  replication::ReplicaOptions o;
  o.identity = identity_of(options_.seed);
  o.self = id;
  for (const uint8_t peer : ids()) o.peers.add(ReplicaId{peer});
  o.seed = options_.seed * 64 + id.value + machines_[id.value - 1u]->life * 1'000'003;
  o.auto_apply = options_.auto_apply;
  o.entry_bytes_max = options_.entry_bytes_max;
  o.outstanding_max = 1024;
  o.streams_max = 64;
  o.stream_window = 128;
  o.name_entries = options_.name_entries;
  o.cursor_persist_bytes =
      options_.cursor_persist_bytes != 0 ? options_.cursor_persist_bytes : options_.ring_bytes / 16;
  o.cursor_persist_idle_ns = options_.cursor_persist_idle_ns;
  o.retry_ns = 300 * kUs;
  o.election_jitter_ns = 300 * kUs;
  o.stagger_ns = 100 * kUs;
  o.leaderless_patience_ns = 1 * kMs;
  o.quorum_patience_ns = 6 * kMs;
  o.lag_patience_ns = 500 * kUs;
  o.fault_after_ns = options_.fault_after_ns;
  o.slow_after_ns = options_.slow_after_ns;
  o.demotes_slow = options_.demotes_slow;
  o.demote_after_ns = options_.demote_after_ns;
  o.demotes_absent = options_.demotes_absent;
  o.absent_after_ns = 2 * kMs;
  if (options_.moves_lead) o.stall_patience_ns = 8 * kMs;
  o.voters_min = options_.voters_min;
  o.standby_bounds = options_.standby;
  o.standby_refuses = options_.standby_refuses;
  for (const uint8_t peer : ids()) {
    const bool elsewhere = (peer > options_.replicas) != (id.value > options_.replicas);
    if (options_.spares_are_far && elsewhere) o.far.add(ReplicaId{peer});
  }
  o.stretch.fill(2);
  o.claim_timeout_ns = 3 * kMs;
  o.scrub_bytes_per_s = options_.scrub_bytes_per_s;
  if (options_.disks) o.own_copy_patience_ns = options_.disk.hangs_after_ns;
  if (options_.fabric.ordered) {  // as the engine does with TCP
    o.proves_reads = false;
    o.reseal_ns = o.retry_ns;
    o.commit_idle_ns = 0;
  }
  if (options_.adjust) options_.adjust(o);
  return o;
}

Code World::open_replica(Machine& m) {
  if (const Code code = m.disk != nullptr ? load_region(m) : Code::ok; code != Code::ok)
    return code;
  m.endpoint = fabric_->open_endpoint(m.id, m.loaded.get());
  m.heartbeats = fabric_->open_heartbeats(m.id);
  replication::ReplicaOptions own = replica_options(m.id);
  own.remembered = m.mark;
  m.detector = std::make_unique<control::FailureDetector>(
      control::FailureDetectorOptions{
          .suspect_after_ns = options_.suspect_after_ns,
          .link_hint_ns = options_.fabric.ordered ? 0 : options_.suspect_after_ns / 5,
          .unreachable_after_ns = options_.moves_lead ? 3 * kMs : UINT64_MAX},
      *m.heartbeats, own.peers - just(m.id));
  m.outbox = std::make_unique<MachineOutbox>(*this, m.id);
  pmem::Region& region = m.loaded != nullptr ? static_cast<pmem::Region&>(*m.loaded) : *m.region;
  auto replica =
      replication::Replica::open(own, region, *m.endpoint, *m.detector, *m.outbox, local_now(m));
  if (!replica) return replica.error().code;
  m.replica = std::move(*replica);
  m.endpoint->on_news([&m] { m.called = true; });
  return Code::ok;
}

bool World::start(uint8_t id) {
  Machine& m = machine(id);
  if (m.up()) return true;
  ++m.life;
  m.paused = false;
  m.inbox.clear();
  const bool damaged_before = m.disk != nullptr && marked_damaged(m);
  Code code = Code::ok;
  if (!inside(m, [&] { code = open_replica(m); })) return false;
  if (code != Code::ok) {
    m.refused = code;
    tell("replica " + std::to_string(id) + " cannot start: " + std::string(caisson::name(code)));
    fabric_->process_died(m.id);
    end_process(m);
    if (m.disk != nullptr && m.disk->failed()) return false;  // the next start may succeed
    if (!m.wrecked) {
      breach("I6", "replica " + std::to_string(id) +
                       " cannot start: " + std::string(caisson::name(m.refused)));
    }
    m.wrecked = true;
    return false;
  }
  if (m.disk != nullptr) explain_damage(m, damaged_before);
  if (m.birth == 0) m.birth = log::decode_superblock(*m.region->read_superblock())->region_id;
  if (watched()) tell("replica " + std::to_string(id) + " starts");
  restart_reader(m);
  notice(id, true);
  after(random_.below(options_.turn_ns), [this, id, life = m.life] { turn(id, life); });
  return true;
}

// This ends the ordered connections to a peer that falls silent, as early as a poller may.
uint32_t World::poll(Machine& m) {
  const uint32_t work = fabric_->frames() != nullptr ? fabric_->frames()->serve(m.id) : 0;
  if (m.detector->poll(local_now(m)) != 0 && streams() != nullptr) {
    m.called = true;
    for (const auto& peer : machines_) {
      const bool silent = m.detector->evidence(peer->id) == control::Evidence::silence;
      if (silent && !m.suspects.has(peer->id) && m.heartbeats->read(peer->id).connected)
        streams()->hang_up(m.id, peer->id);
      m.suspects = m.detector->suspected(peer->id) ? m.suspects | just(peer->id)
                                                   : m.suspects - just(peer->id);
    }
  }
  // With sockets, a calm replica gets a turn only for a reason. The engine's patrol is left out, so
  // that a forgotten deadline shows. A delayed step of memory stands for a flush, whose end wakes.
  const bool flushes = m.disk != nullptr ? m.disk->flushes() : m.region->step_under_way();
  if (streams() != nullptr && !m.called && !flushes && m.replica->calm() &&
      m.replica->pause_ns(local_now(m)) != 0) {
    m.replica->scrub(1, local_now(m));
    return work;
  }
  const uint32_t own = m.replica->poll(local_now(m));
  m.called = own != 0;
  return work + own;
}

void World::turn(uint8_t id, uint64_t life) {
  Machine& m = machine(id);
  if (!m.up() || m.life != life || m.paused) return;
  if (m.waits && still_waits(m))
    return after(options_.idle_turn_ns, [this, id, life] { turn(id, life); });
  uint32_t work = 0;
  ++counters_.turns;
  m.clock_seen_ns = std::max(m.clock_seen_ns, local_now(m));
  if (!inside(m, [&] { work = poll(m); })) return;
  if (now_ns_ - m.marked_ns >= kMarkEveryNs) {
    m.marked_ns = now_ns_;
    m.mark = m.replica->status().persistent;
  }
  observe(m);
  const uint64_t pace_ns = (work != 0 ? options_.turn_ns : options_.idle_turn_ns) * m.slowness;
  after(pace_ns / 2 + random_.below(pace_ns), [this, id, life] { turn(id, life); });
}

uint64_t World::local_now(const Machine& m) const {
  const auto real = static_cast<int64_t>(now_ns_);
  const int64_t local = real + real / 1'000'000 * m.clock_drift_ppm + m.clock_offset_ns;
  return local < 1 ? 1 : static_cast<uint64_t>(local);
}

bool World::inside(Machine& m, const std::function<void()>& f) {
  const ReplicaId before = inside_;
  inside_ = m.id;
  try {
    f();
    inside_ = before;
    return true;
  } catch (const Died& died) {
    inside_ = before;
    ++counters_.died_inside;
    if (died.how == Death::power_all) {
      power_cut_all();
    } else {
      drop(m, died.how);
    }
    return false;
  }
}

void World::pass(ReplicaId id, std::string_view call) {
  if (inside_ != id) return;
  if (watcher_) watcher_(machine(id.value), call);
  Machine::Plan& plan = machine(id.value).plan;
  if (plan.countdown == 0 || (!plan.call.empty() && plan.call != call)) return;
  if (--plan.countdown == 0) throw Died{plan.how};
}

void World::drop(Machine& m, Death how) {
  m.plan = {};
  m.inbox.clear();
  if (m.up()) ++counters_.processes_died;
  if (watched()) {
    tell("replica " + std::to_string(m.id.value) +
         (how == Death::process ? m.up() ? ": its process dies" : ": its start is cut short"
                                : ": its power is lost"));
  }
  if (how == Death::process) {
    fabric_->process_died(m.id);
  } else {
    ++counters_.powers_lost;
    ++m.power_cuts;
    fabric_->power_lost(m.id);
    m.region->power_cut(random_.next());
    if (m.disk != nullptr) m.disk->power_cut();
    record({.what = What::loss, .replica = m.id.value});
  }
  if (m.up()) notice(m.id.value, false);
  end_process(m);
  trace_ = trace_ * 31 + m.id.value + now_ns_;
}

void World::kill(uint8_t id, Death how) {
  if (how == Death::power_all) return power_cut_all();
  drop(machine(id), how);
}

void World::kill_at(uint8_t id, std::string call, uint64_t count, Death how) {
  machine(id).plan = {std::move(call), count, how};
}

void World::power_cut_all() {
  for (const auto& m : machines_) drop(*m, Death::power);
}

void World::wreck(uint8_t id) {
  machine(id).wrecked = true;
  record({.what = What::damage, .replica = id});
}

void World::destroy(uint8_t id) { lose_memory(id, {}); }
void World::found_again(uint8_t id) { lose_memory(id, founders()); }

void World::lose_memory(uint8_t id, ReplicaSet voters) {
  Machine& m = machine(id);
  ++counters_.memories_lost;
  if (watched()) tell("replica " + std::to_string(id) + ": its memory is gone for good");
  drop(m, Death::power);
  make_region(m, voters);
  fabric_->replace_region(m.id, *m.region);
  m.applied = m.applied_state = 0;
  m.wrecked = false;
  record({.what = What::reborn, .replica = id});
  start(id);
}

OldMemory World::copy_memory(uint8_t id) {
  const Machine& m = machine(id);
  return {{m.region->media().begin(), m.region->media().end()}, m.mark, m.applied, m.applied_state};
}

void World::put_back(uint8_t id, const OldMemory& old, bool whole_machine) {
  Machine& m = machine(id);
  tell("replica " + std::to_string(id) + ": its memory goes back in time");
  drop(m, Death::power);
  m.region->load(old.media);
  if (whole_machine) m.mark = old.mark;
  m.applied = old.applied;
  m.applied_state = old.applied_state;
  m.trimmed = 0;
}

Code World::change(const MemberChange& change) {
  const uint8_t id = leader();
  if (id == 0) return Code::not_leader;
  // The scenarios shrink logs on purpose, so they always ask for that.
  MemberChange asked = change;
  asked.fewer_voters = !(change.remove - change.add).empty();
  Code code = Code::closed;
  inside(machine(id), [&] { code = machine(id).replica->change_members(asked); });
  return code;
}

Code World::hand_over(uint8_t to) {
  const uint8_t id = leader();
  if (id == 0) return Code::not_leader;
  Machine& m = machine(id);
  Code code = Code::closed;
  inside(m, [&] { code = m.replica->hand_over(ReplicaId{to}, local_now(m)); });
  return code;
}

void World::take_over(uint8_t id, Position last, uint64_t lost) {
  record({.what = What::takeover, .replica = id, .position = last.value, .count = lost});
  std::erase_if(states_, [&](const auto& state) { return state.first > last.value; });
  shown_max_ = std::min(shown_max_, last.value);
}

bool World::dismiss_the_lost() {
  const log::Membership now = view();
  ReplicaSet lost;
  for_each(now.members(), [&](ReplicaId id) {
    if (!admitted(machine(id.value), now)) lost.add(id);
  });
  if (lost.empty()) return false;
  (void)change({.remove = lost});
  return true;
}

void World::wipe_the_damaged() {
  const uint8_t leads = leader();
  if (leads == 0) return;
  const Position trimmed = machine(leads).replica->log().trimmed();
  for (const uint8_t id : ids()) {
    const Machine& m = machine(id);
    if (!m.up() && m.wrecked) destroy(id);  // it cannot even start
    if (!m.up() || m.replica->status().role != replication::Role::damaged) continue;
    if (m.replica->log().committed() < trimmed) destroy(id);
  }
}

LogIdentity World::identity() const { return identity_of(options_.seed); }

log::Membership World::view() const {
  const uint8_t id = leader();
  return id == 0 ? log::Membership{} : machines_[id - 1u]->replica->status().membership;
}

bool World::admitted(const Machine& m, const log::Membership& view) const {
  return view.members().has(m.id) &&
         log::speaks_for(view.births[m.id.value], m.founder ? 0 : m.birth, m.birth);
}

void World::resume(uint8_t id) {
  Machine& m = machine(id);
  if (!m.paused) return;
  m.paused = false;
  if (!m.up()) return;
  after(0, [this, id, life = m.life] { turn(id, life); });
  for (auto& arrived : std::exchange(m.inbox, {}))
    after(random_.below(5 * kUs), std::move(arrived));
}

// ---- Control messages ----

void World::notice(uint8_t of, bool up) {
  if (!options_.link_notices) return;
  for (const uint8_t other : ids()) {
    if (other == of || !machine(other).up()) continue;
    after(random_.below(100 * kUs), [this, other, of, life = machine(other).life] {
      Machine& m = machine(other);
      if (m.up() && m.life == life) m.detector->on_link(ReplicaId{of}, machine(of).up());
    });
  }
  if (!up) return;
  for (const uint8_t other : ids()) {
    if (other != of && !machine(other).up()) machine(of).detector->on_link(ReplicaId{other}, false);
  }
}

// Through the codec, as on a real link.
void World::send(ReplicaId from, ReplicaId to, const control::Message& message) {
  if (listener_) listener_(from, message);
  const auto* const answer = std::get_if<control::SealReply>(&message);
  if (answer != nullptr) founding_.answered(machine(from.value), *answer);
  if (to.value > machines_.size()) return;  // there is no link to whom nobody knows
  ++counters_.messages;
  if (random_.permille(options_.message_loss_permille)) {
    ++counters_.messages_lost;
    return;
  }
  control::Envelope envelope{identity_of(options_.seed), from, to, message};
  if (machine(from.value).old_release) envelope.message = as_of_old(message);
  if (machine(from.value).older_level) envelope.message = without_formats(envelope.message);
  const std::string bytes = control::encode(envelope);
  const int copies = random_.permille(options_.message_twice_permille) ? 2 : 1;
  counters_.messages_twice += copies == 2;
  for (int i = 0; i < copies; ++i) {
    const bool late = random_.permille(options_.message_late_permille);
    counters_.messages_late += late;
    const uint64_t span_ns = late ? options_.message_late_ns_max : options_.message_ns_max;
    after(random_.below(span_ns + 1), [this, from, to, bytes] { deliver(from, to, bytes); });
  }
}

void World::deliver(ReplicaId from, ReplicaId to, const std::string& bytes) {
  Machine& m = machine(to.value);
  if (const auto clog = clogged_.find({from.value, to.value}); clog != clogged_.end()) {
    ++counters_.messages_clogged;
    clog->second.push_back(bytes);
    return;
  }
  if (!m.up()) return;
  if (control_cut_[from.value][to.value]) {
    // The bytes in the socket's buffer are lost with the connection, or arrive late.
    if (random_.permille(500)) return;
    after(kMessageRetryNs, [this, from, to, bytes] { deliver(from, to, bytes); });
    return;
  }
  if (!m.turns()) {
    m.inbox.push_back([this, from, to, bytes] { deliver(from, to, bytes); });
    return;
  }
  auto envelope = control::decode(std::as_bytes(std::span(bytes)));
  if (!envelope) return breach("WIRE", "a message does not survive its own codec");
  if (m.older_level) envelope->message = without_formats(envelope->message);
  if (hearer_) hearer_(to, envelope->from, envelope->message);
  const bool lived = m.called = true;
  inside(m, [&] { m.replica->on_message(envelope->from, envelope->message, local_now(m)); });
  if (lived) observe(m);
}

// ---- Work
// -----------------------------------------------------------------------------------------

uint64_t World::new_tag(OnResolution done) {
  waiting_[++tags_] = std::move(done);
  return tags_;
}

Client& World::add_client(std::unique_ptr<Client> client) {
  clients_.push_back(std::move(client));
  return *clients_.back();
}

void World::trim() {
  const uint8_t id = leader();
  if (id == 0) return;
  Machine& m = machine(id);
  const uint64_t committed = m.replica->log().committed().value;
  uint64_t to = committed - std::min(committed, random_.below(100));
  ReplicaId holder;
  // Entry 1 counts as applied from the creation on, whatever the application says.
  if (to > std::max<uint64_t>(m.trimmed, 1)) {
    inside(m, [&] { (void)m.replica->trim(Position{to}, &holder); });
  }
}

void World::trim_now_and_then() {
  trim();
  after(kTrimEveryNs, [this] { trim_now_and_then(); });
}

}  // namespace caisson::simtest
