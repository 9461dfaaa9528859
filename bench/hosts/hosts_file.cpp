// SPDX-License-Identifier: BSD-3-Clause
#include "bench/hosts/hosts_file.hpp"

#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <string_view>
#include <utility>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/config/toml_reader.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

using Clock = std::chrono::steady_clock;
using config::Table;
using std::chrono::milliseconds;

constexpr size_t kHostsMax = config::kVotersMax;
// Printed before a command's output. Text before this line is a greeting of the host's shell.
constexpr const char* kAnswer = "caisson-answers:";
constexpr int64_t kLookMs = 200;
constexpr size_t kLastWords = 2'000;

void read_text_of_some(Table& table, std::string_view name, std::string& to) {
  std::string text;
  if (!table.text(name, text)) return;
  if (text.empty()) {
    table.findings().refuse(table.key(name), "is empty: write something, or leave it out");
  } else {
    to = text;
  }
}

// The text becomes part of shell commands, so it may only have characters without a meaning there.
bool is_plain(const std::string& text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || std::string_view("/._-:%@").contains(static_cast<char>(c));
  });
}

void read_plain(Table& table, std::string_view name, std::string& to) {
  read_text_of_some(table, name, to);
  if (is_plain(to)) return;
  table.findings().refuse(table.key(name),
                          "has characters that mean something to a shell: use letters, digits and "
                          "/ . _ - : % @");
}

void read_host(Table& table, BenchHost& host) {
  read_text_of_some(table, "name", host.name);
  if (host.name.empty()) table.missing("name", "write what the launcher calls it");
  read_plain(table, "address", host.address);
  if (host.address.empty()) {
    host.address = host.name;
    if (!is_plain(host.name)) table.missing("address", "the name can be none: write it");
  }
  if (uint16_t core = 0; table.number("core", core, 0, config::kCoreMax)) host.cores = {core};
  read_plain(table, "device", host.device);
  read_plain(table, "scratch_device", host.scratch_device);
  if (host.scratch_device == host.device && !host.device.empty()) {
    table.findings().refuse(table.key("scratch_device"),
                            "is the device of the ring: name another one");
  }
}

void read_host_dpdk(Table& table, FabricKind fabric, BenchHost& host) {
  config::with_table(table, "dpdk", [&](Table& dpdk) { config::read_dpdk(dpdk, host.dpdk); });
  EngineOptions node;
  node.fabric = fabric;
  node.dpdk = host.dpdk;
  if (const auto wrong = config::find_dpdk_violation(node))
    table.findings().refuse(table.key(wrong->key), wrong->sentence);
}

void read_host_verbs(Table& table, const VerbsOptions& of_all, BenchHost& host) {
  host.verbs = of_all;
  config::with_table(table, "verbs", [&](Table& verbs) { config::read_verbs(verbs, host.verbs); });
  if (host.verbs.address.empty() && host.verbs.device.empty()) host.verbs.address = host.address;
}

void read_hosts(Table& root, HostsFile& hosts) {
  const auto refuse = [&](std::string_view name, const std::string& sentence) {
    root.findings().refuse(root.key(name), sentence);
  };
  root.words("launcher", hosts.launcher, R"(["ssh", "{host}", "{command}"])");
  if (std::none_of(hosts.launcher.begin(), hosts.launcher.end(),
                   [](const std::string& word) { return word.contains("{command}"); })) {
    refuse("launcher", "has no word {command}: say where the command goes");
  }
  read_text_of_some(root, "program", hosts.program);
  root.number_within("port", hosts.port, 1024, 65'000);
  root.choice("fabric", hosts.fabric, {FabricKind::shm, FabricKind::verbs, FabricKind::dpdk});
  root.choice("persistence", hosts.persistence,
              {PersistenceMode::emulated, PersistenceMode::real, PersistenceMode::disk});
  if (hosts.persistence == PersistenceMode::disk && hosts.fabric != FabricKind::verbs) {
    refuse("persistence",
           "\"disk\" needs fabric = \"verbs\" here; 'caisson bench tcp' measures TCP");
  }
  // No adapter can pin a file on a disk.
  if (hosts.fabric == FabricKind::verbs && hosts.persistence != PersistenceMode::disk)
    hosts.directory = "/dev/shm";
  read_plain(root, "directory", hosts.directory);
  if (hosts.directory.front() != '/') {
    refuse("directory", "does not begin with /: write the whole path");
  }
  root.choice("persists_by", hosts.verbs.persists_by,
              {RemotePersistence::automatic, RemotePersistence::flush,
               RemotePersistence::read_after_write, RemotePersistence::target_flush});
  root.flag("past_caches", hosts.verbs.past_caches);
  root.number_within("traffic_class", hosts.verbs.traffic_class, 0, config::kTrafficClassMax);
  root.number_within("service_level", hosts.verbs.service_level, 0, config::kServiceLevelMax);
  root.number_within("pkey", hosts.verbs.pkey, 0, config::kPartitionKeyMax);
  root.flag("post_singly", hosts.verbs.post_singly);
  root.flag("relaxed_ordering", hosts.verbs.relaxed_ordering);
  root.number_within("round_trip_us", hosts.round_trip_us, config::kRoundTripUsMin,
                     config::kRoundTripUsMax);
  root.words("ib_write_bw", hosts.bandwidth, R"(["-D", "8"])");
  config::for_each_table(root, "host", kHostsMax, [&](Table& table) {
    BenchHost host;
    read_host(table, host);
    read_host_dpdk(table, hosts.fabric, host);
    read_host_verbs(table, hosts.verbs, host);
    hosts.hosts.push_back(std::move(host));
  });
  if (hosts.hosts.empty()) {
    refuse("host",
           formatted("is missing: write a [[host]] for each of one to {} machines", kHostsMax));
  }
  root.finish();
}

std::string replaced(std::string word, const std::string& what, const std::string& by) {
  for (size_t at = word.find(what); at != std::string::npos; at = word.find(what, at + by.size())) {
    word.replace(at, what.size(), by);
  }
  return word;
}

}  // namespace

