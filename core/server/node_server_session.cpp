// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/node_server_session.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/catalogue/catalogue_format.hpp"
#include "core/client/advice.hpp"
#include "core/client/status_json.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/logs/hosted_log.hpp"
#include "core/engine/reports/health_keeper.hpp"

namespace caisson::server {

namespace {

constexpr uint64_t kOpenStreamTimeoutUs = 10'000'000;

}  // namespace

ServerSession::ServerSession(engine::EngineImpl& engine, std::shared_ptr<Server> server,
                             std::shared_ptr<AppendService> appends, StatusWriter& status,
                             std::shared_ptr<NodeCaller> caller)
    : Session(std::move(server), caller),
      engine_(engine),
      appends_(std::move(appends)),
      status_(status),
      caller_(std::move(caller)) {}

bool ServerSession::take_at_once(protocol::Request& request, size_t held_bytes) {
  auto* const append = std::get_if<protocol::Append>(&request.body);
  if (append != nullptr) appends_->take(caller_, request.id, std::move(*append), held_bytes);
  return append != nullptr;
}

void ServerSession::on_closed(const Error& why) {
  appends_->forget(*caller_);
  Session::on_closed(why);
}

engine::ReadableLog* ServerSession::find_readable(uint64_t request, uint64_t log,
                                                  Right right) const {
  return caller_->find_log(request, log, right);
}

void ServerSession::handle_other(const protocol::Request& request) {
  std::visit(
      [&]<class Body>(const Body& body) {
        if constexpr (!std::is_same_v<Body, protocol::Append> &&
                      !std::is_same_v<Body, protocol::Read> &&
                      !std::is_same_v<Body, protocol::WaitFor>)
          handle(request.id, body);
      },
      request.body);
}

// The client connects again, and then learns the reason.
bool ServerSession::outdated() {
  const uint64_t now = engine_.changes_for_clients();
  return std::exchange(changes_seen_, now) != now && caller_->outdated();
}

bool ServerSession::check_others() {
  bool worked = check_watches();
  worked |= check_openings();
  worked |= check_statuses();
  worked |= std::erase_if(trims_, [&](const Trimming& trim) { return try_trim(trim); }) != 0;
  return check_tails() || worked;
}

Session::Others ServerSession::others() const {
  const size_t asked = openings_.size() + trims_.size() + tails_.size();
  return {asked + watches_.size() + statuses_.size(), asked != 0};
}

protocol::LogOpened ServerSession::describe(const engine::LogImpl& log) const {
  Leadership leadership = log.leadership();
  // A poller that is held up does not learn that it was deposed, and would hold its clients.
  if (const auto newest = engine_.health_keeper().standing(log.name());
      leadership.is_self && newest.term > leadership.term) {
    leadership = {newest.leader, newest.term, false};
  }
  protocol::LogDetails details{batch_bytes_max(log), log.marks(), log.members(),
                               log.standbys(),       {},          log.conditions().present()};
  for (const PeerOptions& peer : engine_.peers())
    details.nodes.push_back({peer.id, {}, peer.host, peer.port});
  return {log.options().id, log.entry_bytes_max(),   kOutstandingMax, leadership.leader,
          leadership.term,  log.state().committed(), log.dropped(),   std::move(details)};
}

bool ServerSession::check_watches() {
  bool worked = false;
  for (Watch& watch : watches_) {
    engine::LogCondition condition;
    if (!watch.log->conditions().read(watch.next, condition)) continue;
    protocol::LogOpened now = describe(*watch.log);
    now.details.condition = condition;
    caller_->reply(watch.request, std::move(now));
    worked = true;
  }
  return worked;
}

void ServerSession::handle(uint64_t id, const protocol::OpenLog& request) {
  const engine::LogImpl* const log = caller_->find_log(id, request.name);
  if (log == nullptr) return;
  if (!request.watch) return caller_->reply(id, describe(*log));
  if (!crowded(id)) watches_.push_back({id, log, log->conditions().latest()});
}

void ServerSession::handle(uint64_t id, const protocol::OpenStream& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::append);
  if (log == nullptr || crowded(id)) return;
  ask_stream(id, request, Position{0}, *log);
}

void ServerSession::handle(uint64_t id, const protocol::TakeApologies& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::append);
  if (log == nullptr || crowded(id)) return;
  protocol::OpenStream of;
  of.log = request.log;
  of.client = request.client;
  ask_stream(id, of, request.through, *log);
}

