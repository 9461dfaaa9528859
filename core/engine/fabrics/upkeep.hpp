// SPDX-License-Identifier: BSD-3-Clause
// The care that a log's region and endpoint need beside the log's own work.
#pragma once

#include <mutex>

namespace caisson::pmem {
class DiskFile;
class FileRegion;
}  // namespace caisson::pmem

namespace caisson::engine {

class Upkeep {
 public:
  // `disk`: null unless the region lies on one.
  explicit Upkeep(pmem::FileRegion& region, pmem::DiskFile* disk = nullptr)
      : region_(region), disk_(disk) {}
  virtual ~Upkeep() = default;
  // Prepares the next revocation, in an idle turn. It may make system calls. False: incomplete, try
  // again.
  virtual bool run() { return true; }
  // True if a change at a peer has made work for run(). Makes no system call.
  virtual bool outdated() const { return false; }
  // While the result lives, another thread than the poller may open a replica on the endpoint.
  // Precondition: the endpoint has met no peer.
  virtual std::unique_lock<std::mutex> keep_poller_off() { return {}; }
  // [any thread] Checks whether the region file was deleted while the log is open. Such a region no
  // longer counts (R44). A file on a disk that was cut short is written anew.
  void look_at_file();
  bool file_deleted() const;
  // Called when the log is closed for good. Releases the lock of the region; memory in use by
  // readers stays mapped. False: the peers' access could not be ended, so the lock stays.
  bool release();

 private:
  friend class MixedUpkeep;
  // Ends connections that the next owner of the region would not know (H9).
  virtual bool disconnect() { return true; }

  pmem::FileRegion& region_;
  pmem::DiskFile* const disk_;
};

}  // namespace caisson::engine
