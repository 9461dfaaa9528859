// SPDX-License-Identifier: BSD-3-Clause
// The bans in force, and the connections that the links have given to other threads. Any thread.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "caisson/types.hpp"
#include "core/config/bans.hpp"
#include "transport/open_socket.hpp"

namespace caisson::links {

class BanList {
 public:
  explicit BanList(config::Bans bans) : bans_(std::move(bans)) {}

  Result<void> check(const config::Holder& holder) const;  // denied
  // Returns `socket`, which ends once its holder is banned. Null stays null.
  std::unique_ptr<transport::OpenSocket> watch(std::unique_ptr<transport::OpenSocket> socket,
                                               const config::Holder& holder);
  // The watched sockets of banned holders have ended when this call returns.
  void set(config::Bans bans);
  void end_sockets_of(const std::string& who);

 private:
  struct Watched {
    config::Holder holder;
    std::weak_ptr<transport::Leash> leash;
  };
  void end_sockets(const config::Bans& bans) const;

  mutable std::mutex mutex_;  // guards the rest
  config::Bans bans_;
  std::vector<Watched> watched_;
  size_t open_count_ = 0;  // when the closed sockets were last dropped from watched_
};

}  // namespace caisson::links
