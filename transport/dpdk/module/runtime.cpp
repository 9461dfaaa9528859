// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/module/runtime.hpp"

#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_log.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <vector>

#include "base/own_thread.hpp"
#include "transport/dpdk/device.hpp"

namespace caisson::transport::dpdk {

namespace {

constexpr size_t kNotedBytesMax = 600;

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

// Such a port needs physical addresses. DPDK cannot know that, because it starts without ports.
bool is_bound_to_uio(const std::string& port) {
  std::error_code error;
  return std::filesystem::exists("/sys/bus/pci/devices/" + pci_address(port) + "/uio", error);
}

std::vector<std::string> eal_arguments(const DpdkOptions& options) {
  // The allow list names no adapter, so DPDK takes only the ports that a node asks for.
  std::vector<std::string> words{"caisson", "--no-telemetry", "--log-level=*:error",
                                 "--allow=ffff:ff:1f.7",
                                 "--lcores=0@" + std::to_string(main_core())};
  if (std::ranges::any_of(options.ports, is_bound_to_uio)) words.emplace_back("--iova-mode=pa");
  if (options.huge_pages) {
    words.emplace_back("--in-memory");
  } else {
    words.insert(words.end(), {"--no-huge", "--no-shconf", "-m", "1024"});
  }
  words.insert(words.end(), options.eal.begin(), options.eal.end());
  return words;
}

}  // namespace

Result<Runtime*> Runtime::start(const DpdkOptions& options) {
  static Runtime& runtime = *new Runtime;  // its thread runs until the process ends
  const std::lock_guard lock(runtime.starting_);
  if (!runtime.started_) {
    // Checked first, because a failed start of DPDK cannot be repeated.
    if (options.huge_pages && !has_huge_pages()) {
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

Result<void> Runtime::initialise(const DpdkOptions& options) {
  FILE* const before = rte_log_get_stream();
  // A library prints nothing, so DPDK's log goes into our error messages.
  rte_openlog_stream(fopencookie(this, "w", {nullptr, note, nullptr, nullptr}));
  static auto& words = *new std::vector(eal_arguments(options));  // DPDK keeps pointers to them
  std::vector<char*> pointers(words.size() + 1);
  for (size_t i = 0; i < words.size(); ++i) pointers[i] = words[i].data();
  cpu_set_t cores;
  const bool known = sched_getaffinity(0, sizeof cores, &cores) == 0;
  const int error =
      rte_eal_init(static_cast<int>(words.size()), pointers.data()) < 0 ? rte_errno : 0;
  if (known) (void)sched_setaffinity(0, sizeof cores, &cores);
  if (error == EALREADY) rte_openlog_stream(before);  // the application has started DPDK itself
  if (error == 0 || error == EALREADY) return {};
  return fail(error == EINVAL ? Code::invalid : Code::io,
              std::string("DPDK does not start: ") + rte_strerror(error) + complaints() +
                  ". Check dpdk.eal, run caisson doctor --config, and restart the process");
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
    if (memif_.empty()) changed_.wait(lock, called);
    if (changed_.wait_for(lock, MemifKeeper::kPeriod, called)) {
      (void)complaints();
      (*std::exchange(job_, nullptr))();
      changed_.notify_all();
    }
    memif_.look_after();
  }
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
