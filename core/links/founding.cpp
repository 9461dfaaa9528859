// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/founding.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "core/links/links.hpp"

namespace caisson::links {
namespace {

constexpr std::chrono::milliseconds kFoundingLookEvery{50};
// Nodes that were added later are in no file of a founder. They dial it twice a second.
constexpr std::chrono::milliseconds kFounderListens{1500};

class FoundingListener final : public LinksHandler {
 public:
  struct Heard {
    ReplicaSet fresh;
    bool founded = false;
  };
  explicit FoundingListener(std::function<void(const Error&)> say) : say_(std::move(say)) {}

  Heard wait() {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, kFoundingLookEvery);
    return heard_;
  }

 private:
  void on_freshness(ReplicaId node, bool fresh) override {
    const std::lock_guard lock(mutex_);
    if (fresh) heard_.fresh.add(node);
    heard_.founded |= !fresh;
    changed_.notify_one();
  }
  void on_problem(const Error& problem) override {
    if (say_) say_(problem);
  }
  void on_frame(ReplicaId /*from*/, std::string /*frame*/) override {}
  void on_link(ReplicaId /*peer*/, bool /*up*/) override {}
  std::shared_ptr<ClientHandler> on_client(const std::string& /*name*/,
                                           std::shared_ptr<ClientChannel> /*channel*/) override {
    return nullptr;
  }

  const std::function<void(const Error&)> say_;
  std::mutex mutex_;
  std::condition_variable changed_;
  Heard heard_;  // guarded by mutex_
};

}  // namespace

Result<Beginning> ask_how_to_begin(const EngineOptions& options,
                                   const std::function<bool(ReplicaSet awaited)>& go_on,
                                   const std::function<void(const Error&)>& on_problem) {
  ReplicaSet others;
  for (const PeerOptions& peer : options.peers) {
    if (peer.id == options.replica && peer.spare) return Beginning::join;
    if (peer.id != options.replica && !peer.spare) others.add(peer.id);
  }
  LinksOptions asking = links_options(options);
  asking.is_fresh = [] { return true; };
  asking.on_mirror = [](std::unique_ptr<transport::OpenSocket>) {};  // the mirror dials again
  FoundingListener listener(on_problem);
  const auto links = Links::start(asking, listener);
  if (!links) return tl::unexpected(links.error());
  const auto begun = std::chrono::steady_clock::now();
  for (;;) {
    const FoundingListener::Heard heard = listener.wait();
    if (heard.founded) return Beginning::join;
    const ReplicaSet awaited = others - heard.fresh;
    const bool listens = std::chrono::steady_clock::now() < begun + kFounderListens;
    if (awaited.empty() && !listens) return Beginning::found;
    if (!go_on(awaited))
      return fail(Code::closed, "this node was stopped while it waited for the other founders");
  }
}

}  // namespace caisson::links
