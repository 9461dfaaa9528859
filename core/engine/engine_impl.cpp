// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/engine_impl.hpp"

#include <sys/random.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "core/control/batch_format.hpp"
#include "core/control/introduction_format.hpp"
#include "core/engine/engine_recovery.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/node_settings.hpp"
#include "core/engine/peer_regions.hpp"
#include "core/links/greeting.hpp"
#include "core/links/open_files.hpp"
#include "pmem/lost_memory.hpp"
#include "pmem/shell_word.hpp"

namespace caisson::engine {

namespace {

// At most this many control messages of one log wait for its poller. More are dropped, as on a
// lossy link, because every exchange is retried by time.
constexpr uint32_t kFramesWaitingMax = 4096;

// The part of a ring that is examined to find its NUMA node. The rest lies on the same node, unless
// the ring was created without regard to nodes.
constexpr uint64_t kNodeSampleBytes = 1 << 20;

// At least this many open files should be left for connections once a node has started.
constexpr uint64_t kFilesForClients = 64;
// New certificate files are in force within five seconds, because a look may come a second late.
constexpr auto kCertificatesPeriod = std::chrono::seconds(4);

// No log has this number. It stands for the heartbeats, which nodes share beside their logs.
constexpr uint64_t kLogOfNode = 0;

uint64_t random_seed() {
  uint64_t seed = 0;
  if (getrandom(&seed, sizeof seed, 0) != sizeof seed) seed = Clock::instance().now_ns();
  return seed;
}

LogIdentity identity_of(const EngineOptions& options, const LogOptions& log) {
  return {options.cluster, log.id};
}

// The remedy for a region that went back in time. It loses nothing.
std::string how_to_come_back(const EngineOptions& options, const LogOptions& log) {
  const std::string home =
      std::filesystem::path(region_path(options.directory, log.name)).parent_path().string();
  return ". The other replicas hold what it lacks. Keep it aside (mv " + shell_word(home) + " " +
         shell_word(home + ".older") +
         "), have the replica come back empty (caisson node --create --join), and admit it anew "
         "(caisson member replace; if it had no vote, caisson member add). To take every replica "
         "back in time on purpose, put the data of all of them back and remove their marks (here " +
         shell_word(mark_path(options.directory, log.name)) + ")";
}

// Adapts the time limits to the round trip. Their defaults are made for one of a millisecond.
void set_pace(replication::ReplicaOptions& replica, uint64_t round_trip_us) {
  for (uint64_t* const patience :
       {&replica.retry_ns, &replica.election_jitter_ns, &replica.stagger_ns,
        &replica.leaderless_patience_ns, &replica.quorum_patience_ns, &replica.lag_patience_ns,
        &replica.fault_after_ns, &replica.slow_after_ns}) {
    *patience = *patience * round_trip_us / 1'000;
  }
}

}  // namespace

// Sends the control messages of one log. Runs on its poller.
class EngineImpl::LinkOutbox final : public control::Outbox {
 public:
  LinkOutbox(MessageBatcher& batcher, const LogIdentity& identity, ReplicaId self)
      : batcher_(batcher), identity_(identity), self_(self) {}
  void send(ReplicaId to, const control::Message& message) override {
    batcher_.send(to, control::encode({identity_, self_, to, message}),
                  std::holds_alternative<control::Seal>(message));
  }

