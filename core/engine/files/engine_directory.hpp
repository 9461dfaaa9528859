// SPDX-License-Identifier: BSD-3-Clause
// A replica's data directory: its files, and its owner.
//   lock                  held by the process that runs the replica (P7)
//   heartbeat             its poller's counter, read by the peers of this machine; empty if
//                         the peers are on other machines
//   post                  control messages from the peers of this machine
//   logs/<name>/region    one region per log
//   ../<directory>.marks/ beside it: how far the regions had come (memory_mark.hpp)
//   creating              there while its regions are being made; an interrupted creation begins
//                         again, because no replica has ever run on its regions
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::engine {

std::string region_path(const std::string& directory, std::string_view log_name);
std::string heartbeat_path(const std::string& directory);
std::string post_path(const std::string& directory);
std::string creation_mark_path(const std::string& directory);
std::string catalogue_mark_path(const std::string& directory);

// Makes the directory and those above it. denied, no_space, io.
Result<void> make_directory(const std::string& path);
bool file_exists(const std::string& path);
// False only if there is certainly no such file, so that another one may be made.
bool may_exist(const std::string& path);
// Makes an empty file, durable on return. denied, no_space, io.
Result<void> make_mark(const std::string& path);

// The error if `directory` was removed or replaced while a node runs. Files that lie there now may
// belong to another node.
Error directory_replaced(const std::string& directory);

// Longer than a kernel needs to end a process with its memory and its connections.
inline constexpr std::chrono::seconds kOwnerGone{10};

// Owns a data directory while this object exists. All threads share the lock, and exec() drops it.
// A forked child shares it until it is released.
class NodeLock {
 public:
  // Waits until an owner that was killed is gone with its connections. It does not wait for an
  // owner that it cannot observe: one in another pid namespace, or hidden by the mount options of
  // /proc. busy, naming the owner: it runs, or is not gone in time · not_found: no such directory ·
  // denied · io.
  static Result<NodeLock> take(const std::string& directory,
                               std::chrono::milliseconds patience = kOwnerGone);
  NodeLock() = default;
  NodeLock(NodeLock&& other) noexcept;
  NodeLock& operator=(NodeLock&& other) noexcept;
  ~NodeLock() { release(); }
  void release();
  // As release(), but others may still write to memory of this process. The next owner waits for
  // this process to end.
  void abandon();
  // True if a process owns the directory now. denied, io: this cannot be found out.
  static Result<bool> taken(const std::string& directory);
  bool held() const { return fd_ >= 0; }
  // True if the lock is still that of `directory`, which was neither deleted nor replaced.
  bool of(const std::string& directory) const;

 private:
  int fd_ = -1;
};

}  // namespace caisson::engine
