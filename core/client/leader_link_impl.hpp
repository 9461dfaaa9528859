// SPDX-License-Identifier: BSD-3-Clause
// The connections of a LeaderLink: the one in use, those of a search, and the spares for a
// failover. LeaderLink sends on them, and draws its conclusions from their state.
#pragma once

#include <asio/executor_work_guard.hpp>
#include <deque>

#include "core/client/leader_link.hpp"
#include "core/client/readiness.hpp"
#include "core/links/link_dialer.hpp"

namespace caisson::client {

class LeaderLink::Impl {
 public:
  // A node that is silent for so long is asked whether it leads. If it is silent for as long again,
  // the others are asked, too, and so is the node itself on a second connection. A paused leader
  // neither answers nor hangs up, and neither does a connection that a firewall has forgotten.
  // A leader that was slow gets longer, because a crowd that searches makes an overload worse.
  static constexpr uint64_t kSilenceNs = 250'000'000;
  static constexpr uint64_t kSilenceMaxNs = 2'000'000'000;
  // The second connection replaces the first after this silence. The time doubles until a request
  // gets through, because each replacement makes a large request begin anew.
  static constexpr uint64_t kReplaceNs = 3 * kSilenceNs;
  // A search takes this long before it accepts a follower, or the refusal of a node.
  static constexpr uint64_t kSearchNs = 300'000'000;
  // Then a handshake begins anew, and a silent leader is left although no other node leads.
  static constexpr uint64_t kUnansweredNs = 10'000'000'000;
  static constexpr uint64_t kRetryMinNs = 500'000;
  static constexpr uint64_t kOwnRequest = 1;  // the id of the link's own questions

  struct Node final : links::FrameStream::Owner {
    Node(Impl& of, size_t at) : link(of), place(at) {}
    void on_stream_bytes() override;
    void on_stream_frame(std::string frame) override { link.on_frame(*this, frame); }
    void on_stream_closed(const Error& why) override { link.lose(*this, why); }
    std::string who() const { return config::address_text(known.address.host, known.address.port); }

    Impl& link;
    const size_t place;  // in `nodes`
    ClientContext::KnownNode known;
    std::shared_ptr<links::Dial> dial;
    std::shared_ptr<links::FrameStream> stream;
    std::shared_ptr<links::FrameQueue> queue;
    std::optional<protocol::LogOpened> said;  // its last answer on this connection
    std::optional<Error> problem;
    uint64_t said_ns = 0;
    uint64_t heard_ns = 0;    // its last bytes
    uint64_t refuses_ns = 0;  // not 0: since when it refuses this client for reasons that last
    bool insists = false;   // it has done so for kSearchNs; a node that is starting may refuse once
    uint64_t asked_ns = 0;  // not 0: it has not answered the last question
    uint64_t due_ns = 0;    // of the next question of a search
    uint64_t pause_ns = kRetryMinNs;
    uint64_t patience_ns = kSilenceMaxNs;  // of a search with a silent connection
    uint64_t dial_ns = kUnansweredNs;      // the time limit of its next dial
    bool tried = false;                    // in this search
    bool turned_away = false;              // its last connection has ended before any answer
    bool unresolved = false;  // its host has no address, as in some networks while it is down
    bool no_clients = false;
    bool spare = false;           // its connection was dialled in advance, and is unused
    uint64_t spare_due_ns = 0;    // of the next such dial; 0: not drawn yet
    uint32_t spare_failures = 0;  // in a row
  };

  Impl(ClientContext& of, std::string name, KnownLeader& leader, ReplicaId replica)
      : context(of), log(std::move(name)), known(leader), only(replica), page(of.book(), log) {}
  ~Impl();
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  // A deposed leader may not know it yet. Its refusals would be wrong, and its reads stale.
  // Among mirrors, each one counts as the leader that hears of it.
  bool leads(const Node& node) const {
    if (node.said && context.of_mirrors() && !log.empty())
      return node.said->details.condition.leader != ReplicaId{};
    return node.said &&
           (takes_any() || (node.said->leader == node.known.id && node.said->term >= known.term()));
  }
  bool takes_any() const { return log.empty() || only != ReplicaId{}; }
  bool may_ask(const Node& node) const { return only == ReplicaId{} || node.known.id == only; }
  // The current connection is silent, and a second one has its place in `nodes`.
  bool doubted() const { return current != nullptr && nodes[current->place] != current; }
  bool served() const;
  static bool refuses_for_good(Code code);
  static void send(Node& node, uint64_t id, protocol::RequestBody body);
  static void hang_up(Node& node);
  void read_on();  // once the caller has taken all replies
  void run(uint64_t deadline_ns);
  void exchange(uint64_t wait_ns);
  void ask_connected(Node& node);
  void lose(Node& node, const Error& why);
  uint64_t next_run_ns() const;  // unless the current connection has bytes before that

  ClientContext& context;
  const std::string log;
  KnownLeader& known;
  const ReplicaId only;
  ConnectionBook::Page page;
  std::unique_ptr<Readiness> readiness;
  asio::io_context io{1};
  std::vector<std::shared_ptr<Node>> nodes;  // as in ClientContext::nodes()
  std::shared_ptr<Node> current;
  uint64_t connections = 0;
  uint64_t last_id = kOwnRequest;
  uint64_t search_ns = 0;  // when the search began; 0: there is none
  uint64_t unserved_ns = 0;
  std::deque<protocol::Reply> replies;
  size_t replies_bytes = 0;

 private:
  void tend(uint64_t now_ns);
  bool asks_standbys(uint64_t now_ns);
  void doubt();
  void end_doubt();
  bool in_failover() const { return connections != 0 && !takes_any(); }  // during a search
  Node* likely_leader() const;
  void begin_search(uint64_t now_ns);
  void search(uint64_t now_ns);
  void end_search();
  void list_nodes();
  void ask(const std::shared_ptr<Node>& node);
  void dial(const std::shared_ptr<Node>& node);
  void tend_spares(uint64_t now_ns);
  bool wants_spare(const Node& node) const;
  static void lose_spare(Node& node);
  void on_frame(Node& node, const std::string& frame);
  void on_opened(Node& node, protocol::LogOpened opened);
  bool replaces_current(const Node& node);
  void adopt(Node& node);
  void publish(bool again);
  void rest(Node& node, ReplicaId suggested);

  asio::executor_work_guard<asio::io_context::executor_type> work_{io.get_executor()};
  uint64_t due_ns_ = 0;  // of the next tend()
  uint64_t tended_ns_ = 0;
  uint64_t spares_due_ns_ = 0;  // of the next tend_spares()
  uint64_t standbys_due_ns_ = 0;
  ReplicaId used_;        // the node of the last connection
  ReplicaId named_;       // the leader in the last answer
  ReplicaSet suspected_;  // in that answer
  uint64_t silence_ns_ = kSilenceNs;
  uint64_t replace_ns_ = kReplaceNs;
};

}  // namespace caisson::client
