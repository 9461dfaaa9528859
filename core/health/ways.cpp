// SPDX-License-Identifier: BSD-3-Clause
#include "core/health/ways.hpp"

#include <functional>
#include <tuple>

#include "base/text.hpp"
#include "core/control/differences.hpp"

namespace caisson::health {

namespace {

// The pairs of nodes between which something fails, in one direction or in both.
class Pairs {
 public:
  template <class Broken>
  Pairs(const Evidence& evidence, ReplicaSet among, Broken&& broken) {
    for (const Report& report : evidence.reports) {
      for (const PeerReport& peer : report.peers) {
        if (!among.has(report.replica) || !among.has(peer.id) || !std::invoke(broken, peer))
          continue;
        others_[report.replica.value].add(peer.id);
        others_[peer.id.value].add(report.replica);
      }
    }
  }

  ReplicaSet of(ReplicaId id) const { return others_[id.value]; }
  void drop(ReplicaId id, ReplicaSet others = {UINT64_MAX}) {
    for_each(others, [&](ReplicaId other) { others_[other.value].remove(id); });
    others_[id.value] = others_[id.value] - others;
  }

  // Calls blame(node, its broken ways) until no pair is left.
  template <class Blame>
  void blame(ReplicaSet spared, Blame&& blame) {
    for (;;) {
      const auto rank = [&](ReplicaId id) {
        return std::tuple(of(id).count(), !spared.has(id), id);
      };
      ReplicaId worst{1};
      for (uint8_t id = 2; id <= kReplicaIdMax; ++id) {
        if (rank(ReplicaId{id}) > rank(worst)) worst = ReplicaId{id};
      }
      if (of(worst).empty()) return;
      blame(worst, of(worst));
      drop(worst);
    }
  }

 private:
  std::array<ReplicaSet, kReplicaIdMax + 1> others_{};
};

class WayJudge {
 public:
  WayJudge(const Evidence& evidence, ReplicaSet members, ReplicaSet leaders)
      : evidence_(evidence), left_(members), leaders_(leaders) {}

  Ways judge() && {
    find_twins();
    find_older_releases();
    find_differences();
    find_silent_nodes();
    find_networks(find_equal_addresses());
    find_unanswered();
    return std::move(ways_);
  }

 private:
  void add(const Cause& cause, ReplicaId id, const std::string& what, std::string cure = "") {
    ways_.troubles.push_back(
        {std::string(cause.name), id, "", formatted("replica {} {}", id, what), std::move(cure)});
  }

  // The first text that one of `witnesses` has about the node.
  std::string said_of(ReplicaId id, std::string PeerReport::*text,
                      ReplicaSet witnesses = {UINT64_MAX}) const {
    for (const Report& report : evidence_.reports) {
      const PeerReport* const peer = report.peer(id);
      if (peer != nullptr && witnesses.has(report.replica) && !(peer->*text).empty())
        return peer->*text;
    }
    return "";
  }

  void find_twins() {
    for_each(left_, [&](ReplicaId id) {
      const std::string twin = said_of(id, &PeerReport::twin);
      if (twin.empty()) return;
      add(kDuplicateIdentity, id, "runs twice, and the process at " + twin + " is refused",
          "stop that process for good, or give it an id and a certificate of its own");
    });
  }

  // The words are those of log::expect_to_read. A spare counts, because it could not be admitted.
  void find_older_releases() {
    ReplicaSet older;
    for (const Report& report : evidence_.reports) {
      for (const PeerReport& peer : report.peers) {
        if (peer.link_problem.contains(formatted("upgrade node {}.", peer.id))) older.add(peer.id);
      }
    }
    for_each(older, [&](ReplicaId id) {
      add(kSettingsDiffer, id,
          "is refused, because its release does not read the cluster's formats",
          "start it with the release that the other nodes run");
      ways_.no_entries.add(id);
      left_.remove(id);
    });
  }

  // A node that is no member yet counts here, too, because it could not be admitted.
  void find_differences() {
    Pairs pairs(evidence_, {UINT64_MAX},
                [](const PeerReport& peer) { return !peer.difference.empty(); });
    // Nodes that are no members never outvote a leader.
    ReplicaSet outsiders;
    for_each(leaders_ & left_,
             [&](ReplicaId id) { outsiders = outsiders | (pairs.of(id) - left_); });
    const auto refuse = [&](ReplicaId id, ReplicaSet others) {
      std::string difference = said_of(id, &PeerReport::difference, others);
      if (difference.empty())
        difference = said_of(others.lowest(), &PeerReport::difference, just(id));
      const auto names = [&](const char* key) { return difference.contains(key); };
      add(kSettingsDiffer, id, "is refused, because " + difference,
          outsiders.has(id) && names(".founders is ")
              ? "the log was founded without it: give its [[peer]] spare = true in every file, "
                "move its data away, and start it with --create --join"
              : control::difference_cure(names(".backup is ")));
      ways_.no_entries.add(id);
      left_.remove(id);
    };
    for_each(outsiders, [&](ReplicaId id) {
      refuse(id, pairs.of(id) & leaders_);
      pairs.drop(id);
    });
    pairs.blame(leaders_, refuse);
  }