 private:
  MessageBatcher& batcher_;
  const LogIdentity identity_;
  const ReplicaId self_;
};

// ---- Opening ----

EngineImpl::EngineImpl(const EngineOptions& options) : options_(completed(options)) {}

Result<std::unique_ptr<EngineImpl>> EngineImpl::open(const EngineOptions& options) {
  if (const auto checked = check(options); !checked) return tl::unexpected(checked.error());
  std::unique_ptr<EngineImpl> engine(new EngineImpl(options));
  if (const auto started = engine->start(); !started) return tl::unexpected(started.error());
  return engine;
}

Result<void> EngineImpl::start() {
  if (const auto enough = expect_open_files(options_); !enough) return enough;
  auto lock = NodeLock::take(options_.directory);
  if (!lock) {
    if (lock.error().code != Code::not_found) return tl::unexpected(lock.error());
    return fail(
        Code::amnesia,
        "the data directory " + options_.directory +
            " is missing: correct node.directory. If its cluster is new, create the replica once, "
            "with caisson node --create. If it ran and is lost, it must not be created again "
            "(P17): " +
            pmem::kLostMemoryCure);
  }
  lock_ = std::move(*lock);
  auto housekeeper = Housekeeper::start(options_);
  if (!housekeeper) return tl::unexpected(housekeeper.error());
  housekeeper_ = std::move(*housekeeper);
  if (const auto made = make_pollers(); !made) return made;
  if (const auto opened = open_logs(); !opened) return opened;
  certificates_ = std::make_unique<CertificateKeeper>(
      links_options(options_).tls, [keeper = housekeeper_.get()](bool warning, const auto& text) {
        keeper->say(warning, text);
      });
  housekeeper_->set_chore([this, keeper = housekeeper_.get()] {
    fabric_->look_after();
    look_after_certificates();
    for (const auto& log : logs_) log->look_at_file();
    keep_marks(*keeper);
  });
  make_courier();
  if (const auto linked = start_links(); !linked) return linked;
  if (const auto started = courier_->start(); !started) return started;
  for (const auto& poller : pollers_) {
    if (const auto started = poller->start(); !started) return started;
  }
  if (const OpenFiles files = open_files(); files.left < kFilesForClients) {
    housekeeper_->say(true, "this process may have " + std::to_string(files.limit) +
                                " open files, but only " + std::to_string(files.left) +
                                " more can be opened, so clients may be refused; " +
                                kOpenFilesCure);
  }
  return {};
}

Result<void> EngineImpl::make_pollers() {
  auto topology = Topology::load();
  if (!topology) return tl::unexpected(topology.error());
  topology_ = std::move(*topology);
  const auto site = Fabric::site(options_, *topology_);
  if (!site) return tl::unexpected(site.error());
  adapter_site_ = *site;
  auto placement = topology_->place(options_, adapter_site_);
  if (!placement) return tl::unexpected(placement.error());
  placement_ = std::move(*placement);
  if (!placement_.warning.empty()) housekeeper_->say(true, placement_.warning);
  // The node's heartbeat waits for every poller, so a poller without a log would only delay it.
  placement_.seats.resize(std::clamp<size_t>(options_.logs.size(), 1, placement_.seats.size()));
  if (placement_.seats.size() > kPollersMax) {
    return fail(Code::invalid, std::to_string(placement_.seats.size()) +
                                   " pollers are named; at most " + std::to_string(kPollersMax) +
                                   " are possible");
  }
  auto fabric =
      Fabric::open({options_, lock_, adapter_site_, placement_,
                    [this] {
                      std::vector<std::string> names;
                      for (const auto& log : logs_) names.push_back(log->name());
                      return names;
                    },
                    [this](ReplicaId peer) {
                      const Links* const links = sender_.load(std::memory_order_acquire);
                      return links != nullptr && links->up(peer);
                    },
                    [keeper = housekeeper_.get()](const Error& error) { keeper->problem(error); }});
  if (!fabric) return tl::unexpected(fabric.error());
  fabric_ = std::move(*fabric);
  direct_messages_ = std::make_unique<DirectMessages>(fabric_->postbox());
  const auto count = static_cast<uint32_t>(placement_.seats.size());
  for (uint32_t i = 0; i < count; ++i) {
    PollerOptions poller;
    poller.index = i;
    poller.alone = count == 1;
    poller.runs_inline = options_.inline_poller;
    poller.core = placement_.seats[i].core;
    poller.idle = options_.idle;
    poller.spin_ns = options_.spin_us * 1000;
    poller.priority = options_.poller_priority;
    poller.detection = {options_.suspect_after_us * 1000, options_.link_hint_us * 1000};
    poller.self = options_.replica;
    poller.peers = others_of(options_);
    pollers_.push_back(std::make_unique<Poller>(
        poller, *fabric_,
        std::make_unique<BeatGate>(fabric_->heartbeats(), beats_arrived_, i, count)));
    pollers_.back()->report_suspicions_of(first_poller());
    housekeeper_->watch(pollers_.back()->events());
    pollers_.back()->outgoing().set_carrier(
        {[this](ReplicaId to, std::string frame) { carry(to, std::move(frame)); },
         [this](ReplicaId to) {
           const Links* const links = sender_.load(std::memory_order_acquire);
           return links != nullptr && links->version(to) >= kLinkVersionBatches;
         }});
  }
  introduce(fabric_->heartbeats(), kLogOfNode, *pollers_.front());
  pollers_.front()->serve(*direct_messages_,
                          fault_hooks().arrivals(static_cast<DirectMessageHandler&>(*this)));
  return {};
}

Result<LogParts> EngineImpl::open_parts(const LogOptions& log, Poller& poller) {
  auto backend = open_log_backend(options_, log, fabric_.get(), poller.options().index);
  if (!backend) return tl::unexpected(backend.error());
  LogParts parts;
  parts.region = std::move(backend->region);
  parts.endpoint = std::move(backend->endpoint);
  parts.upkeep = std::move(backend->upkeep);
  const LogIdentity identity = identity_of(options_, log);
  parts.outbox = fault_hooks().outbox(
      std::make_unique<LinkOutbox>(poller.outgoing(), identity, options_.replica));
  replication::ReplicaOptions replica;
  replica.identity = identity;
  replica.self = options_.replica;
  replica.peers = others_of(options_);
  replica.seed = random_seed();
  set_pace(replica, options_.round_trip_us);
  // After a borrowed turn, the next one may be a millisecond away.
  if (poller.thrifty()) replica.commit_idle_ns = 0;
  replica.auto_apply = log.auto_apply;
  replica.name_entries = log.name_entries;
  replica.entry_bytes_max = log.entry_bytes_max;
  replica.outstanding_max = log.outstanding_max;
  replica.catch_up_bytes_per_s = log.catch_up_bytes_per_s;
  replica.scrub_bytes_per_s = log.scrub_bytes_per_s;
  replica.demotes_slow = log.slow == SlowPolicy::demote;
  replica.demote_after_ns = log.slow_patience_ms * 1'000'000;
  replica.voters_min = voters_min_of(options_, log);
  replica.standby_bounds = log.standby_lag;
  replica.standby_refuses = log.standby_policy == StandbyPolicy::error;
  parts.mark = std::make_unique<MemoryMark>(mark_path(options_.directory, log.name), identity,
                                            backend->region_file, parts.region->persistence());
  replica.remembered = parts.mark->recall();
  auto opened =
      replication::Replica::open(replica, *parts.region, *parts.endpoint, poller.detector(),
                                 *parts.outbox, poller.look_at_clock());
  if (!opened) {
    const Code code = opened.error().code;
    std::string message =
        "log '" + log.name + "' in " + options_.directory + ": " +
        (code == Code::busy ? Fabric::stuck_reason(options_.fabric, code) : opened.error().message);
    // If the superblock can be read, the region has gone back in time.
    if (code == Code::amnesia && parts.region->read_superblock()) {
      message += how_to_come_back(options_, log);
    }
    return fail(code, message);
  }
  parts.replica = std::move(*opened);
  if (const auto bytes = parts.region->read_superblock(); bytes) {
    const auto superblock = log::decode_superblock(*bytes);
    if (superblock) parts.recovered = superblock->recovered;
  }
  const replication::ReplicaStatus status = parts.replica->status();
  const auto [peers, unseen] = peer_regions(options_, log);
  for (const UnseenRegion& peer : unseen) {
    if (peer.reason.code == Code::amnesia) continue;  // not created yet
    // The disk of one peer must not keep the others from serving.
    housekeeper_->say(true, "log " + log.name + ": this node cannot see whether replica " +
                                std::to_string(peer.id.value) +
                                " went on without it: " + peer.reason.message);
  }
  if (const auto alike = expect_quorum_as_created(options_, log, status.membership, peers);
      !alike) {
    return tl::unexpected(alike.error());
  }
  if (const auto first = expect_first_region(options_, log, status, peers); !first) {
    return tl::unexpected(first.error());
  }
  if (const auto current = expect_not_left_behind(options_, log, status, peers); !current) {
    return tl::unexpected(current.error());
  }
  return parts;
}

Result<void> EngineImpl::open_logs() {
  const std::function<void()> turn = [this] {
    if (poll() == 0) give_way();
  };
  forwarding_ = std::make_unique<ClientContext>(client_beside(options_),
                                                options_.inline_poller ? turn : nullptr);
  for (size_t i = 0; i < options_.logs.size(); ++i) {
    Poller& poller = *pollers_[i % pollers_.size()];
    auto parts = open_parts(options_.logs[i], poller);
    if (!parts) return tl::unexpected(parts.error());
    logs_.push_back(std::make_unique<LogImpl>(options_.logs[i], static_cast<uint32_t>(i),
                                              options_.replica, poller, std::move(*parts)));
    poller.add(*logs_.back());
    introduce(logs_.back()->endpoint(), options_.logs[i].id, poller);
    at_leader_.push_back(std::make_unique<RemoteLog>(*forwarding_, options_.logs[i].name));
    handles_.push_back(std::unique_ptr<Log>(new Log(logs_.back().get(), at_leader_.back().get())));
    const PollerSeat& seat = placement_.seats[i % pollers_.size()];
    const int core_node = seat.numa_node;
    const pmem::Region& region = logs_.back()->region();
    const int memory_node = topology_->node_of(
        region.ring_data(), std::min(region.geometry().ring_bytes, kNodeSampleBytes));
    memory_nodes_.push_back(memory_node);
    if (core_node < 0 || memory_node < 0 || core_node == memory_node) continue;
    const std::string where = "log " + options_.logs[i].name + ": its ring lies on NUMA node " +
                              std::to_string(memory_node) + ", its poller's core " +
                              std::to_string(seat.core) + " is on node " +
                              std::to_string(core_node);
    // If the operator has named the cores, this is an error in the configuration, so the node
    // refuses to start.
    if (!options_.poller_cores.empty() && !options_.cross_numa) {
      return fail(Code::invalid, where +
                                     ": name cores of the ring's node (poller.cores), or say "
                                     "poller.cross_numa = true");
    }
    housekeeper_->say(true, where + "; name cores of the ring's node (poller.cores)");
  }
  return {};
}

// Writes the marks of all logs. A lasting problem is reported once.
void EngineImpl::keep_marks(Housekeeper& keeper) {
  std::string wrong;
  for (const auto& log : logs_) {
    if (const auto kept = log->keep_mark(); !kept) wrong = kept.error().message;
  }
  if (wrong != std::exchange(said_of_marks_, wrong) && !wrong.empty()) {
    keeper.say(true, wrong);
  }
}

void EngineImpl::make_courier() {
  courier_ = std::make_unique<StateCourier>(
      options_, logs_,
      [this](ReplicaId to, std::string frame) {
        Links* const links = sender_.load(std::memory_order_acquire);
        if (links != nullptr) links->send(to, std::move(frame));
      },
      [this](const Error& error) { housekeeper_->problem(error); });
  for (const auto& log : logs_) {
    log->set_state_status(
        [courier = courier_.get(), index = log->index()] { return courier->status(index); });
  }
}

Result<void> EngineImpl::start_links() {
  LinksOptions options = links_options(options_);
  options.settings = NodeSettings(options_, logs_);
  auto links = Links::start(options, fault_hooks().arrivals(static_cast<LinksHandler&>(*this)));
  if (!links) return tl::unexpected(links.error());
  links_ = std::move(*links);
  sender_.store(links_.get(), std::memory_order_release);
  return {};
}

void EngineImpl::look_after_certificates() {
  Links* const links = sender_.load(std::memory_order_acquire);
  const auto now = std::chrono::steady_clock::now();
  if (links == nullptr || (!refresh_.exchange(false) && now < look_again_)) return;
  look_again_ = now + kCertificatesPeriod;
  certificates_->look(*links, std::chrono::system_clock::now());
}

void EngineImpl::refresh() {
  refresh_.store(true);
  const std::lock_guard lock(closing_);
  if (housekeeper_ != nullptr) housekeeper_->reopen_log();
}

// ---- Closing ----

EngineImpl::~EngineImpl() {
  close();
  courier_.reset();
  handles_.clear();
  logs_.clear();
}

void EngineImpl::close() {
  const std::lock_guard lock(closing_);
  if (closed_.exchange(true, std::memory_order_acq_rel)) return;
  if (forwarding_ != nullptr) forwarding_->close();
  server_.reset();
  if (courier_ != nullptr) courier_->stop();
  for (const auto& poller : pollers_) poller->stop();
  sender_.store(nullptr, std::memory_order_release);
  if (links_ != nullptr) links_->stop();
  housekeeper_.reset();
  if (fabric_ != nullptr) fabric_->close();
  bool closed = true;
  for (const auto& log : logs_) (void)log->keep_mark(true);
  for (const auto& log : logs_) closed = log->release() && closed;
  if (closed) {
    lock_.release();
  } else {
    lock_.abandon();
  }
}

// ---- What links bring ----

LogImpl* EngineImpl::addressee(ReplicaId from, const control::Envelope& envelope) const {
  if (envelope.from != from || envelope.to != options_.replica) return nullptr;
  const auto found = std::find_if(logs_.begin(), logs_.end(), [&](const auto& log) {
    return identity_of(options_, log->options()) == envelope.log;
  });
  return found != logs_.end() ? found->get() : nullptr;
}

// Sends a direct message, or else one by the links. Neither blocks.
void EngineImpl::carry(ReplicaId to, std::string frame) {
  if (direct_messages_->send(to, frame)) return;
  Links* const links = sender_.load(std::memory_order_acquire);
  if (links != nullptr) links->send(to, std::move(frame));
}

void EngineImpl::introduce(transport::Introducible& part, uint64_t log, Poller& poller) {
  auto exchange = std::make_unique<EndpointExchange>(
      part, LogIdentity{options_.cluster, log}, options_.replica, others_of(options_),
      [this](ReplicaId to, std::string frame) {
        Links* const links = sender_.load(std::memory_order_acquire);
        if (links != nullptr) links->send(to, std::move(frame));
      });
  introduced_.push_back({poller.introduce(std::move(exchange)), poller});
}

void EngineImpl::on_direct_message(ReplicaId from, const std::string& frame, Poller& here,
                                   uint64_t now_ns) {
  const auto bytes = std::as_bytes(std::span(frame));
  if (!control::is_batch_frame(bytes)) return take_direct_message(from, bytes, here, now_ns);
  const auto messages = control::decode_batch(bytes);
  if (!messages) return take_direct_message(from, {}, here, now_ns);
  for (const auto message : *messages) take_direct_message(from, message, here, now_ns);
}

void EngineImpl::take_direct_message(ReplicaId from, std::span<const std::byte> message,
                                     Poller& here, uint64_t now_ns) {
  const auto envelope = control::decode(message);
  LogImpl* const log = envelope ? addressee(from, *envelope) : nullptr;
  if (log == nullptr) {
    Event event;
    event.kind = Event::Kind::stray;
    event.replica = from;
    return here.events().put(event);
  }
  if (&log->poller() == &here) return log->on_message(from, envelope->message, now_ns);
  mail(*log, from, envelope->message);
}

void EngineImpl::mail(LogImpl& log, ReplicaId from, control::Message message) {
  if (log.messages_waiting.fetch_add(1, std::memory_order_relaxed) >= kFramesWaitingMax) {
    log.messages_waiting.fetch_sub(1, std::memory_order_relaxed);
    return;
  }
  log.poller().mailbox().post_function([&log, from, message = std::move(message)](uint64_t now_ns) {
    log.messages_waiting.fetch_sub(1, std::memory_order_relaxed);
    log.on_message(from, message, now_ns);
  });
}

void EngineImpl::on_frame(ReplicaId from, std::string frame) {
  if (control::is_state_frame(std::as_bytes(std::span(frame)))) {
    return courier_->on_frame(from, std::move(frame));
  }
  const auto bytes = std::as_bytes(std::span(frame));
  if (control::is_introduction_frame(bytes)) return take_introduction(from, frame);
  if (!control::is_batch_frame(bytes)) return take(from, bytes);
  const auto messages = control::decode_batch(bytes);
  if (!messages) return housekeeper_->problem(messages.error());
  for (const auto message : *messages) take(from, message);
}

void EngineImpl::take(ReplicaId from, std::span<const std::byte> message) {
  auto envelope = control::decode(message);
  if (!envelope) return housekeeper_->problem(envelope.error());
  LogImpl* const found = addressee(from, *envelope);
  if (found == nullptr) return housekeeper_->problem({Code::wrong_cluster, stray_message(from)});
  mail(*found, from, std::move(envelope->message));
}

void EngineImpl::take_introduction(ReplicaId from, const std::string& frame) {
  const auto said = control::decode_introduction(std::as_bytes(std::span(frame)));
  if (!said) return housekeeper_->problem(said.error());
  const auto found = std::find_if(introduced_.begin(), introduced_.end(), [&](const auto& each) {
    return each.exchange.identity() == said->log;
  });
  if (found == introduced_.end() || said->from != from || said->to != options_.replica) {
    return housekeeper_->problem({Code::wrong_cluster, stray_message(from)});
  }
  if (introductions_waiting_.fetch_add(1, std::memory_order_relaxed) >= kFramesWaitingMax) {
    introductions_waiting_.fetch_sub(1, std::memory_order_relaxed);
    return;
  }
  found->poller.mailbox().post_function(
      [this, from, &to = *found,
       bytes =
           std::vector<std::byte>(said->introduction.begin(), said->introduction.end())](uint64_t) {
        introductions_waiting_.fetch_sub(1, std::memory_order_relaxed);
        Event event;
        event.kind = Event::Kind::stranger;
        event.replica = from;
        if (!to.exchange.hear(from, bytes, event.code) || event.code == Code::ok) return;
        const auto log = std::find_if(logs_.begin(), logs_.end(), [&](const auto& each) {
          return each->options().id == to.exchange.identity().log;
        });
        event.log = log != logs_.end() ? (*log)->index() : UINT32_MAX;
        to.poller.events().put(event);
      });
}

void EngineImpl::on_link_key(ReplicaId peer, LinkHalf half, const LinkKey* key) {
  direct_messages_->set_key(peer, half, key);
}

void EngineImpl::on_link(ReplicaId peer, bool up) {
  for (const auto& poller : pollers_) poller->on_link(peer, up);
}

std::shared_ptr<ClientHandler> EngineImpl::on_client(const std::string& name,
                                                     std::shared_ptr<ClientChannel> channel) {
  const std::lock_guard lock(acceptor_mutex_);
  return acceptor_ == nullptr ? nullptr : acceptor_->on_client(name, std::move(channel));
}

void EngineImpl::set_client_acceptor(ClientAcceptor* acceptor) {
  const std::lock_guard lock(acceptor_mutex_);
  acceptor_ = acceptor;
}

// ---- The rest ----

LogImpl* EngineImpl::find_log(std::string_view name) const {
  const auto found = std::find_if(logs_.begin(), logs_.end(),
                                  [&](const auto& log) { return log->name() == name; });
  return found == logs_.end() ? nullptr : found->get();
}

Result<Log*> EngineImpl::open_log(std::string_view name) {
  if (closed()) return fail(Code::closed, "the engine is closed");
  const LogImpl* const log = find_log(name);
  if (log != nullptr) return handles_[log->index()].get();
  std::string known;
  for (const auto& each : logs_) known += (known.empty() ? "" : ", ") + each->name();
  return fail(Code::not_found,
              "there is no log '" + std::string(name) + "'; this engine has: " + known);
}

uint32_t EngineImpl::poll() {
  return options_.inline_poller && !closed() ? pollers_.front()->turn() : 0;
}

Code EngineImpl::wait_ready(uint64_t timeout_ns) {
  const uint64_t deadline_ns = Clock::instance().deadline_ns(timeout_ns);
  for (const auto& log : logs_) {
    const Code code = log->await_leader(deadline_ns);
    if (code != Code::ok) return code;
  }
  return Code::ok;
}

}  // namespace caisson::engine
