// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/founding.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "core/links/links.hpp"

namespace caisson::links {
namespace {

constexpr std::chrono::milliseconds kFoundingLookEvery{50};

class FoundingListener final : public LinksHandler {
 public:
  explicit FoundingListener(std::function<void(const Error&)> say) : say_(std::move(say)) {}

  bool hears_of_a_cluster() {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kFoundingLookEvery, [this] { return founded_; });
  }

 private:
  void on_freshness(ReplicaId /*node*/, bool fresh) override {
    const std::lock_guard lock(mutex_);
    founded_ |= !fresh;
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
  bool founded_ = false;  // guarded by mutex_
};

}  // namespace

Result<bool> await_founded_cluster(const EngineOptions& options, const std::function<bool()>& go_on,
                                   const std::function<void(const Error&)>& on_problem) {
  for (const PeerOptions& peer : options.peers) {
    if (peer.id == options.replica && peer.spare) return true;
  }
  LinksOptions asking = links_options(options);
  asking.is_fresh = [] { return true; };
  asking.on_mirror = [](std::unique_ptr<transport::OpenSocket>) {};  // the mirror dials again
  FoundingListener listener(on_problem);
  const auto links = Links::start(asking, listener);
  if (!links) return tl::unexpected(links.error());
  while (!listener.hears_of_a_cluster()) {
    if (!go_on()) return false;
  }
  return true;
}

}  // namespace caisson::links
