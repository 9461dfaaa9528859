// SPDX-License-Identifier: BSD-3-Clause
// The owner of a log is the program whose state a trim could destroy. It declares itself by opening
// a stream with a fixed client. Explained in docs/internals/protocol.md, "What a log knows".
#pragma once

#include <cstdint>
#include <string_view>

namespace caisson {

// The numbers are stored in views.
enum class LogOwner : uint8_t {
  undeclared,  // no owner has declared itself so far
  nobody,      // a forced trim has given the state of the owner up
  recipe,
  store,
  rocksdb,
};

inline constexpr uint64_t kRecipeClient = 0x72656369'70650001;
inline constexpr uint64_t kStoreClient = 0x73746f72'65000001;
inline constexpr uint64_t kRocksDbClient = 0x726f636b'73646201;

constexpr LogOwner owner_declared_by(uint64_t client) {
  switch (client) {
    case kRecipeClient: return LogOwner::recipe;
    case kStoreClient: return LogOwner::store;
    case kRocksDbClient: return LogOwner::rocksdb;
    default: return LogOwner::undeclared;
  }
}

constexpr bool is_somebody(LogOwner owner) { return owner > LogOwner::nobody; }
// True if the state lies beside the log, so that each replica has to run the owner's program.
constexpr bool runs_on_replicas(LogOwner owner) {
  return owner == LogOwner::store || owner == LogOwner::rocksdb;
}
// True if the owner alone decides when entries go, so that no retention applies.
constexpr bool refuses_retention(LogOwner owner) {
  return owner == LogOwner::recipe || owner == LogOwner::rocksdb;
}

// The word in the status. It is empty unless somebody owns the log.
constexpr std::string_view word_for(LogOwner owner) {
  switch (owner) {
    case LogOwner::recipe: return "recipe";
    case LogOwner::store: return "store";
    case LogOwner::rocksdb: return "rocksdb";
    default: return "";
  }
}
constexpr LogOwner owner_named(std::string_view word) {
  for (const LogOwner owner : {LogOwner::recipe, LogOwner::store, LogOwner::rocksdb}) {
    if (word == word_for(owner)) return owner;
  }
  return LogOwner::undeclared;
}

// A refused trim names this reader as its holder if the owner needs the entries.
inline constexpr std::string_view kOwnerAsReader = "state of the log's owner";

}  // namespace caisson
