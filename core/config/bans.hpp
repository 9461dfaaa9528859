// SPDX-License-Identifier: BSD-3-Clause
// The certificates that a cluster has withdrawn (R52). A key is named by its fingerprint: the
// SHA-256 of the public key, in 64 lower-case hexadecimal digits. A renewal keeps the key.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace caisson::config {

struct Ban {
  std::string who;         // "client:NAME", "mirror:NAME", "node:3" or "key:FINGERPRINT"
  std::string spared_key;  // not empty: this key of `who` stays valid
  bool operator==(const Ban&) const = default;
};
using Bans = std::vector<Ban>;

// How far the certificate of a client lets its holder go.
enum class Scope : uint8_t {
  unlimited,  // as far as its rights go
  use,        // through "*" it reads, appends and trims; all else has to be granted to its name
  read,       // it only reads, whatever its rights are
  authority,  // it stands for the key of the authority, and so administers
};

// The other end of a connection, as its certificate proves it, or else as it has greeted.
struct Holder {
  std::string who;  // "client:NAME", "mirror:NAME" or "node:3"
  std::string key;  // empty without TLS
  Scope scope = Scope::unlimited;
};

inline bool is_banned(const Bans& bans, const Holder& holder) {
  const std::string by_key = "key:" + holder.key;
  return std::ranges::any_of(bans, [&](const Ban& ban) {
    if (holder.key.empty()) return ban.who == holder.who && ban.spared_key.empty();
    return ban.who == by_key || (ban.who == holder.who && ban.spared_key != holder.key);
  });
}

}  // namespace caisson::config
