// SPDX-License-Identifier: BSD-3-Clause
// Small files of a node, one of a kind, that its peers map: heartbeats and post.
//
// Such a file may be deleted, cut short or replaced, although only its node should touch it, and a
// page of it may be poisoned. Processes that have it mapped go on. The node recreates the file, and
// is silent to its peers until they have found the new one (R44).
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/file_identity.hpp"
#include "caisson/types.hpp"
#include "pmem/backing_file.hpp"
#include "pmem/poison_guard.hpp"

namespace caisson::transport::shm {

// A shared mapping of the first `bytes` of such a file, which children do not inherit. A lost page
// is replaced by zeros.
class NodeMapping {
 public:
  // Null: the file cannot be mapped or is too short, or this process guards too many mappings.
  static std::unique_ptr<NodeMapping> map(const pmem::BackingFile& file, uint64_t bytes,
                                          int protection);
  ~NodeMapping();
  NodeMapping(const NodeMapping&) = delete;
  NodeMapping& operator=(const NodeMapping&) = delete;

  template <class Page>
  Page& as() const {
    return *static_cast<Page*>(at_);
  }
  // True if a page was lost: bytes that were read may be zeros, and stored bytes may have reached
  // no file. [any thread] The thread that touched the page sees it at once.
  bool lost() const { return mark_.found(); }

 private:
  NodeMapping(void* at, uint64_t bytes) : at_(at), bytes_(bytes) {}

  void* const at_;
  const uint64_t bytes_;
  pmem::PoisonMark mark_;
  pmem::GuardedRange guard_;
};

// One of this node's own files, locked and mapped.
class OwnFile {
 public:
  // Opens the file, or creates one of `bytes` zeros. Code::busy while another process of this node
  // lives · io: the file is shorter, or cannot be mapped · other codes as BackingFile::create().
  static Result<OwnFile> open(const std::string& path, uint64_t bytes);

  NodeMapping& mapping() const { return *mapping_; }
  // True if peers find this file at its path, and no page of it is known to be lost.
  bool sound() const;
  // Creates the file that replaces this one once it is not sound: at the same path, and with the
  // codes of open().
  Result<OwnFile> successor() const;
  // Leaves the file mapped until this process ends.
  void keep_mapped() { [[maybe_unused]] const NodeMapping* const left = mapping_.release(); }

 private:
  OwnFile(pmem::BackingFile file, uint64_t bytes, FileIdentity identity,
          std::unique_ptr<NodeMapping> mapping)
      : file_(std::move(file)), bytes_(bytes), identity_(identity), mapping_(std::move(mapping)) {}

  pmem::BackingFile file_;
  uint64_t bytes_ = 0;
  FileIdentity identity_;
  std::unique_ptr<NodeMapping> mapping_;
};

// The mapped files of the peers. A recreated file is mapped again. The old mapping stays until the
// end, because a thread may still read it.
class PeerFiles {
 public:
  PeerFiles(uint64_t bytes, int protection) : bytes_(bytes), protection_(protection) {}

  // Null: the peer's file has not been found yet. Thread: any.
  const NodeMapping* of(ReplicaId peer) const {
    return peer.value < current_.size() ? current_[peer.value].load(std::memory_order_acquire)
                                        : nullptr;
  }

  // Maps the files that are new or were recreated. Returns how many peers' files are still missing.
  // Thread: one at a time.
  size_t connect(const std::map<ReplicaId, std::string>& paths, const std::string& own_path);

 private:
  const uint64_t bytes_;
  const int protection_;
  std::array<std::atomic<const NodeMapping*>, kReplicaIdMax + 1> current_{};
  std::array<FileIdentity, kReplicaIdMax + 1> identities_{};
  std::vector<std::unique_ptr<NodeMapping>> all_;
};

}  // namespace caisson::transport::shm
