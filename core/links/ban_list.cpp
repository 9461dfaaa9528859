// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/ban_list.hpp"

#include <utility>

namespace caisson::links {

Result<void> BanList::check(const config::Holder& holder) const {
  const std::lock_guard lock(mutex_);
  if (!config::is_banned(bans_, holder)) return {};
  std::string who = holder.who;
  std::ranges::replace(who, ':', ' ');
  return fail(Code::denied, "the certificate of " + who +
                                " was withdrawn: ask an operator of the cluster for another one");
}

std::unique_ptr<transport::OpenSocket> BanList::watch(std::unique_ptr<transport::OpenSocket> socket,
                                                      const config::Holder& holder) {
  if (socket == nullptr) return nullptr;
  socket->leash = std::make_shared<transport::Leash>(socket->fd);
  const std::lock_guard lock(mutex_);
  if (config::is_banned(bans_, holder)) socket->leash->pull();  // since its greeting
  if (watched_.size() > 2 * open_count_) {
    std::erase_if(watched_, [](const Watched& each) { return each.leash.expired(); });
    open_count_ = watched_.size();
  }
  watched_.push_back({holder, socket->leash});
  return socket;
}

void BanList::set(config::Bans bans) {
  const std::lock_guard lock(mutex_);
  if (bans == bans_) return;
  bans_ = std::move(bans);
  end_sockets(bans_);
}

void BanList::end_sockets_of(const std::string& who) {
  const std::lock_guard lock(mutex_);
  end_sockets({config::Ban{who, ""}});
}

void BanList::end_sockets(const config::Bans& bans) const {
  for (const Watched& each : watched_) {
    if (const auto leash = each.leash.lock(); leash && config::is_banned(bans, each.holder))
      leash->pull();
  }
}

}  // namespace caisson::links
