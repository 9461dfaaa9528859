// SPDX-License-Identifier: BSD-3-Clause
// Commits an application's state together with the position that it has applied. After a
// crash or a power cut, both are from the same commit. An application that replays the log from
// there therefore applies each entry exactly once.
//
//   auto state = CheckpointedState::open("/pmem/orders", 1 << 20, PersistenceMode::real);
//   const Checkpoint last = (*state)->load();
//   Orders orders = decode(last.bytes);  // empty: nothing was committed yet
//   auto entries = log.subscribe(last.position + 1);
//   Entry entry;
//   while ((*entries)->next_wait(entry, timeout_ns) == Code::ok) {
//     orders.apply(entry.payload);  // in memory only
//     if ((*state)->commit(entry.position, encode(orders)) != Code::ok) break;
//     (void)log.mark_applied(entry.position);  // with auto_apply = false
//   }
//
// After a crash anywhere in the loop, load() returns the state before or after the entry, with its
// position. You may also commit only after every so many entries. The entries since the last commit
// are then applied again, to a state that does not contain them. The state must be computed from
// the entries alone; effects outside of it are not undone.
//
// The file has room for two states, and a commit overwrites the older one. A commit takes the time
// to checksum and store the bytes. One thread at a time may use a CheckpointedState.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "caisson/options.hpp"
#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class CheckpointedFile;
}  // namespace engine

struct Checkpoint {
  Position position;                 // applied through here; 0: nothing yet
  std::span<const std::byte> bytes;  // valid until the next commit
};

class CheckpointedState {
 public:
  static constexpr uint64_t kBytesLimit = uint64_t{1} << 30;

  // Opens the file, or creates it atomically, with room for a state of `bytes_max` bytes.
  //  - busy: another process has the file open.
  //  - too_large: the file was made for less than bytes_max, or bytes_max exceeds kBytesLimit.
  //  - damaged: the file has no valid state. Remove it, and replay the log.
  //  - unsupported: the file is a device, or `persistence` is real or disk and stores to this file
  //    do not survive a loss of power.
  //  - invalid: `persistence` is unset.
  //  - not_found: the directory does not exist.
  //  - wrong_version, denied, no_space, io.
  static Result<std::unique_ptr<CheckpointedState>> open(const std::string& path,
                                                         uint64_t bytes_max,
                                                         PersistenceMode persistence);
  ~CheckpointedState();
  CheckpointedState(const CheckpointedState&) = delete;
  CheckpointedState& operator=(const CheckpointedState&) = delete;

  // The state that was committed last.
  Checkpoint load() const;

  // Commits a state. On return it is persistent as far as persistence() says; until then load()
  // returns the previous one. too_large · invalid: `position` is lower than the last one · damaged:
  // a page of the file is lost, or a flush has failed, and the file keeps no further commit.
  [[nodiscard]] Code commit(Position position, std::span<const std::byte> bytes);

  uint64_t bytes_max() const;
  Persistence persistence() const;

 private:
  explicit CheckpointedState(std::unique_ptr<engine::CheckpointedFile> impl);
  std::unique_ptr<engine::CheckpointedFile> impl_;
};

}  // namespace caisson
