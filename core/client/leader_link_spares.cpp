// SPDX-License-Identifier: BSD-3-Clause
// A link that is in steady use connects to the other voters in advance. Otherwise all clients of a
// dead leader would shake hands at once, and each handshake costs both ends up to 4 ms.
#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/chance.hpp"
#include "base/clock.hpp"
#include "core/client/leader_link_impl.hpp"

namespace caisson::engine {

namespace {

// A program that ends soon makes no spare. The dials of a crowd are spread at random over a time in
// which a node gets through a thousand handshakes with half of a core.
constexpr uint64_t kSpareAfterNs = 1'000'000'000;
constexpr uint64_t kSpareSpreadNs = 8'000'000'000;
// Each failure doubles both times, up to this count. A spare that has lasted resets the count.
constexpr uint32_t kSpareDoublingsMax = 3;
constexpr uint64_t kSpareLastedNs = 60'000'000'000;
// A dial moves only during calls, and a node waits 5 s for its two steps. So a link that has paused
// for longer than this begins its wait anew.
constexpr uint64_t kSparePauseMaxNs = 2'000'000'000;
// The pauses between two looks at the spares: while one is being dialled, and otherwise.
constexpr uint64_t kSpareDialLookNs = 1'000'000;
constexpr uint64_t kSpareLookNs = 100'000'000;

// Something that one thread of the process has at a time. It is free again after a while, also if
// its holder is gone, as in the child of a fork.
class Turn {
 public:
  bool take(uint64_t now_ns, uint64_t longest_ns) {
    uint64_t free_ns = free_ns_.load();
    return now_ns >= free_ns && free_ns_.compare_exchange_strong(free_ns, now_ns + longest_ns);
  }
  void give_back() { free_ns_.store(0); }

 private:
  std::atomic<uint64_t> free_ns_{0};
};

// OpenSSL 3.0 takes locks of the whole process in each step of a handshake. On busy cores, threads
// that meet there wait for seconds. So the steps take turns, and new dials leave time for them.
constinit Turn g_handshake_step;
constinit Turn g_new_spare;
constexpr uint64_t kStepMaxNs = 1'000'000'000;
constexpr uint64_t kNewSpareEveryNs = 20'000'000;

// Spares leave the upper half of the descriptors to the application. A new descriptor has the
// lowest free number, and to count the open ones would take long.
bool has_descriptors_to_spare(int open_descriptor) {
  const int lowest = ::fcntl(open_descriptor, F_DUPFD_CLOEXEC, 0);
  if (lowest < 0) return false;
  ::close(lowest);
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
         static_cast<rlim_t>(lowest) < limit.rlim_cur / 2;
}

}  // namespace

bool LeaderLink::Impl::wants_spare(const Node& node) const {
  const ReplicaId id = node.known.id;
  if (id == ReplicaId{} || id == current->known.id || !known.voters().has(id)) return false;
  // A voter may have several addresses.
  return std::ranges::none_of(
      nodes, [&](const auto& each) { return each->spare && each->known.id == id; });
}

void LeaderLink::Impl::keep_spare(Node& node, uint32_t link_version) {
  node.asked_ns = 0;
  // A node of release 0.1 would refuse other clients for it.
  if (link_version < kLinkVersionSpares) lose_spare(node);
}

// The loss says nothing about the leader, so it leaves no trace for the verdicts of a search.
void LeaderLink::Impl::lose_spare(Node& node) {
  const bool lasted = node.stream && monotonic_ns() >= node.heard_ns + kSpareLastedNs;
  node.spare_failures = lasted ? 0 : std::min(node.spare_failures + 1, kSpareDoublingsMax);
  node.no_clients = false;
  hang_up(node);
}

// Precondition: the current node leads, and there is no search.
void LeaderLink::Impl::tend_spares(uint64_t now_ns) {
  // A handshake would hold up an inline poller.
  if (takes_any() || context.brief() || context.meanwhile()) {
    spares_due_ns_ = UINT64_MAX;
    return;
  }
  const bool paused =
      now_ns > std::exchange(spares_due_ns_, now_ns + kSpareLookNs) + kSparePauseMaxNs;
  std::shared_ptr<Node> due;
  for (const auto& node : nodes) {
    if (!wants_spare(*node)) continue;
    if (paused || node->spare_due_ns == 0) {
      node->spare_due_ns =
          now_ns + ((kSpareAfterNs + random_word() % kSpareSpreadNs) << node->spare_failures);
    }
    if (now_ns >= node->spare_due_ns) due = node;
  }
  const auto dials = [&] {
    return std::ranges::any_of(nodes, [](const auto& node) { return node->dial != nullptr; });
  };
  if (due == nullptr && !dials()) {
    io.poll();  // a spare may have ended
  } else if (g_handshake_step.take(now_ns, kStepMaxNs)) {
    if (due != nullptr && g_new_spare.take(now_ns, kNewSpareEveryNs)) {
      due->spare_due_ns = 0;
      due->spare = has_descriptors_to_spare(current->stream->socket().native_handle());
      if (due->spare) dial(due);
    }
    io.poll();
    g_handshake_step.give_back();
  }
  if (dials()) spares_due_ns_ = now_ns + kSpareDialLookNs;
}

}  // namespace caisson::engine
