// SPDX-License-Identifier: BSD-3-Clause
#include "bench/harness/load_node.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <thread>

#include "bench/harness/ticks.hpp"
#include "caisson/caisson.hpp"
#include "core/config/config.hpp"
#include "core/server/node_server.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/process.hpp"

namespace caisson::bench {

namespace {

constexpr size_t kPayloadBytes = 64;
constexpr uint64_t kStandbyTurnNs = 100'000'000;  // after this wait for the lead, checks `stop`
constexpr std::chrono::microseconds kPressurePause{100};
constexpr std::chrono::milliseconds kPauseLook{1};
constexpr uint64_t kTrimEvery = 4096;
constexpr uint64_t kKept = 16384;
constexpr uint64_t kAppendTimeoutNs = 1'000'000'000;
constexpr uint64_t kHandOverTimeoutNs = 1'000'000'000;

class Application {
 public:
  Application(Log& log, LoadCells& cells) : log_(log), cells_(cells) {}

  void run(const std::atomic<bool>& stop) {
    while (!stop.load(std::memory_order_relaxed)) {
      if (!appender_) {
        AppenderOptions options;
        options.await_leadership = true;
        options.timeout_ns = kStandbyTurnNs;
        auto opened = log_.appender(options);
        if (!opened) {
          trim();  // a stream cannot be opened in a full ring
          continue;
        }
        appender_ = std::move(*opened);
      }
      if (cells_.successor.load(std::memory_order_relaxed) != 0) hand_over();
      if (cells_.paused.load(std::memory_order_relaxed) != 0) {
        pause(stop);
      } else {
        append();
      }
    }
  }

 private:
  void append() {
    AppendOptions options;
    options.timeout_ns = kAppendTimeoutNs;
    const Completion completion = appender_->append(payload_, options);
    if (completion.code == Code::again) {
      trim();
      std::this_thread::sleep_for(kPressurePause);
      return;
    }
    if (completion.code != Code::ok) {
      appender_.reset();
      return;
    }
    const uint64_t now = monotonic_ns();
    if (cells_.term.load(std::memory_order_relaxed) != completion.term.value) {
      cells_.first_ack_ns.store(now, std::memory_order_relaxed);
      cells_.term.store(completion.term.value, std::memory_order_release);
    }
    cells_.last_ack_ns.store(now, std::memory_order_relaxed);
    cells_.acknowledged.fetch_add(1, std::memory_order_relaxed);
    if (completion.position.value % kTrimEvery == 0) trim();
  }

  void pause(const std::atomic<bool>& stop) {
    cells_.pauses.fetch_add(1);
    while (cells_.paused.load(std::memory_order_relaxed) != 0 && !stop.load()) {
      std::this_thread::sleep_for(kPauseLook);
    }
    const uint64_t begun = monotonic_ns();
    append();
    const uint64_t woken = monotonic_ns();
    append();
    cells_.woken_append_ns.store(woken - begun, std::memory_order_relaxed);
    cells_.next_append_ns.store(monotonic_ns() - woken, std::memory_order_release);
  }

  void hand_over() {
    const ReplicaId successor{
        static_cast<uint8_t>(cells_.successor.load(std::memory_order_acquire))};
    cells_.handed_over_ns.store(monotonic_ns(), std::memory_order_relaxed);
    const Code code = log_.hand_over(successor, kHandOverTimeoutNs);
    cells_.hand_over_code.store(static_cast<uint64_t>(code), std::memory_order_relaxed);
    cells_.successor.store(0, std::memory_order_release);
  }

  void trim() {
    const uint64_t tail = log_.tail().value;
    if (tail > kKept) (void)log_.trim(std::min(log_.trimmable(), Position{tail - kKept}));
  }

  Log& log_;
  LoadCells& cells_;
  std::unique_ptr<Appender> appender_;
  std::array<std::byte, kPayloadBytes> payload_{};
};

}  // namespace

Result<std::unique_ptr<MappedCells>> MappedCells::open(const std::filesystem::path& path) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  const std::string what = "'" + path.string() + "' cannot be shared";
  if (fd < 0) return tl::unexpected(tools::system_error(what, errno));
  const bool sized = ftruncate(fd, sizeof(LoadCells)) == 0;
  void* const at = sized ? mmap(nullptr, sizeof(LoadCells), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_POPULATE, fd, 0)
                         : MAP_FAILED;
  const int error_number = errno;
  close(fd);
  if (at == MAP_FAILED) return tl::unexpected(tools::system_error(what, error_number));
  return std::unique_ptr<MappedCells>(new MappedCells(static_cast<LoadCells*>(at)));
}

MappedCells::~MappedCells() { munmap(cells_, sizeof(LoadCells)); }

int run_load_node(const std::string& configuration, const std::string& cells_path) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  auto cells = MappedCells::open(cells_path);
  if (!cells) return tools::report_json(cells.error());
  auto engine = Engine::open(configuration);
  if (!engine) return tools::report_json(engine.error());
  auto server = server::NodeServer::start(**engine);
  if (!server) return tools::report_json(server.error());
  const auto options = config::load_config(configuration);
  if (!options) return tools::report_json(options.error());
  const auto log = (*engine)->open_log(options->logs.front().name);
  if (!log) return tools::report_json(log.error());
  tools::print_json({{"ready", true}, {"replica", options->replica.value}, {"pid", getpid()}});
  std::atomic<bool> stop{false};
  std::thread application([&] { Application(**log, ***cells).run(stop); });
  tools::await_end(signals, true);
  stop.store(true);
  application.join();
  server->reset();
  (*engine)->close();
  return 0;
}

}  // namespace caisson::bench