void ServerSession::ask_stream(uint64_t id, const protocol::OpenStream& request,
                               Position taken_through, engine::LogImpl& log) {
  auto outcome = std::make_shared<Opening::Outcome>();
  openings_.push_back({id, request, taken_through.value != 0, &log, outcome});
  engine::LogImpl::Opening opening;
  opening.stream = {request.client, request.resume, request.told_incarnation,
                    request.told_sequence};
  opening.taken_through = taken_through;
  opening.deadline_ns = deadline_after_us(kOpenStreamTimeoutUs);
  opening.done = [outcome](Code code, replication::OpenedStream opened) {
    outcome->code = code;
    outcome->opened = std::move(opened);
    outcome->done.store(true, std::memory_order_release);
  };
  log.open_stream(std::move(opening));
}

bool ServerSession::check_openings() {
  return std::erase_if(openings_, [&](const Opening& opening) {
           if (!opening.outcome->done.load(std::memory_order_acquire)) return false;
           const Code code = opening.outcome->code;
           replication::OpenedStream& opened = opening.outcome->opened;
           if (opening.taking && code == Code::ok) {
             caller_->reply(opening.request, protocol::Done{opening.asked.log, code});
           } else if (code == Code::ok) {
             caller_->reply(
                 opening.request,
                 protocol::StreamOpened{opening.asked.log, opening.asked.client, opened.incarnation,
                                        opened.last_sequence, std::move(opened.apologies)});
           } else {
             caller_->fail(opening.request, code,
                           "cannot open a stream on log '" + opening.log->name() +
                               "': " + client::why_not_opened(code),
                           caller_->hint_of(*opening.log));
           }
           return true;
         }) != 0;
}

void ServerSession::handle(uint64_t id, const protocol::Trim& request) {
  engine::LogImpl* const log =
      caller_->find_log(id, request.log, request.force ? Right::operate : Right::trim);
  if (log == nullptr || crowded(id)) return;
  trims_.push_back({id, log, request.through,
                    threads::FastClock::instance().deadline_ns(engine::LogImpl::kTrimPatienceNs),
                    request.force});
}

// True: the request has its answer.
bool ServerSession::try_trim(const Trimming& trim) {
  engine::LogImpl& log = *trim.log;
  TrimHolder holder;
  // On the wire, a trim through 0 is the question how far the log can be trimmed.
  const bool asks = trim.position == Position{};
  const Code code = asks ? log.ask_for_holds() : log.trim(trim.position, holder, 0, trim.forced);
  if (code == Code::again && threads::FastClock::instance().now_ns() < trim.deadline_ns)
    return false;
  if (code == Code::not_leader) {
    caller_->fail(trim.request, code, "only the leader trims", caller_->hint_of(log));
    return true;
  }
  caller_->reply(trim.request, protocol::Trimmed{log.options().id, code, holder.replica,
                                                 log.trimmed(), holder.reader, holder.expires_in_ns,
                                                 asks ? log.trimmable() : Position{}});
  return true;
}

void ServerSession::answer_done(uint64_t id, const engine::LogImpl& log, uint64_t log_id, Code code,
                                bool settled) {
  if (code == Code::not_leader) {
    return caller_->fail(id, code, "only the leader can do that", caller_->hint_of(log));
  }
  caller_->reply(id, protocol::Done{log_id, code, settled});
}

void ServerSession::handle(uint64_t id, const protocol::ChangeMembers& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::operate);
  if (log == nullptr) return;
  const MemberChange change{request.add,     request.learn,        request.remove,     request.view,
                            request.standby, request.fewer_voters, request.accept_loss};
  bool settled = false;
  const Code code = log->change_members(change, &settled);
  answer_done(id, *log, request.log, code, settled);
}

void ServerSession::handle(uint64_t id, const protocol::HandOver& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::operate);
  if (log == nullptr) return;
  answer_done(id, *log, request.log, log->hand_over(request.to));
}

