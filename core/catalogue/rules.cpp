// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/rules.hpp"

#include <algorithm>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "core/catalogue/catalogue_format.hpp"
#include "core/config/address.hpp"
#include "core/config/config.hpp"

namespace caisson::catalogue {

namespace {

constexpr size_t kClosedReceiptsMax = 64;

void set_listed(std::vector<std::string>& list, const std::string& who, bool listed) {
  std::erase(list, who);
  if (listed) list.insert(std::ranges::upper_bound(list, who), who);
}

// ---- Nodes ----

void name_records(Catalogue& catalogue, const Presences& now) {
  const ReplicaSet named = able_to_save(now) & catalogue.nodes_that_are(Part::voter);
  for (Node& node : catalogue.nodes) {
    if (named.has(node.id)) node.record_id = now.at(node.id).record_id;
  }
}

Result<void> put_node(Catalogue& catalogue, const Request& request, const Presences& now) {
  const Node& given = request.node;
  if (given.id == ReplicaId{}) return fail(Code::invalid, "0 is no replica id: use 1 to 63");
  if (!request.forced && catalogue.node(given.id) != nullptr)
    return fail(Code::exists,
                formatted("there is a replica {} already: repeat the command", given.id));
  if (now.contains(given.id)) {
    return fail(
        Code::busy,
        formatted(
            "replica {} runs: stop it for good, or add a new node and use caisson member replace",
            given.id));
  }
  auto node = std::ranges::lower_bound(catalogue.nodes, given.id, {}, &Node::id);
  if (node == catalogue.nodes.end() || node->id != given.id) {
    node = catalogue.nodes.insert(node, {.id = given.id, .part = Part::removed});
  } else {
    set_listed(node->former, config::address_text(node->host, node->port), true);
  }
  if (node->part == Part::removed) {
    node->part = Part::spare;
    node->site = given.site;
    node->round_trip_us = given.round_trip_us;
  }
  node->host = given.host;
  node->port = given.port;
  node->key = given.key;
  set_listed(node->former, config::address_text(node->host, node->port), false);
  return {};
}

Result<void> set_part(Catalogue& catalogue, ReplicaId id, Part part, const Presences& now) {
  const ReplicaSet able = able_to_save(now);
  std::ranges::find(catalogue.nodes, id, &Node::id)->part = part;
  const ReplicaSet voters = catalogue.nodes_that_are(Part::voter);
  if (voters.empty()) return fail(Code::invalid, "no voter would be left: add one first");
  if (!is_majority(able, voters)) {
    return fail(Code::no_quorum, formatted("too few voters of the catalogue would run with a sound "
                                           "disk: look after {} (caisson status)",
                                           text_of(voters - able)));
  }
  for (Log& log : catalogue.logs) {
    const bool joins = part == Part::voter || part == Part::standby;
    if (!joins) log.awaited.remove(id);
    // No command can admit the node to such a log now.
    if (joins && log.phase != LogPhase::ready && log.lives_on(id)) log.awaited.add(id);
    if (part == Part::removed && log.phase == LogPhase::removed && log.founders.has(id) &&
        (log.settings.quorum != Quorums::majority ||
         !is_majority(catalogue.all_nodes(), log.founders))) {
      return fail(Code::held, formatted("the removed log '{}' could not come back without replica "
                                        "{}: first restore it, or give it up (caisson log purge)",
                                        log.name, id));
    }
    if (part != Part::removed || !log.settings.nodes.has(id)) continue;
    log.settings.nodes.remove(id);
    if (log.settings.nodes.empty())
      return fail(
          Code::held,
          formatted("only replica {} has log '{}': add another member, or remove that log for good",
                    id, log.name));
  }
  return {};
}

// ---- Access ----

Result<void> set_right_in(const Catalogue& catalogue, Log& log, const Request& request) {
  using Right = Request::Right;
  const bool grants = request.kind == Request::Kind::grant;
  bool stays = false;
  for (const auto& [right, list] : {std::pair{Right::read, &log.rights.readers},
                                    {Right::append, &log.rights.appenders},
                                    {Right::operate, &log.rights.operators}}) {
    if (request.right != right && request.right != Right::all) continue;
    set_listed(*list, request.who, grants);
    stays = stays || names(*list, request.who);
  }
  if (grants || log.phase == LogPhase::removed ||
      !(stays || names(rights_in(catalogue, log).operators, request.who)))
    return {};
  return fail(Code::held,
              formatted("client {} would keep that right in log '{}', through a wider one or "
                        "through '*' (caisson access list). Withdraw that one, after granting the "
                        "other clients theirs, or refuse the certificate (caisson access refuse)",
                        request.who, log.name));
}

Result<void> set_right(Catalogue& catalogue, const Request& request) {
  const bool grants = request.kind == Request::Kind::grant;
  const bool all = request.right == Request::Right::all;
  const bool administers = request.right == Request::Right::administer;
  if (request.who != "*" && !config::client_name_allowed(request.who))
    return fail(Code::invalid,
                formatted("'{}' is no name of a client: use '*', or 1 to 64 of A-Z a-z 0-9 - _ . @",
                          plain_text(request.who, 80)));
  if ((grants && all) || (administers && (!request.log.empty() || request.who == "*")))
    return fail(Code::invalid,
                "name one right; that to administer is for a single client, and for no single log");
  if (!request.log.empty() && catalogue.log(request.log) == nullptr)
    return no_such_log(catalogue, request.log);
  const Catalogue before = catalogue;
  if (administers || (all && request.log.empty()))
    set_listed(catalogue.administrators, request.who, grants);
  for (Log& log : catalogue.logs) {
    if (administers || !(request.log.empty() || &log == catalogue.log(request.log))) continue;
    // No command shows the rights in a removed log, so it only loses rights.
    if (grants && log.phase == LogPhase::removed) continue;
    if (auto set = set_right_in(catalogue, log, request); !set) return set;
  }
  if (grants && request.who == "*" && request.right == Request::Right::operate &&
      request.log.empty())
    std::erase(catalogue.refused, kNewLogsClosed);
  if (grants || catalogue != before) return {};
  return fail(Code::not_found,
              formatted("client {} has no such right: see caisson access list", request.who));
}

Result<void> set_refused(Catalogue& catalogue, const Request& request) {
  const std::string& who = request.who;
  const bool refuses = request.kind == Request::Kind::refuse;
  const bool known =
      who.starts_with("client:") || who.starts_with("mirror:") || who.starts_with("key:");
  if (!known || !config::client_name_allowed(who.substr(who.find(':') + 1)))
    return fail(Code::invalid,
                formatted("'{}' names no client, mirror or key: check it", plain_text(who, 80)));
  if (!refuses && std::ranges::count(catalogue.refused, who) == 0)
    return fail(Code::not_found, formatted("{} is not refused: see caisson access list", who));
  set_listed(catalogue.refused, who, refuses);
  return {};
}

Result<void> carry_out(Catalogue& catalogue, const Request& request, const Presences& now,
                       Receipt& receipt) {
  using Kind = Request::Kind;
  const bool of_listed_node = request.kind == Kind::add_host || request.kind == Kind::set_part ||
                              (request.kind == Kind::put_node && request.forced);
  if (of_listed_node && catalogue.node(request.node.id) == nullptr) {
    return fail(Code::not_found, formatted("the cluster has no replica {}, only {}",
                                           request.node.id, text_of(catalogue.all_nodes())));
  }
  switch (request.kind) {
    case Kind::describe: return fail(Code::invalid, "this request changes nothing");
    case Kind::put_node: return put_node(catalogue, request, now);
    case Kind::set_part: return set_part(catalogue, request.node.id, request.node.part, now);
    case Kind::grant:
    case Kind::withdraw: return set_right(catalogue, request);
    case Kind::refuse:
    case Kind::accept: return set_refused(catalogue, request);
    default: return change_logs(catalogue, request, now, receipt);
  }
}

}  // namespace

Result<Catalogue> after_request(Catalogue catalogue, const Request& request, const Presences& now) {
  Receipt receipt{request.id, catalogue.version + 1};
  if (const auto done = carry_out(catalogue, request, now, receipt); !done)
    return tl::unexpected(done.error());
  name_records(catalogue, now);
  auto& receipts = catalogue.receipts;
  receipts.push_back(receipt);
  while (std::cmp_greater(std::ranges::count(receipts, false, &Receipt::open), kClosedReceiptsMax))
    receipts.erase(std::ranges::find(receipts, false, &Receipt::open));
  const bool frees = request.kind == Request::Kind::remove_log ||
                     request.kind == Request::Kind::purge_log ||
                     request.kind == Request::Kind::withdraw;
  if (frees || encode(catalogue).size() <= kCatalogueBytesMax) return catalogue;
  return fail(Code::too_large,
              "the catalogue is full: delete removed logs (caisson log purge), or withdraw rights");
}

Catalogue after_progress(Catalogue catalogue, const Presences& now) {
  advance_logs(catalogue, now);
  name_records(catalogue, now);
  return catalogue;
}

// The lost voters may have known more. A log that is not ready here may have entries there, so it
// only leaves the list, and is not deleted.
Catalogue after_recovery(Catalogue catalogue, ReplicaId survivor, uint64_t record_id,
                         uint64_t wall_s) {
  catalogue.version += kRecoveryJump;
  catalogue.next_id += kRecoveryJump;
  catalogue.stamp = record_id;
  catalogue.receipts.clear();
  for (Node& node : catalogue.nodes) {
    if (node.part == Part::voter) node.part = Part::given_up;
    if (node.id != survivor) continue;
    node.part = Part::voter;
    node.record_id = record_id;
  }
  std::erase_if(catalogue.logs, [](const Log& log) { return log.phase == LogPhase::creating; });
  for (Log& log : catalogue.logs) {
    log.awaited = {};
    if (log.phase == LogPhase::removed) log.removed_at_s = wall_s;
  }
  return catalogue;
}

}  // namespace caisson::catalogue
