// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/runtime.hpp"

#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_lcore.h>
#include <rte_log.h>
#include <rte_timer.h>
#include <sched.h>
#include <sys/resource.h>
#include <syslog.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <vector>

#include "base/own_thread.hpp"
#include "transport/dpdk/arguments.hpp"
#include "transport/dpdk/lacks.hpp"
#include "transport/dpdk/module/port.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr size_t kNotedBytesMax = 600;
constexpr std::chrono::milliseconds kLookPeriod{100};

bool has_huge_pages(const std::filesystem::path& sizes = "/sys/kernel/mm/hugepages") {
  std::error_code error;
  for (const auto& size : std::filesystem::directory_iterator(sizes, error)) {
    for (const char* const file : {"free_hugepages", "nr_overcommit_hugepages"}) {
      uint64_t pages = 0;
      if (std::ifstream(size.path() / file) >> pages && pages > 0) return true;
    }
  }
  return false;
}

// DPDK puts its own tables on the NUMA node of its main core, so that node needs huge pages.
int main_core() {
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof allowed, &allowed) != 0) return sched_getcpu();
  std::error_code error;
  for (const auto& node : std::filesystem::directory_iterator("/sys/devices/system/node", error)) {
    if (!has_huge_pages(node.path() / "hugepages")) continue;
    for (size_t core = 0; core < CPU_SETSIZE; ++core) {
      if (CPU_ISSET(core, &allowed) &&
          std::filesystem::exists(node.path() / ("cpu" + std::to_string(core)), error)) {
        return static_cast<int>(core);
      }
    }
  }
  return sched_getcpu();
}

bool dpdk_has_started() { return rte_lcore_count() != 0; }

// The start of DPDK pins its thread, raises the limit on open files (rte_eal_memseg_init), and
// renames the process for syslog (eal_log_init). This object takes all that back. The C library
// does not tell an earlier name, so syslog gets its defaults.
class ProcessSettings {
 public:
  ProcessSettings()
      : has_cores_(sched_getaffinity(0, sizeof cores_, &cores_) == 0),
        has_files_(getrlimit(RLIMIT_NOFILE, &files_) == 0) {}
  ~ProcessSettings() {
    if (has_cores_) (void)sched_setaffinity(0, sizeof cores_, &cores_);
    if (has_files_) (void)setrlimit(RLIMIT_NOFILE, &files_);
    closelog();
    openlog(nullptr, 0, LOG_USER);
  }
  ProcessSettings(const ProcessSettings&) = delete;
  ProcessSettings& operator=(const ProcessSettings&) = delete;

 private:
  cpu_set_t cores_{};
  rlimit files_{};
  const bool has_cores_;
  const bool has_files_;
};

}  // namespace

Result<Runtime*> Runtime::start(const DpdkOptions& options) {
  static Runtime& runtime = *new Runtime;  // its thread runs until the process ends
  const std::lock_guard lock(runtime.starting_);
  if (!runtime.started_) {
    // Checked first, because a failed start of DPDK cannot be repeated.
    if (options.huge_pages && !dpdk_has_started() && !has_huge_pages()) {
      return fail(Code::no_space,
                  "DPDK needs huge pages, and none is free: reserve some (sysctl "
                  "vm.nr_hugepages=256), or for a virtual device set dpdk.huge_pages = false");
    }
    try {
      own_thread("caisson-dpdk", [] { runtime.run(); }).detach();
    } catch (const std::system_error& error) {
      return fail(Code::io, std::string("cannot start DPDK's thread: ") + error.what() +
                                "; raise the limit on threads (ulimit -u)");
    }
    runtime.process_ = getpid();
    runtime.started_with_ = options;
    runtime.call([&] { runtime.started_ = runtime.initialise(options); });
  }
  if (runtime.process_ != getpid()) {
    return fail(Code::unsupported, "DPDK does not survive a fork: open the first engine after it");
  }
  if (!*runtime.started_) return tl::unexpected(runtime.started_->error());
  if (options.huge_pages != runtime.started_with_.huge_pages ||
      options.eal != runtime.started_with_.eal) {
    return fail(Code::invalid,
                "DPDK runs in this process with other values of dpdk.huge_pages or dpdk.eal: use "
                "the same ones, or restart the process");
  }
  return &runtime;
}

Machine Runtime::machine() { return Machine::here(RTE_EAL_PMD_PATH); }

Result<void> Runtime::initialise(const DpdkOptions& options) {
  if (dpdk_has_started()) {
    // The application has done that. If this fails, the drivers' timers are the application's.
    (void)rte_thread_register();
    return {};
  }
  // A library prints nothing, so DPDK's log goes into our error messages.
  rte_openlog_stream(fopencookie(this, "w", {nullptr, note, nullptr, nullptr}));
  // DPDK keeps pointers to them.
  static auto& words = *new std::vector(eal_arguments(machine(), options, main_core()));
  words.insert(words.begin(), "caisson");
  std::vector<char*> pointers(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  const ProcessSettings settings;
  if (rte_eal_init(static_cast<int>(words.size()), pointers.data()) >= 0) return {};
  const int error = rte_errno;
  return tl::unexpected(
      explained(machine(), options.ports, options,
                {error == EINVAL ? Code::invalid : Code::io,
                 std::string("DPDK does not start: ") + rte_strerror(error) + complaints() +
                     ". Check dpdk.eal, run caisson doctor --config, and restart the process"}));
}

void Runtime::call(const std::function<void()>& job) {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return job_ == nullptr; });
  job_ = &job;
  changed_.notify_all();
  changed_.wait(lock, [&] { return job_ != &job; });
}

void Runtime::run() {
  std::unique_lock lock(mutex_);
  const auto called = [&] { return job_ != nullptr; };
  for (;;) {
    if (ports_.empty()) changed_.wait(lock, called);
    if (changed_.wait_for(lock, memif_.empty() ? kLookPeriod : MemifKeeper::kPeriod, called)) {
      (void)complaints();
      (*std::exchange(job_, nullptr))();
      changed_.notify_all();
    }
    memif_.look_after();
    look_after_ports();
  }
}

void Runtime::look_after_ports() {
  const auto now = std::chrono::steady_clock::now();
  if (now < look_at_) return;
  look_at_ = now + kLookPeriod / 2;
  // ENA's watchdog is a timer of the thread that has started the port (ena_start).
  if (rte_lcore_id() != LCORE_ID_ANY) (void)rte_timer_manage();
  for (Port* const port : ports_) port->look_after();
}

ssize_t Runtime::note(void* self, const char* text, size_t bytes) {
  Runtime& runtime = *static_cast<Runtime*>(self);
  const std::lock_guard lock(runtime.noting_);
  for (const char c : std::string_view(text, bytes)) runtime.noted_ += c == '\n' ? ' ' : c;
  runtime.noted_.erase(0, runtime.noted_.size() - std::min(runtime.noted_.size(), kNotedBytesMax));
  return static_cast<ssize_t>(bytes);
}

std::string Runtime::complaints() {
  const std::lock_guard lock(noting_);
  std::string text = std::exchange(noted_, {});
  text.erase(text.find_last_not_of(' ') + 1);
  return text.empty() ? "" : " (DPDK says: " + text + ")";
}

}  // namespace caisson::transport::dpdk