void ServerSession::handle(uint64_t id, const protocol::OrphansOf& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::operate);
  if (log == nullptr) return;
  if (request.record == 0) {
    protocol::OrphanRecords records{request.log, {}};
    const Code code = log->orphan_records(records.all);
    if (code != Code::ok) return caller_->fail(id, code, "the log is closed");
    return caller_->reply(id, std::move(records));
  }
  replication::OrphanPageLimits limits;
  if (request.payloads) limits.payloads = OrphanPayloads::copied;
  replication::OrphanPage page;
  const Code code = log->orphan_page(request.record, request.from, limits, page);
  if (code != Code::ok) {
    return caller_->fail(
        id, code,
        formatted(
            "record {} of log '{}' is not here: it was resubmitted or discarded, or never was",
            request.record, log->name()));
  }
  caller_->reply(id, protocol::OrphanEntries{request.log, request.record, std::move(page.entries),
                                             page.next, page.last, page.damaged});
}

void ServerSession::handle(uint64_t id, const protocol::DiscardOrphans& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::operate);
  if (log == nullptr) return;
  answer_done(id, *log, request.log, log->discard_orphans(request.record));
}

void ServerSession::make_sure(uint64_t id, const protocol::Tail& request, engine::LogImpl& log) {
  if (crowded(id)) return;
  auto outcome = std::make_shared<TailWait::Outcome>();
  tails_.push_back({id, &log, outcome});
  const uint64_t timeout_ns =
      request.timeout_us > UINT64_MAX / 1000 ? engine::kNever : request.timeout_us * 1000;
  auto path = static_cast<ReadPath>(request.path);
  // The path `log` commits an entry, so a reader could fill the ring with it.
  if (path == ReadPath::log && !caller_->may(log, Right::append)) path = ReadPath::leader;
  log.read_point(path, timeout_ns, [outcome](const replication::ReadPoint& point) {
    outcome->point = point;
    outcome->done.store(true, std::memory_order_release);
  });
}

bool ServerSession::check_tails() {
  return std::erase_if(tails_, [&](const TailWait& tail) {
           if (!tail.outcome->done.load(std::memory_order_acquire)) return false;
           const replication::ReadPoint& point = tail.outcome->point;
           if (point.code == Code::ok) {
             caller_->reply(tail.request, protocol::TailIs{tail.log->options().id, point.position,
                                                           tail.log->leadership().term, true});
           } else {
             caller_->fail(tail.request, point.code, tail.log->why_unread(point.code),
                           point.code == Code::damaged
                               ? protocol::LeaderHint{{}, tail.log->withdrawn_in(), {}, 0}
                               : caller_->hint_of(*tail.log));
           }
           return true;
         }) != 0;
}

void ServerSession::handle(uint64_t id, const protocol::Tail& request) {
  engine::LogImpl* const log = caller_->find_log(id, request.log, Right::any);
  if (log == nullptr) return;
  if (request.path != 0) return make_sure(id, request, *log);
  caller_->reply(
      id, protocol::TailIs{request.log, log->state().committed(), log->leadership().term, false});
}

void ServerSession::handle(uint64_t id, const protocol::Status& request) {
  if (!caller_->may_use_a_log()) {
    return caller_->fail(
        id, Code::denied,
        "client " + caller_->name() + " may use no log: " +
            (engine_.steward().catalogue()->version != 0
                 ? "grant a right (caisson access grant)"
                 : "add it to readers, appenders or operators of a [[log]] on every node"));
  }
  if (!request.catalogue.empty()) {
    const auto asked = catalogue::decode_request(request.catalogue);
    if (!asked) return caller_->fail(id, asked.error().code, asked.error().message);
    const auto answer =
        engine_.steward().ask(*asked, caller_->holder(), caller_->may_change_the_cluster());
    return caller_->reply(id, protocol::StatusIs{catalogue::encode(answer)});
  }
  if (engine_.options().inline_poller)
    return caller_->reply(id, protocol::StatusIs{client::json_of(engine_.status())});
  if (!crowded(id)) statuses_.push_back({id, status_.ask()});
}

bool ServerSession::check_statuses() {
  return std::erase_if(statuses_, [&](const StatusWait& wait) {
           if (wait.text.wait_for(std::chrono::seconds(0)) != std::future_status::ready ||
               caller_->congested())
             return false;
           caller_->reply(wait.request, protocol::StatusIs{wait.text.get()});
           return true;
         }) != 0;
}

void ServerSession::handle(uint64_t id, const protocol::Cancel&) {
  std::erase_if(watches_, [&](const Watch& watch) { return watch.request == id; });
  std::erase_if(tails_, [&](const TailWait& tail) { return tail.request == id; });
}

}  // namespace caisson::server
