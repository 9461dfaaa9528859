// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/catalogue/steward.hpp"

#include <malloc.h>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "base/own_thread.hpp"
#include "base/text.hpp"
#include "core/catalogue/catalogue_format.hpp"
#include "core/config/changed_keys.hpp"
#include "core/engine/catalogue/applier.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/catalogue/objections.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::engine {

namespace {

// More are dropped, because nodes and clients repeat them.
constexpr size_t kCatalogueFramesMax = 256;
constexpr size_t kCatalogueRequestsMax = 1024;
constexpr uint64_t kQuorumMissedAfterNs = 5'000'000'000;
constexpr uint64_t kAtRestAfterNs = 2'000'000'000;
constexpr uint64_t kApplyAgainNs = 3'000'000'000;
constexpr std::chrono::milliseconds kApplierLookMin{2}, kApplierLookMax{1'000};

catalogue::Clerk clerk_with(catalogue::Host& host, catalogue::Record record) {
  const bool saved = record.id != 0;
  if (!saved) record.id = random_word() | 1;
  return {host, std::move(record), saved};
}

void hide_access(catalogue::Catalogue& shown) {
  shown.administrators = shown.refused = {};
  for (catalogue::Log& log : shown.logs) log.rights = {};
}

// After a failure, the next version or the next start tries again.
void mark_if_catalogued(const std::string& directory, const catalogue::Catalogue& saved) {
  const std::string mark = catalogue_mark_path(directory);
  if (saved.version != 0 && !file_exists(mark)) (void)make_mark(mark);
}

// glibc keeps the memory of closed logs, in a heap for each thread. Trimming locks these heaps, so
// those of an application are left alone.
void return_free_memory(const LogTable& logs) {
  if (std::ranges::none_of(logs.all(), [](const SharedLog& each) { return each->lent.load(); }))
    ::malloc_trim(0);
}

}  // namespace

Steward::Steward(EngineImpl& engine, const EngineOptions& file, catalogue::Record record)
    : engine_(engine),
      clerk_(clerk_with(*this, std::move(record))),
      record_id_(clerk_.agreement().record().id),
      had_catalogue_(may_exist(catalogue_mark_path(file.directory))),
      file_(std::make_shared<EngineOptions>(file)) {
  catalogue::Catalogue known = clerk_.agreement().catalogue();
  mark_if_catalogued(file.directory, known);
  has_catalogue_.store(known.version != 0);
  if (known.version == 0) known = catalogue::draft_of(file);
  if (misses_catalogue()) hide_access(known);
  in_force_ = std::make_shared<catalogue::Catalogue>(std::move(known));
}

Steward::~Steward() {
  stop([] { std::this_thread::yield(); });
}

void Steward::start() {
  warn_of_overruled(*file());
  if (misses_catalogue()) {
    const std::string& directory = engine_.options().directory;
    engine_.say(true, formatted("{} is lost, so this node serves no client until a peer has sent "
                                "the catalogue: start one, or copy that file from a backup. To go "
                                "by the logs and rights of the node's file instead, delete {}",
                                record_path(directory), catalogue_mark_path(directory)));
  }
  const std::lock_guard lock(mutex_);
  started_ = true;
  had_quorum_ns_ = monotonic_ns();
  if (rung_ || in_force_->version != 0 || clerk_.agreement().record().accepted) ring();
}

void Steward::ring() try {
  rung_ = true;
  clerk_bell_.notify_one();
  while (started_ && !stop_.load() && threads_.size() < 2) {
    const bool first = threads_.empty();
    threads_.push_back(own_thread(first ? "caisson-clerk" : "caisson-apply", [this, first] {
      first ? run_clerk() : run_applier();
      --threads_running_;
    }));
    ++threads_running_;
  }
} catch (const std::system_error& error) {
  save_problem_ =
      formatted("it cannot start a thread ({}): raise the limit (ulimit -u)", error.what());
}

void Steward::stop(const std::function<void()>& meanwhile) {
  std::unique_lock lock(mutex_);
  stop_.store(true);
  auto ending = std::exchange(threads_, {});
  lock.unlock();
  clerk_bell_.notify_one();
  applier_bell_.notify_one();
  while (threads_running_.load() != 0) meanwhile();
  for (std::thread& thread : ending) thread.join();
}

// ---- Other threads ----

Steward::Shared Steward::catalogue() const {
  const std::lock_guard lock(mutex_);
  return in_force_;
}

std::shared_ptr<const EngineOptions> Steward::file() const {
  const std::lock_guard lock(mutex_);
  return file_;
}

LogRights Steward::rights(const LogOptions& log) const {
  const Shared now = catalogue();
  if (const catalogue::Log* const listed = now->log(log.id))
    return catalogue::rights_in(*now, *listed);
  return now->version == 0 ? catalogue::spelt_out(log.rights) : LogRights{};
}

bool Steward::is_ready(uint64_t log) const {
  if (!has_catalogue()) return true;
  const Shared now = catalogue();
  const catalogue::Log* const listed = now->log(log);
  return listed != nullptr && listed->phase == LogPhase::ready;
}

std::optional<monitoring::CatalogueStatus> Steward::status() const {
  const std::lock_guard lock(mutex_);
  if (in_force_->version == 0) return std::nullopt;
  monitoring::CatalogueStatus status{in_force_->version, progress_.version, has_quorum_, {}};
  if (!save_problem_.empty()) status.problems.push_back(save_problem_);
  if (!has_quorum_ && monotonic_ns() >= had_quorum_ns_ + kQuorumMissedAfterNs) {
    status.problems.push_back(formatted(
        "it reaches no majority of {}, which a change of the cluster needs: start them, or "
        "mend the network. Only if their files are lost, see caisson cluster recover",
        catalogue::text_of(in_force_->nodes_that_are(catalogue::Part::voter))));
  }
  if (in_force_->nodes_that_are(catalogue::Part::given_up).has(engine_.options().replica)) {
    status.problems.push_back(
        formatted("since a recovery it has no vote in the catalogue, nor in new logs: caisson "
                  "member add --replica {}",
                  engine_.options().replica));
  }
  if (!forked_.empty()) {
    status.problems.push_back(
        formatted("there is another catalogue of its version at {}: run caisson cluster recover at "
                  "a node that has the right one",
                  catalogue::text_of(forked_)));
  }
  for (const catalogue::LogNews& news : progress_.logs) {
    const catalogue::Log* const log = in_force_->log(news.log);
    if (news.problem.code != Code::ok)
      status.problems.push_back((log != nullptr ? "log " + log->name + ": " : "") +
                                news.problem.message);
  }
  return status;
}

catalogue::Answer Steward::ask(const catalogue::Request& request, const config::Holder& caller,
                               bool may_change) {
  catalogue::Answer answer;
  const bool describes = request.kind == catalogue::Request::Kind::describe;
  std::unique_lock lock(mutex_);
  const Shared now = in_force_;
  if (!may_change && (!describes || request.right == catalogue::Request::Right::administer)) {
    answer.verdict = {
        Code::denied,
        formatted("{} is no administrator: have one run caisson access "
                  "grant --right administer. If there is none, add --authority to that command",
                  caller.who)};
  } else if (describes) {
    answer.verdict = {has_quorum_ || now->version == 0 ? Code::ok : Code::no_quorum};
  } else if (request.id == 0) {
    answer.verdict = {Code::invalid, "a change needs a number"};
  } else {
    const auto known = answers_.find(request.id);
    if (known != answers_.end()) answer = known->second;
    if (known != answers_.end() || requests_.size() + answers_.size() < kCatalogueRequestsMax)
      requests_[request.id] = {request, caller};
    if (known == answers_.end()) ring();
  }
  lock.unlock();
  answer.from = engine_.options().replica;
  if (answer.verdict.code != Code::no_quorum && !(describes && answer.verdict.code == Code::ok))
    return answer;
  catalogue::Catalogue& shown = answer.catalogue.emplace(now->version != 0 ? *now : draft());
  shown.receipts.clear();
  if (!may_change) hide_access(shown);
  for (const PeerOptions& peer : engine_.peers()) {
    const auto node = std::ranges::find(shown.nodes, peer.id, &catalogue::Node::id);
    if (node != shown.nodes.end())
      std::tie(node->host, node->port) = std::tie(peer.host, peer.port);
  }
  return answer;
}

void Steward::on_frame(ReplicaId from, std::string frame) {
  const std::lock_guard lock(mutex_);
  if (frames_.size() < kCatalogueFramesMax) frames_.emplace_back(from, std::move(frame));
  ring();
}

void Steward::on_link() {
  const std::lock_guard lock(mutex_);
  if (!threads_.empty()) ring();
}

void Steward::warn_of_overruled(const EngineOptions& given) const {
  const Shared now = catalogue();
  if (now->version == 0) return;
  const catalogue::Catalogue own = catalogue::draft_of(given);
  const ReplicaSet unknown = own.all_nodes() - now->all_nodes();
  std::string keys = unknown.empty() ? "" : catalogue::text_of(unknown);
  for (const catalogue::Log& log : own.logs) {
    const catalogue::Log* const listed = now->log(log.name);
    const std::string its =
        listed != nullptr ? catalogue::difference(log, *listed) : formatted("log '{}'", log.name);
    keys += (keys.empty() || its.empty() ? "" : "; ") + its;
  }
  if (keys.empty()) return;
  engine_.say(true, formatted("the catalogue counts, and not the file, for: {}. Change these by "
                              "caisson log, member and access",
                              keys));
}

void Steward::reload(const EngineOptions& given) {
  EngineOptions taken = *file();
  taken.devices = given.devices;
  for (const PeerOptions& peer : given.peers) {
    const auto known = std::ranges::find(taken.peers, peer.id, &PeerOptions::id);
    if (known == taken.peers.end()) {
      taken.peers.push_back(peer);
    } else {
      std::tie(known->host, known->port) = std::tie(peer.host, peer.port);
    }
  }
  for (LogOptions& log : taken.logs) {
    const auto its = std::ranges::find(given.logs, log.name, &LogOptions::name);
    if (its != given.logs.end()) log.rights = its->rights;
  }
  const Shared now = catalogue();
  for (const std::string& key :
       config::changed_keys(options_under(taken, *now), options_under(given, *now)))
    engine_.say(true, formatted("the reload has not applied {}: that needs a restart", key));
  warn_of_overruled(given);
  {
    const std::lock_guard lock(mutex_);
    file_ = std::make_shared<EngineOptions>(taken);
  }
  applier_bell_.notify_one();
  if (now->version != 0) return;
  if (const auto set = engine_.set_peers(taken.peers); !set) engine_.report(set.error());
  if (!misses_catalogue()) put_in_force(catalogue::draft_of(taken));
}

// ---- The clerk ----

void Steward::send(ReplicaSet to, const catalogue::Message& message) {
  if (to.empty()) return;
  const std::string frame = catalogue::encode(message);
  links::Links& links = engine_.links();
  for_each(to, [&](ReplicaId id) {
    if (links.up(id)) links.send(id, frame);
  });
}

bool Steward::save(const catalogue::Record& record) {
  const auto written = write_record(engine_.options().directory, record);
  if (written) mark_if_catalogued(engine_.options().directory, record.catalogue);
  const std::lock_guard lock(mutex_);
  save_problem_ = written ? "" : written.error().message;
  return written.has_value();
}

uint64_t Steward::random() { return random_word(); }

// A region that has seen no leader may have been made anew, so its view does not count.
catalogue::Catalogue Steward::draft() {
  ReplicaSet voters, standbys;
  for (const SharedLog& each : engine_.logs().all()) {
    if (each->log.tail() <= each->log.parts().founded_at) continue;
    const log::Membership view = each->log.published().membership;
    voters = voters | view.voters | view.away;
    standbys = standbys | view.standbys;
  }
  using catalogue::Part;
  catalogue::Catalogue own = catalogue::draft_of(*file());
  for (catalogue::Node& node : own.nodes)
    node.part = voters.has(node.id)     ? Part::voter
                : standbys.has(node.id) ? Part::standby
                                        : Part::spare;
  return own;
}

catalogue::Verdict Steward::object_to(const catalogue::Catalogue& next, bool reopens) {
  const catalogue::Catalogue& known = clerk_.agreement().catalogue();
  const auto fine = expect_feasible(*file(), engine_.logs(),
                                    known.version != 0 ? known : *catalogue(), next, reopens);
  if (fine) return {};
  return {fine.error().code,
          formatted("replica {}: {}", engine_.options().replica, fine.error().message)};
}

void Steward::put_in_force(catalogue::Catalogue next) {
  const Shared shared = std::make_shared<catalogue::Catalogue>(std::move(next));
  std::unique_lock lock(mutex_);
  if (shared->version < in_force_->version) return;
  const bool first = std::exchange(in_force_, shared)->version == 0 && shared->version != 0;
  has_catalogue_.store(shared->version != 0);
  ++changes_;
  lock.unlock();
  engine_.tell_clients();
  if (shared->version == 0) return;
  engine_.links().set_bans(shared->bans());
  engine_.say(false, formatted("version {} of the catalogue is in force", shared->version));
  if (!first) return;
  warn_of_overruled(*file());
  // The files no longer have to agree.
  for (const links::Difference& each : engine_.links().differences())
    engine_.links().hang_up(each.peer);
}

uint64_t Steward::turn() {
  std::unique_lock lock(mutex_);
  rung_ = false;
  const auto frames = std::exchange(frames_, {});
  const auto requests = std::exchange(requests_, {});
  clerk_.set_progress(progress_);
  lock.unlock();
  catalogue::Clerk::Surroundings around{
      monotonic_ns() / 1'000'000, static_cast<uint64_t>(wall_clock_ns() / 1'000'000'000), {}};
  for (const auto& [from, frame] : frames) {
    auto said = catalogue::decode_message(frame);
    said ? clerk_.take(from, std::move(*said), around.now_ms) : engine_.report(said.error());
  }
  for (const auto& [id, asked] : requests) clerk_.request(asked.first, asked.second, around.now_ms);
  for (const PeerOptions& peer : engine_.peers()) {
    if (engine_.links().up(peer.id)) around.linked.add(peer.id);
  }
  for (const links::Difference& each : engine_.links().differences())
    around.differing.add(each.peer);
  // Also before poll(), which confirms the version to the others.
  const auto follow = [this] {
    if (clerk_.agreement().catalogue().version > catalogue()->version)
      put_in_force(clerk_.agreement().catalogue());
  };
  follow();
  const uint64_t pause_ms = clerk_.poll(around);
  follow();
  lock.lock();
  answers_ = clerk_.answers();
  forked_ = clerk_.forked();
  has_quorum_ = clerk_.has_quorum();
  if (has_quorum_) had_quorum_ns_ = monotonic_ns();
  const std::tuple before{saved_, unsaved_, running_};
  if (in_force_->version != 0) {
    if (clerk_.agreement().saved()) saved_ = in_force_;
    unsaved_ = in_force_ != saved_ ? in_force_ : nullptr;
  }
  running_ = clerk_.running_nodes();
  if (before != std::tie(saved_, unsaved_, running_)) applier_bell_.notify_one();
  return pause_ms;
}

void Steward::run_clerk() {
  while (!stop_.load()) {
    const std::chrono::milliseconds pause(std::min<uint64_t>(turn(), UINT32_MAX));
    std::unique_lock lock(mutex_);
    clerk_bell_.wait_for(lock, pause, [this] { return rung_ || stop_.load(); });
  }
}

// ---- The applier ----

void Steward::run_applier() {
  CatalogueApplier applier(engine_);
  std::tuple<Shared, std::shared_ptr<const EngineOptions>, Shared, ReplicaSet> seen;
  const auto given = [this] { return std::tie(saved_, file_, unsaved_, running_); };
  uint64_t applied_ns = 0;
  uint64_t trimmed_for_ns = 0;
  auto pause = kApplierLookMin;
  std::unique_lock lock(mutex_);
  applier_bell_.wait(lock, [this] { return saved_ || unsaved_ || stop_.load(); });
  while (!stop_.load()) {
    const auto before = std::exchange(seen, given());
    const auto& [now, own, unsaved, running] = seen;
    lock.unlock();
    if (unsaved) {
      const auto closed = applier.close_outdated(LogFiles(*own, *unsaved, record_id_), *unsaved);
      if (!closed) engine_.report(closed.error());
    } else if (now != std::get<0>(before) || own != std::get<1>(before) ||
               (applier.has_problems() && monotonic_ns() >= applied_ns + kApplyAgainNs)) {
      applier.apply(*own, *now, record_id_, stop_);
      applied_ns = monotonic_ns();
    }
    const catalogue::Progress progress = now ? applier.look(*now, running) : catalogue::Progress{};
    if (monotonic_ns() >= applied_ns + kAtRestAfterNs &&
        std::exchange(trimmed_for_ns, applied_ns) != applied_ns)
      return_free_memory(engine_.logs());
    pause = !applier.waits() ? kApplierLookMax
            : seen != before ? kApplierLookMin
                             : std::min(pause + pause / 8 + kApplierLookMin / 2, kApplierLookMax);
    lock.lock();
    if (!stop_.load() && std::exchange(progress_, progress) != progress) ring();
    applier_bell_.wait_for(lock, pause, [&] { return stop_.load() || seen != given(); });
  }
}

}  // namespace caisson::engine