Result<HostsFile> parse_hosts(std::string_view text, std::string_view source) {
  HostsFile hosts;
  const auto read = config::read_toml(text, source, {}, "docs/operate/measuring.md",
                                      [&](Table& root) { read_hosts(root, hosts); });
  if (!read) return tl::unexpected(read.error());
  return hosts;
}

Result<HostsFile> load_hosts(const std::filesystem::path& path) {
  const auto text = tools::read_text(path);
  if (!text) return tl::unexpected(text.error());
  return parse_hosts(*text, path.string());
}

bool interruption_waits() {
  sigset_t pending;
  sigpending(&pending);
  return std::ranges::any_of(std::array{SIGINT, SIGTERM, SIGHUP}, [&](int number) {
    struct sigaction action {};
    sigaction(number, nullptr, &action);
    return sigismember(&pending, number) == 1 && action.sa_handler != SIG_IGN;
  });
}

Result<RemoteCommand> RemoteCommand::start(const HostsFile& hosts, const BenchHost& host,
                                           const std::string& command,
                                           const std::filesystem::path& errors) {
  tools::SpawnOptions options;
  options.arguments = {"/usr/bin/env"};
  const std::string marked = std::string("echo ") + kAnswer + "; " + command;
  for (const std::string& word : hosts.launcher) {
    options.arguments.push_back(replaced(replaced(word, "{host}", host.name), "{command}", marked));
  }
  options.error_file = errors;
  options.detached = false;
  auto spawned = tools::spawn(options);
  if (!spawned) return tl::unexpected(spawned.error());
  return RemoteCommand(host.name, std::move(*spawned), errors);
}

RemoteCommand::RemoteCommand(RemoteCommand&& other) noexcept
    : host_(std::move(other.host_)),
      spawned_(std::exchange(other.spawned_, tools::Spawned{})),
      errors_(std::move(other.errors_)) {}

RemoteCommand::~RemoteCommand() {
  if (spawned_.output_fd >= 0) close(spawned_.output_fd);
  if (spawned_.process.pid <= 0) return;
  (void)tools::send_signal(spawned_.process, SIGKILL);
  (void)waitpid(spawned_.process.pid, nullptr, 0);
}

Result<std::string> RemoteCommand::wait(milliseconds timeout) {
  const auto until = Clock::now() + timeout;
  std::string output;
  std::array<char, 65'536> piece;
  for (const bool cleans_up = interruption_waits();;) {
    if (!cleans_up && interruption_waits()) return fail(Code::closed, "interrupted");
    const auto left = std::chrono::duration_cast<milliseconds>(until - Clock::now()).count();
    pollfd waiting{spawned_.output_fd, POLLIN, 0};
    const int ready = ::poll(&waiting, 1, static_cast<int>(std::clamp<int64_t>(left, 0, kLookMs)));
    if (ready < 0 ? errno == EINTR : ready == 0 && left > 0) continue;
    if (ready <= 0) {
      return fail(Code::timed_out, formatted("{} has not ended a command within {} s", host_,
                                             timeout.count() / 1000));
    }
    const ssize_t n = ::read(spawned_.output_fd, piece.data(), piece.size());
    if (n <= 0) break;
    output.append(piece.data(), static_cast<size_t>(n));
  }
  if (const size_t greeted = output.find(kAnswer + std::string("\n")); greeted != output.npos) {
    output.erase(0, greeted + std::string_view(kAnswer).size() + 1);
  }
  int status = 0;
  const pid_t ended = waitpid(spawned_.process.pid, &status, 0);
  spawned_.process.pid = 0;
  if (ended > 0 && WIFEXITED(status) && WEXITSTATUS(status) == 0) return output;
  std::string words = tools::read_text(errors_).value_or("") + output;
  if (words.size() > kLastWords) words = words.substr(words.size() - kLastWords);
  // The text may begin within a character, so bytes outside ASCII are replaced.
  std::replace_if(
      words.begin(), words.end(), [](char c) { return static_cast<unsigned char>(c) >= 0x80; },
      '?');
  return fail(Code::io, "a command on " + host_ + " failed" +
                            (ended > 0 && WIFEXITED(status)
                                 ? formatted(" with exit code {}", WEXITSTATUS(status))
                                 : std::string()) +
                            (words.empty() ? "" : ": " + words));
}

Result<std::string> run_on(const HostsFile& hosts, const BenchHost& host,
                           const std::string& command, milliseconds timeout,
                           const std::filesystem::path& errors) {
  auto started = RemoteCommand::start(hosts, host, command, errors);
  if (!started) return tl::unexpected(started.error());
  return started->wait(timeout);
}

}  // namespace caisson::bench