  void find_silent_nodes() {
    for_each(left_, [&](ReplicaId id) {
      const auto any = [&](auto&& holds) {
        return std::ranges::any_of(evidence_.reports, [&](const Report& report) {
          const PeerReport* const peer = report.peer(id);
          return peer != nullptr && holds(*peer);
        });
      };
      // A busy node may notice late that heartbeats have stopped, so it needs a report to outvote
      // a node that has noticed.
      const bool gone = any([](const PeerReport& peer) { return peer.unheard && !peer.beats; });
      const bool lives =
          any([&](const PeerReport& peer) { return peer.beats && !(gone && peer.unheard); });
      if (evidence_.of(id) != nullptr || lives) return;
      const auto asked = evidence_.unanswered.find(id);
      const bool in_vain = asked != evidence_.unanswered.end();
      if (!in_vain && !any([](const PeerReport& peer) { return peer.unheard; })) return;
      const std::string why = in_vain ? asked->second : said_of(id, &PeerReport::link_problem);
      add(kSilent, id, "does not answer",
          why.empty() ? "check its process, its machine and its network" : why);
      ways_.silent.add(id);
      ways_.no_entries.add(id);
      left_.remove(id);
    });
  }

  // Returns the nodes that have the address of another one.
  ReplicaSet find_equal_addresses() {
    std::map<std::string, ReplicaSet> users;
    for (const Report& report : evidence_.reports) {
      if (!report.address.empty()) users[report.address].add(report.replica);
    }
    ReplicaSet all;
    for (const auto& each : users) {
      if (each.second.count() < 2) continue;
      all = all | each.second;
      for_each(each.second, [&](ReplicaId id) {
        add(kDuplicateAddress, id,
            formatted("has the same dpdk.address as {}, {}", replicas_text(each.second - just(id)),
                      each.first),
            "give each node an address of its own, and restart the one that changes");
      });
    }
    ways_.no_votes = ways_.no_votes | all;
    return all;
  }

  // `explained`: the nodes whose broken data paths have a trouble already.
  void find_networks(ReplicaSet explained) {
    for (const Report& report : evidence_.reports) {
      if (std::ranges::count(report.troubles, kAdapter.name, &Trouble::cause) != 0)
        explained.add(report.replica);
    }
    Pairs control(evidence_, left_, &PeerReport::unheard);
    Pairs data(evidence_, left_ - explained, &PeerReport::beats_lost);
    Pairs large(evidence_, left_ - explained, &PeerReport::loses_full_frames);
    Pairs both(evidence_, left_,
               [](const PeerReport& peer) { return peer.unheard && !peer.beats; });
    both.blame(leaders_, [&](ReplicaId id, ReplicaSet others) {
      add(kCutOff, id, "runs, but is cut off from " + replicas_text(others),
          "check the cables, routes and firewalls between them, in both directions");
      for (Pairs* const pairs : {&control, &data, &large}) pairs->drop(id, others);
      ways_.no_votes.add(id);
    });
    control.blame(leaders_, [&](ReplicaId id, ReplicaSet others) { add_control_link(id, others); });
    data.blame(leaders_, [&](ReplicaId id, ReplicaSet others) {
      add(kDataPath, id,
          "answers over its control link, but has no data path to " + replicas_text(others),
          "check its adapter and the fabric's network, in both directions, and that its pollers "
          "get a core");
      large.drop(id, others);
      ways_.no_votes.add(id);
    });
    large.blame(leaders_, [&](ReplicaId id, ReplicaSet others) { add_small_mtu(id, others); });
  }

  void add_control_link(ReplicaId id, ReplicaSet others) {
    ways_.no_votes.add(id);
    if (evidence_.reports.front().one_network) return add_small_mtu(id, others);
    const std::string why = said_of(id, &PeerReport::link_problem, others);
    add(kControlLink, id,
        formatted("has a data path, but no control link to {}{}", replicas_text(others),
                  why.empty() ? "" : " (" + why + ")"),
        "check the kernel's network between them, in both directions");
  }

  void add_small_mtu(ReplicaId id, ReplicaSet others) {
    add(kSmallMtu, id,
        "exchanges small packets with " + replicas_text(others) + ", but no large ones",
        std::string("check the MTU of each interface, switch and tunnel between them") +
            (evidence_.reports.front().one_network ? ", and whether the link is slow or overloaded"
                                                   : ""));
    ways_.no_entries.add(id);
  }

  // Their peers have not missed them, or not yet.
  void find_unanswered() {
    for (const auto& [id, why] : evidence_.unanswered) {
      if (!left_.has(id) || (ways_.no_entries | ways_.no_votes).has(id)) continue;
      add(kSilent, id, "does not answer", why);
      ways_.no_votes.add(id);
    }
  }

  const Evidence& evidence_;
  ReplicaSet left_;  // the members without a trouble that explains all others
  const ReplicaSet leaders_;
  Ways ways_;
};

}  // namespace

Ways judge_ways(const Evidence& evidence, ReplicaSet members, ReplicaSet leaders) {
  return WayJudge(evidence, members, leaders).judge();
}

std::string replicas_text(ReplicaSet set) {
  std::string text = set.count() == 1 ? "replica " : "replicas ";
  for_each(set, [&, left = set.count()](ReplicaId id) mutable {
    --left;
    text += formatted("{}{}", id, left > 1 ? ", " : left == 1 ? " and " : "");
  });
  return text;
}

}  // namespace caisson::health
