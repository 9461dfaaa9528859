// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/engine_impl.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/needed_parts.hpp"
#include "core/config/sites.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/catalogue/applier.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/fault_hooks.hpp"
#include "core/engine/feeds/replica_feeds.hpp"
#include "core/engine/files/log_backend.hpp"
#include "core/engine/files/memory_limit.hpp"
#include "core/engine/files/ownership.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/messages/router.hpp"
#include "core/engine/node_settings.hpp"
#include "core/engine/poller/beat_gate.hpp"
#include "core/engine/reports/health_keeper.hpp"
#include "core/engine/state/state_courier.hpp"
#include "core/links/open_files.hpp"
#include "pmem/lost_memory.hpp"

namespace caisson::engine {

namespace {

// At least this many open files should be left for connections once a node has started.
constexpr uint64_t kFilesForClients = 64;
// New certificate files are in force within five seconds, because a look may come a second late.
constexpr auto kCertificatesPeriod = std::chrono::seconds(4);

}  // namespace

// ---- Opening ----

EngineImpl::EngineImpl(const EngineOptions& options)
    : options_(completed(options)), peers_(options_.peers) {}

Result<std::unique_ptr<EngineImpl>> EngineImpl::open(const EngineOptions& options) {
  if (const auto checked = config::check(options); !checked) return tl::unexpected(checked.error());
  if (const auto parts = config::expect_parts_for(options); !parts)
    return tl::unexpected(parts.error());
  std::unique_ptr<EngineImpl> engine(new EngineImpl(options));
  const auto started = engine->start(options);
  if (started) return engine;
  Error error = started.error();
  if (const auto foreign = error.code == Code::denied ? find_foreign_files(options) : std::nullopt)
    error.message += formatted(". {}: {}", foreign->found, foreign->cure);
  return tl::unexpected(std::move(error));
}

// The directory is locked.
Result<void> EngineImpl::take_catalogue(const EngineOptions& file) {
  auto record = read_own_record(file);
  if (!record) return tl::unexpected(record.error());
  if (record->catalogue.version != 0) {
    options_.peers = peers_of(file, record->catalogue);
    options_.logs = CatalogueApplier::logs_at_start(file, *record);
    options_ = completed(std::move(options_));
    peers_ = options_.peers;
  }
  steward_ = std::make_unique<Steward>(*this, file, std::move(*record));
  return {};
}

Result<void> EngineImpl::start(const EngineOptions& file) {
  const auto fits = options_in_force(file).and_then([](const EngineOptions& in_force) {
    return links::expect_open_files(in_force).and_then(
        [&] { return expect_rings_to_fit(in_force); });
  });
  if (!fits) return tl::unexpected(fits.error());
  auto lock = NodeLock::take(options_.directory);
  if (!lock) {
    if (lock.error().code != Code::not_found) return tl::unexpected(lock.error());
    return fail(
        Code::amnesia,
        "the data directory " + options_.directory +
            " is missing: mount its disk, or correct node.directory. If its cluster is new, create "
            "the replica once, "
            "with caisson node --create. If it ran and is lost, it must not be created again "
            "(P17): " +
            pmem::kLostMemoryCure);
  }
  lock_ = std::move(*lock);
  if (auto taken = take_catalogue(file); !taken) return taken;
  auto housekeeper = Housekeeper::start(options_);
  if (!housekeeper) return tl::unexpected(housekeeper.error());
  housekeeper_ = std::move(*housekeeper);
  if (const std::string warning = warning_to_root(options_.directory); !warning.empty())
    housekeeper_->say(true, warning);
  if (const auto made = make_pollers(); !made) return made;
  courier_ = std::make_unique<StateCourier>(
      options_,
      [this](ReplicaId to, std::string frame) { router_->send_by_link(to, std::move(frame)); },
      [this](const Error& error) { housekeeper_->problem(error); });
  health_ = std::make_unique<HealthKeeper>([this] { return published_status(); }, *steward_,
                                           *housekeeper_);
  router_ = std::make_unique<Router>(options_, *fabric_, pollers_, logs_, *courier_, *health_,
                                     *steward_, *housekeeper_);
  const std::function<void()> turn = [this] {
    if (poll() == 0) threads::give_way();
  };
  forwarding_ = std::make_unique<client::ClientContext>(config::client_beside(options_),
                                                        options_.inline_poller ? turn : nullptr);
  for (const LogOptions& log : options_.logs) {
    if (const auto hosted = host(log); !hosted) return hosted;
  }
  certificates_ = std::make_unique<links::CertificateKeeper>(
      links::links_options(options_).tls,
      [keeper = housekeeper_.get()](bool warning, const auto& text) {
        keeper->say(warning, text);
      });
  housekeeper_->set_chore(
      [this, keeper = housekeeper_.get()] {
        fabric_->look_after();
        look_after_certificates();
        for (const auto& each : logs_.all()) {
          each->log.look_at_file();
          if (each->log.file_deleted()) each->log.wake_sleeper();
        }
        keep_marks(*keeper);
      },
      [this] { return paths_to_watch(); });
  if (const auto linked = start_links(); !linked) return linked;
  if (const auto started = courier_->start(); !started) return started;
  for (const auto& poller : pollers_) {
    if (const auto started = poller->start(); !started) return started;
  }
  health_->start(*links_);
  steward_->start();
  if (const links::OpenFiles files = links::open_files(); files.left < kFilesForClients) {
    housekeeper_->say(true, formatted("this process may have {} open files, but only {} more can "
                                      "be opened, so clients may be refused; {}",
                                      files.limit, files.left, links::kOpenFilesCure));
  }
  return {};
}

Result<void> EngineImpl::make_pollers() {
  auto topology = threads::Topology::load();
  if (!topology) return tl::unexpected(topology.error());
  topology_ = std::move(*topology);
  const auto site = Fabric::site(options_, *topology_);
  if (!site) return tl::unexpected(site.error());
  adapter_site_ = *site;
  auto placement = topology_->place(config::near_part_of(options_), adapter_site_);
  if (!placement) return tl::unexpected(placement.error());
  placement_ = std::move(*placement);
  fault_hooks().place(placement_);
  if (!placement_.warning.empty()) housekeeper_->say(true, placement_.warning);
  // The node's heartbeat waits for every poller, so a poller without a log would only delay it.
  placement_.seats.resize(std::clamp<size_t>(options_.logs.size(), 1, placement_.seats.size()));
  if (placement_.seats.size() > kPollersMax) {
    return fail(Code::invalid, formatted("{} pollers are named; at most {} are possible",
                                         placement_.seats.size(), kPollersMax));
  }
  auto fabric =
      Fabric::open({options_, lock_, adapter_site_, placement_, [this] { return logs_.names(); },
                    [this](ReplicaId peer) {
                      const links::Links* const links = router_->links();
                      return links != nullptr && links->up(peer);
                    },
                    [keeper = housekeeper_.get()](const Error& error) { keeper->problem(error); },
                    [this](ReplicaId peer, links::SocketEnds ends) {
                      if (links::Links* const links = router_->links())
                        links->dial_socket(peer, ends);
                    },
                    [this](uint32_t poller) { pollers_[poller]->hint(); }});
  if (!fabric) return tl::unexpected(fabric.error());
  fabric_ = std::move(*fabric);
  const auto count = static_cast<uint32_t>(placement_.seats.size());
  for (uint32_t i = 0; i < count; ++i) {
    PollerOptions poller;
    poller.index = i;
    poller.alone = count == 1;
    poller.runs_inline = options_.inline_poller;
    poller.core = placement_.seats[i].core;
    poller.keeps_turn = (poller.core >= 0 && !options_.poller_cores.empty()) ||
                        options_.persistence == PersistenceMode::disk;
    poller.idle = options_.idle;
    poller.spin_ns = options_.spin_us * 1000;
    poller.priority = options_.poller_priority;
    poller.detection = detection_of(options_);
    poller.self = options_.replica;
    poller.peers = others_of(options_);
    poller.far = config::far_peers_of(options_);
    pollers_.push_back(std::make_unique<Poller>(
        poller, *fabric_, crew_,
        std::make_unique<BeatGate>(fabric_->heartbeats(), beats_arrived_, i, count)));
    pollers_.back()->report_suspicions_of(first_poller());
    housekeeper_->watch(pollers_.back()->events());
  }
  first_poller().on_silence([this](ReplicaId peer) {
    if (links::Links* const links = router_->links()) links->hang_up(peer);
  });
  return {};
}

// Writes the marks of all logs. A lasting problem is reported once.
void EngineImpl::keep_marks(Housekeeper& keeper) {
  std::string wrong;
  const std::lock_guard lock(marks_mutex_);
  for (const auto& each : logs_.all()) {
    if (const auto kept = each->log.keep_mark(); !kept) wrong = kept.error().message;
  }
  if (wrong != std::exchange(said_of_marks_, wrong) && !wrong.empty()) {
    keeper.say(true, wrong);
  }
}

// The regions are named, too, because they may be links to files elsewhere.
std::vector<std::string> EngineImpl::paths_to_watch() const {
  std::vector<std::string> paths{options_.directory};
  for (const std::string& log : logs_.names())
    paths.push_back(region_path(options_.directory, log));
  for (const PeerOptions& peer : config::near_part_of(options_).peers) {
    if (peer.id != options_.replica && fabric_->traits().shared_memory)
      paths.push_back(peer.directory);
  }
  return paths;
}

Result<void> EngineImpl::start_links() {
  links::LinksOptions options = links::links_options(options_);
  options.settings = [this](ReplicaId peer) {
    return settings_of(with_present_peers(), logs_, peer, steward_->has_catalogue());
  };
  options.bans = steward_->catalogue()->bans();
  options.catalogue_version = [this] { return steward_->catalogue()->version; };
  options.formats = [this] { return log::Formats{.level = format_level()}; };
  // A founder that has joined instead shows that the cluster exists. An empty spare shows nothing.
  const Position at_birth{voters_of(options_).has(options_.replica) ? 1U : 0U};
  options.is_fresh = [this, at_birth] {
    return std::ranges::all_of(logs_.all(), [&](const SharedLog& each) {
      return each->log.parts().founded_at == at_birth && each->log.tail() == at_birth;
    });
  };
  feeds_ = std::make_unique<ReplicaFeeds>(options_, logs_, *health_, *steward_);
  feeds_->feeder().hear_pollers([this] { return pollers_silent(); });
  for (const auto& poller : pollers_)
    poller->waiting_room().on_end_of_silence([this] { feeds_->feeder().on_news(); });
  options.crew = &crew_;
  options.on_mirror = [this](std::unique_ptr<transport::OpenSocket> socket) {
    if (const auto taken = feeds_->feeder().take(std::move(socket)); !taken) report(taken.error());
  };
  auto links = links::Links::start(
      options, fault_hooks().arrivals(static_cast<links::LinksHandler&>(*router_)));
  if (!links) return tl::unexpected(links.error());
  links_ = std::move(*links);
  router_->send_by(links_.get());
  return {};
}

void EngineImpl::look_after_certificates() {
  links::Links* const links = router_->links();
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

EngineImpl::~EngineImpl() { close(); }

void EngineImpl::close() {
  if (steward_ != nullptr) {
    steward_->stop([this] {
      if (poll() == 0) std::this_thread::sleep_for(std::chrono::microseconds(200));
    });
  }
  const std::lock_guard lock(changing_);
  const std::lock_guard closing(closing_);
  if (closed_.exchange(true, std::memory_order_acq_rel)) return;
  if (forwarding_ != nullptr) forwarding_->close();
  server_.reset();
  if (feeds_ != nullptr) feeds_->feeder().stop();
  if (courier_ != nullptr) courier_->stop();
  for (const auto& each : logs_.all()) {
    if (const auto& archivist = each->log.parts().archivist) archivist->stop();
  }
  for (const auto& poller : pollers_) poller->stop();
  if (router_ != nullptr) router_->send_by(nullptr);
  if (links_ != nullptr) links_->stop();
  housekeeper_.reset();
  if (fabric_ != nullptr) fabric_->close();
  for (const auto& each : logs_.all()) (void)each->log.keep_mark(true);
  for (const auto& each : logs_.all()) peers_may_write_ |= !each->log.release();
  if (peers_may_write_) {
    lock_.abandon();
  } else {
    crew_.stop();  // else a flush may hang
    lock_.release();
  }
}

// ---- The rest ----

tl::unexpected<Error> EngineImpl::no_such_log(std::string_view name) const {
  return fail(Code::not_found,
              "there is no log '" + std::string(name) + "'; this engine has: " + logs_.listed());
}

Result<Log*> EngineImpl::open_log(std::string_view name) {
  if (closed()) return fail(Code::closed, "the engine is closed");
  const auto hosted = logs_.find(name);
  const auto known = steward_->catalogue();
  const catalogue::Log* const listed = known->version != 0 ? known->log(name) : nullptr;
  if (listed != nullptr && listed->lives_on(options_.replica) &&
      (hosted == nullptr || !steward_->is_ready(hosted->log.options().id)))
    return fail(
        Code::again,
        formatted(
            "log '{}' is being created or enlarged: try again, and see the status if that lasts",
            name));
  if (hosted == nullptr || !steward_->is_ready(hosted->log.options().id)) return no_such_log(name);
  hosted->lent.store(true);
  return hosted->handle.get();
}

void EngineImpl::set_client_acceptor(ClientAcceptor* acceptor) {
  router_->set_client_acceptor(acceptor);
}

void EngineImpl::tell_clients() {
  ++changes_for_clients_;
  router_->tell_acceptor();
  feeds_->feeder().wake();
}

void EngineImpl::report_health() { health_->report_now(); }

bool EngineImpl::pollers_silent() const {
  return std::ranges::all_of(pollers_,
                             [](const auto& poller) { return poller->waiting_room().silent(); });
}

uint32_t EngineImpl::poll() {
  return options_.inline_poller && !closed() ? pollers_.front()->turn() : 0;
}

Code EngineImpl::wait_ready(uint64_t timeout_ns) {
  const uint64_t deadline_ns = threads::FastClock::instance().deadline_ns(timeout_ns);
  for (const auto& each : logs_.all()) {
    const Code code = each->log.await_leader(deadline_ns);
    if (code != Code::ok) return code;
  }
  return Code::ok;
}

}  // namespace caisson::engine
