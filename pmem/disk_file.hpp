// SPDX-License-Identifier: BSD-3-Clause
// A region file on a disk. A task of the crew writes it past the page cache, and flushes it.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/crew.hpp"
#include "base/time_histogram.hpp"
#include "pmem/disk.hpp"
#include "pmem/disk_region.hpp"
#include "pmem/file_region.hpp"
#include "pmem/front_scrubber.hpp"

namespace caisson::pmem {

// Says why a disk takes no more writes, and the cure. `error`: of Disk::error().
std::string disk_fault_text(int error);

class DiskFile final : public Disk {
 public:
  struct Hooks {
    std::function<void()> flush_ended = [] {};  // called by the task
    // Called every millisecond while the owner waits, with the time that it has waited.
    std::function<void(uint64_t waited_ns)> while_waiting = [](uint64_t) {};
    // Times each flush together with its writes, and watches the reads of the scrub.
    std::shared_ptr<FlushTimer> flushes = std::make_shared<FlushTimer>();
    std::function<void(const std::string&)> warn = [](const std::string&) {};
    Crew* crew = nullptr;  // null: the file has one to itself
  };
  struct Limits {
    uint64_t hangs_after_ns = 1'000'000'000;
  };

  // Locks the file. Codes of FileRegion::open().
  static Result<std::unique_ptr<DiskFile>> open(const std::string& path, Hooks hooks,
                                                Limits limits);
  ~DiskFile() override;
  DiskFile(const DiskFile&) = delete;
  DiskFile& operator=(const DiskFile&) = delete;

  DiskLayout layout() const;
  // Has the lock, the identity and the name of the file. Its bytes must not be used.
  FileRegion& file() const { return *file_; }
  // Waits a little for the flush under way. False: it may still write, so the lock has to stay.
  bool finish();
  // [one thread] Has a file that was cut short written anew, without a wait for the next flush.
  void look_at_size();

  int read(uint64_t at, std::span<std::byte> out) override;
  int try_read(uint64_t at, std::span<std::byte> out) override;
  void keep_copy_of(std::span<const Write> memory) override {
    memory_.assign(memory.begin(), memory.end());
  }
  void note_salvage_ahead(bool ahead) override { salvage_ahead_.store(ahead); }
  void begin_flush(std::span<const Write> writes) override;
  bool flush_ended() override;
  void await_flush() override;
  bool hangs() const override;
  int error() const override { return error_.load(std::memory_order_acquire); }
  bool gone() const override { return file_->deleted(); }
  bool cached() const override { return cached_; }

 private:
  DiskFile(std::unique_ptr<FileRegion> file, Hooks hooks, Limits limits);
  bool busy() const { return busy_.load(std::memory_order_acquire); }
  bool idle_within(uint64_t ns);
  void fail_with(int error);
  void run();
  int read_and_scrub();
  int flush_whole_file(std::span<const Write> writes);
  bool cut_short() const;
  int write_anew();
  int write_unwritten() const;
  int write_and_flush(std::span<const Write> writes) const;

  const std::unique_ptr<FileRegion> file_;
  const Hooks hooks_;
  const Limits limits_;
  std::atomic<int> error_{0};
  std::atomic<uint64_t> rewrites_{0};
  uint64_t rewrites_told_ = 0;  // by look_at_size()
  uint64_t file_bytes_ = 0;
  bool cached_ = false;
  std::atomic<bool> salvage_ahead_{false};
  std::atomic<bool> at_work_{false};  // the task runs, and does not only wait for a thread
  FrontScrubber scrubber_{*this};
  uint64_t front_due_ns_ = 0;
  // All that the file has to hold: the bytes before the salvage area, and the rest.
  std::vector<std::byte> front_;
  std::vector<Write> memory_;
  // Of the owner: how long it has seen the flush under way, without its own pauses.
  uint64_t looked_ns_ = 0;
  uint64_t taken_ns_ = 0;

  std::mutex mutex_;
  std::condition_variable ended_;
  // Changed under mutex_.
  std::span<const Write> writes_;
  std::atomic<bool> busy_{false};
  bool rewrite_due_ = false;
  struct Reading {
    uint64_t at;
    std::span<std::byte> out;
    int result;
  };
  std::optional<Reading> reading_;
  const std::unique_ptr<Crew> own_crew_;
  Crew& crew_;
  Crew::Task task_;
};

}  // namespace caisson::pmem
