// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/clerk.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/catalogue/rules.hpp"

namespace caisson::catalogue {

namespace {

constexpr uint64_t kTellEveryMs = 1'000;
constexpr uint64_t kSilentAfterMs = 3'500;
// A peer that runs has a link and has answered within this time.
constexpr uint64_t kRollCallMs = 1'500;
constexpr uint64_t kTicketMs = 5'000;
constexpr uint64_t kBusyPauseMs = 50;
constexpr uint64_t kRivalPauseMs = 150;

bool reopens(const Request& request) {
  return request.kind == Request::Kind::resize_log ? request.forced : request.retention.reopen;
}

}  // namespace

void Clerk::request(const Request& request, const config::Holder& caller, uint64_t now_ms) {
  const auto known =
      std::ranges::find_if(tickets_, [&](const Ticket& it) { return it.request.id == request.id; });
  if (known != tickets_.end()) {
    known->asked_ms = now_ms;
    return;
  }
  tickets_.push_back({request, caller, now_ms, now_ms});
  if (catalogue().version != 0) return;
  presences_.clear();  // the files may have been corrected since
  tell_ms_ = 0;
}

std::map<uint64_t, Answer> Clerk::answers() const {
  std::map<uint64_t, Answer> all;
  for (const Ticket& ticket : tickets_) all[ticket.request.id] = ticket.answer;
  return all;
}

void Clerk::take(ReplicaId from, Message said, uint64_t now_ms) {
  if (said.kind != Message::Kind::presence) {
    if (said.version < catalogue().version) owed_.add(from);
    return agreement_.take(from, said);
  }
  if (said.value && said.version != 0) {
    agreement_.learn(std::move(*said.value));
    said.value.reset();
  }
  if (said.asks) owed_.add(from);
  heard_ms_[from] = now_ms;
  presences_[from] = std::move(said);
}

void Clerk::set_progress(const Progress& progress) { progress_ = progress; }

ReplicaSet Clerk::forked() const {
  ReplicaSet set;
  for (const auto& [id, said] : presences_) {
    if (said.version == catalogue().version && said.stamp != catalogue().stamp) set.add(id);
  }
  return set;
}

// ---- Peers ----

Message Clerk::presence() const {
  Message own = agreement_.message(Message::Kind::presence);
  if (!agreement_.saved()) own.record_id = 0;
  own.has_quorum = has_quorum_;
  own.progress = progress_;
  return own;
}

void Clerk::look_around() {
  std::erase_if(presences_, [&](const auto& each) {
    return !around_.linked.has(each.first) ||
           around_.now_ms >= heard_ms_[each.first] + kSilentAfterMs;
  });
  Message& own = presences_[self_] = presence();
  ReplicaSet votes;
  for (const auto& [id, said] : presences_) {
    if (agreement_.counts(id, said)) votes.add(id);
  }
  own.wall_s = around_.wall_s;
  own.has_quorum = is_majority(votes - forked(), own.voters);
  if (std::exchange(has_quorum_, own.has_quorum) != own.has_quorum) quorum_ms_ = around_.now_ms;
  if (!agreement_.record().accepted) accepts_ms_ = around_.now_ms;
}

void Clerk::tell(ReplicaSet to, bool with_catalogue) {
  ReplicaSet current;
  for (const auto& [id, said] : presences_) {
    if (said.version >= std::max<uint64_t>(catalogue().version, 1)) current.add(id);
  }
  to = to & around_.linked;
  if (!with_catalogue) current = to;
  Message said = presence();
  said.wall_s = around_.wall_s;
  host_.send(to & current, said);
  if ((to - current).empty()) return;
  said.value = catalogue().version != 0 ? catalogue() : host_.draft();
  // An answer asks nothing, or two nodes would never fall silent.
  host_.send((to - current) & owed_, said);
  said.asks = true;
  host_.send(to - current - owed_, said);
}

// ---- Proposals ----

Result<Catalogue> Clerk::first_catalogue(const Ticket& ticket) const {
  Catalogue first = host_.draft();
  for (const auto& [id, said] : presences_) {
    const std::string keys = said.value ? difference(first, *said.value) : "";
    if (keys.empty()) continue;
    return fail(
        Code::invalid,
        formatted("the files of replicas {} and {} differ in {}. The first change takes over their "
                  "values, so make them equal, and restart the node whose file you edit",
                  self_, id, keys));
  }
  // A caller without TLS keeps the right that the files have given it.
  if (!administers(first, ticket.caller) && may_change(first, ticket.caller))
    first.administrators.emplace_back(client_in(ticket.caller));
  std::ranges::sort(first.administrators);
  return first;
}

Result<Catalogue> Clerk::proposal_for(const Ticket& ticket) const {
  auto next =
      (catalogue().version != 0 ? catalogue() : first_catalogue(ticket))
          .and_then([&](const Catalogue& base) -> Result<Catalogue> {
            if (!administers(base, ticket.caller))
              return fail(Code::denied,
                          "the caller is no administrator any more: see caisson access list");
            return after_request(base, ticket.request, presences_);
          });
  if (!next) return next;
  if (config::is_banned(next->bans(), ticket.caller) || !administers(*next, ticket.caller)) {
    return fail(Code::denied,
                "this change would lock out its own caller: use the file of another administrator, "
                "or of another node");
  }
  if (next->node(self_) == nullptr)
    return fail(Code::no_quorum,
                formatted("replica {} cannot remove itself: start another node", self_));
  const Verdict own = host_.object_to(*next, reopens(ticket.request));
  if (own.code != Code::ok) return fail(own.code, own.message);
  return next;
}

void Clerk::propose(Catalogue next, bool reopening) {
  tell(around_.linked, true);  // a node votes only on the version after its own
  round_version_ = catalogue().version;
  agreement_.propose(std::move(next), reopening,
                     round_for_ != 0 ? running(presences_) : ReplicaSet{}, around_.now_ms);
}

// An accepted proposal is brought to its end, because it would else take effect with the next
// change.
bool Clerk::propose_step() {
  std::optional<Catalogue> next;
  // A node that cannot save carries out no version, and so may have no link to a new node.
  const auto first = std::ranges::find_if(presences_, [&](const auto& each) {
    const auto& [id, said] = each;
    return said.has_quorum && said.voters.has(id) && said.sender_can_save();
  });
  const bool all_heard = (catalogue().all_nodes() - running(presences_)).empty() ||
                         around_.now_ms >= quorum_ms_ + kRollCallMs || !tickets_.empty();
  if (around_.now_ms >= accepts_ms_ + kRollCallMs) {
    next = agreement_.record().accepted;
  } else if (catalogue().version != 0 && first != presences_.end() && first->first == self_ &&
             all_heard) {
    next = after_progress(catalogue(), presences_);
  }
  if (!next || *next == catalogue()) return false;
  round_for_ = 0;
  propose(std::move(*next), true);
  return true;
}

void Clerk::propose_request() {
  const bool all_heard = (around_.linked - running(presences_)).empty();
  for (Ticket& ticket : tickets_) {
    if (!ticket.waits() || catalogue().receipt(ticket.request.id) != nullptr) continue;
    if (!all_heard && around_.now_ms < ticket.arrived_ms + kRollCallMs) return;
    auto next = proposal_for(ticket);
    if (next) {
      round_for_ = ticket.request.id;
      return propose(std::move(*next), reopens(ticket.request));
    }
    if (!ticket.offered) ticket.answer.verdict = {next.error().code, next.error().message};
  }
}

void Clerk::end_round() {
  if (!round_for_) return;
  const auto ticket =
      std::ranges::find_if(tickets_, [&](const Ticket& it) { return it.request.id == round_for_; });
  const bool has_ticket = ticket != tickets_.end() && ticket->waits();
  if (!has_quorum_ || (round_for_ != 0 && !has_ticket)) agreement_.give_up();
  if (agreement_.proposes()) return;
  round_for_.reset();
  const Verdict objection = agreement_.take_objection();
  if (catalogue().version != round_version_) return tell(around_.linked, true);
  if (has_ticket) ticket->offered |= agreement_.has_offered();
  if (has_ticket && objection.code != Code::ok && !ticket->offered)
    ticket->answer.verdict = objection;
  quiet_until_ms_ = around_.now_ms + host_.random() % kRivalPauseMs;
}

// ---- Answers ----

void Clerk::follow(Ticket& ticket) {
  Answer& answer = ticket.answer;
  const Receipt* const receipt = catalogue().receipt(ticket.request.id);
  if (catalogue().version != round_version_) ticket.offered = false;
  if (ticket.waits() && receipt != nullptr && !receipt->open) {
    answer.verdict = receipt->failure;
    answer.changed = {catalogue().version, receipt->version == 1, {}};
    ticket.log = receipt->log;
  } else if (ticket.waits() && catalogue().version == 0 && !around_.differing.empty()) {
    answer.verdict = {Code::invalid, formatted("the file of {} differs from that of replica {}: "
                                               "make them equal first (caisson status)",
                                               text_of(around_.differing), self_)};
  } else if (ticket.waits() && !has_quorum_ &&
             around_.now_ms >= std::max(ticket.arrived_ms, quorum_ms_) + kRollCallMs) {
    const ReplicaSet unable =
        (running(presences_) - able_to_save(presences_)) & agreement_.voters();
    answer.verdict = {
        Code::no_quorum,
        formatted(
            "replica {} reaches no majority of the voters: {} (caisson status). {}", self_,
            unable.empty()
                ? "start them"
                : formatted("catalogue.record cannot be written at {}, so free or mend that disk",
                            text_of(unable)),
            ticket.offered || receipt != nullptr ? "The change may then still take effect"
                                                 : "This node has changed nothing")};
  }
  if (answer.verdict.code != Code::ok) return;
  answer.busy = false;
  answer.changed.unconfirmed = catalogue().all_nodes();
  for (const auto& [id, said] : presences_) {
    // Rights are in force as soon as a node knows them.
    const uint64_t reached = ticket.request.who.empty() ? said.progress.version : said.version;
    const bool fails = std::ranges::any_of(said.progress.logs, [&](const LogNews& news) {
      return ticket.request.who.empty() && news.log == ticket.log && news.problem.code != Code::ok;
    });
    if (reached >= answer.changed.version && !fails) answer.changed.unconfirmed.remove(id);
    answer.busy |= reached < answer.changed.version && said.sender_can_save() &&
                   catalogue().node(id) != nullptr;
  }
}

uint64_t Clerk::poll(const Surroundings& around) {
  if (!(around.linked - std::exchange(around_, around).linked).empty()) tell_ms_ = 0;
  const uint64_t now_ms = around.now_ms;
  std::erase_if(tickets_, [&](const Ticket& it) { return now_ms >= it.asked_ms + kTicketMs; });
  if (now_ms >= tell_ms_) agreement_.save();
  agreement_.poll(now_ms);
  look_around();
  end_round();
  for (Ticket& ticket : tickets_) follow(ticket);
  const uint64_t version = catalogue().version;
  const bool behind =
      std::ranges::any_of(presences_, [&](const auto& it) { return it.second.version > version; });
  if (has_quorum_ && !behind && !round_for_ && now_ms >= quiet_until_ms_ && !propose_step())
    propose_request();
  if (catalogue().version != version) return 0;  // a lone voter agrees at once

  const bool busy = round_for_ || now_ms < quiet_until_ms_ || agreement_.record().accepted ||
                    std::ranges::any_of(tickets_, &Ticket::waits);
  const bool has_news = std::exchange(told_, presence()) != presence();
  if (now_ms >= tell_ms_ && (version != 0 || busy)) {
    tell_ms_ = now_ms + kTellEveryMs;
    tell(around.linked, true);
  } else {
    tell(owed_, true);
    if (has_news && version != 0) tell(around.linked - owed_, false);
  }
  owed_ = {};
  return busy ? kBusyPauseMs : version != 0 ? tell_ms_ - now_ms : kRest;
}

}  // namespace caisson::catalogue
