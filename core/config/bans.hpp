// SPDX-License-Identifier: BSD-3-Clause
// The certificates that a cluster has withdrawn (R52). A key is named by its fingerprint: the
// SHA-256 of the public key, in 64 lower-case hexadecimal digits. A renewal keeps the key.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace caisson::config {

struct Ban {
  std::string who;         // "client:NAME", "mirror:NAME", "node:3" or "key:FINGERPRINT"
  std::string spared_key;  // not empty: this key of `who` stays valid
  bool operator==(const Ban&) const = default;
};
using Bans = std::vector<Ban>;

// The other end of a connection, as its certificate proves it, or else as it has greeted.
struct Holder {
  std::string who;  // "client:NAME", "mirror:NAME" or "node:3"
  std::string key;  // empty without TLS
};

inline bool is_banned(const Bans& bans, const Holder& holder) {
  const std::string by_key = "key:" + holder.key;
  return std::ranges::any_of(bans, [&](const Ban& ban) {
    if (holder.key.empty()) return ban.who == holder.who && ban.spared_key.empty();
    return ban.who == by_key || (ban.who == holder.who && ban.spared_key != holder.key);
  });
}

}  // namespace caisson::config
