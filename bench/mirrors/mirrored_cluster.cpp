// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/mirrored_cluster.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/config/mirror_config.hpp"
#include "tools/shared/bench_program.hpp"
#include "tools/shared/files.hpp"

namespace caisson::bench {

namespace {

constexpr uint64_t kStartsWithinMs = 60'000;
constexpr ReplicaId kFarStandby{kMirroredVoters + 1};
// The mirrors of one run share all of this memory.
constexpr uint64_t kMirrorRingsBytes = uint64_t{2} << 30;
constexpr uint64_t kMirrorRingBytesMax = uint64_t{64} << 20;

void end_for_good(const tools::Spawned& spawned) {
  (void)tools::send_signal(spawned.process, SIGKILL);  // it may have been killed before
  waitpid(spawned.process.pid, nullptr, 0);
  close(spawned.output_fd);
}

}  // namespace

Result<std::unique_ptr<MirroredCluster>> MirroredCluster::start(const MadeNetwork& network,
                                                                MirroredClusterOptions options) {
  std::unique_ptr<MirroredCluster> cluster(new MirroredCluster(network, std::move(options)));
  return tools::make_directories(cluster->options_.directory)
      .and_then([&] { return cluster->start_members(); })
      .and_then([&] { return cluster->start_mirrors(); })
      .map([&] { return std::move(cluster); });
}

MirroredCluster::~MirroredCluster() {
  last_.reset();
  client_.reset();
  // All stop first, so that none looks for another source.
  for (const auto& [host, spawned] : running_) (void)tools::send_signal(spawned.process, SIGSTOP);
  for (const auto& [host, spawned] : running_) end_for_good(spawned);
  std::error_code ignored;
  std::filesystem::remove_all(options_.directory, ignored);
}

size_t MirroredCluster::host_of(ReplicaId id) const {
  return id == kFarStandby ? options_.standby_host : options_.first_host + id.value - 1;
}

std::string MirroredCluster::file_of(ReplicaId id) const {
  return options_.directory / formatted("D/node-{}/node.toml", id);
}

TlsOptions MirroredCluster::tls() const {
  const std::filesystem::path home = options_.directory / "D/node-1";
  return {true, home / "authority.crt", home / "node.crt", home / "node.key"};
}

Result<void> MirroredCluster::command(std::vector<std::string> words) const {
  return tools::program_beside(tools::kNodeProgram).and_then([&](const std::string& program) {
    words.insert(words.begin(), program);
    return run_to_end(words, options_.directory);
  });
}

Result<void> MirroredCluster::launch(size_t host, std::vector<std::string> words) {
  const auto program = tools::program_beside(tools::kNodeProgram);
  if (!program) return tl::unexpected(program.error());
  words.insert(words.begin(), *program);
  words.emplace_back("--with-parent");
  if (const auto old = running_.extract(host)) end_for_good(old.mapped());
  const MadeNetwork::At there(network_, host);
  const std::filesystem::path errors = options_.directory / formatted("host-{}.log", host);
  const auto spawned = tools::spawn({std::move(words), errors, false, {}});
  if (!spawned) return tl::unexpected(spawned.error());
  running_.emplace(host, *spawned);
  if (tools::read_line(spawned->output_fd, kStartsWithinMs)) return {};
  return fail(Code::io, formatted("the program on host {} does not start: {}", host,
                                  tools::read_text(errors).value_or("")));
}

Result<void> MirroredCluster::start_node(ReplicaId id, bool create) {
  std::vector<std::string> words{"node", "--config", file_of(id)};
  if (create) words.emplace_back("--create");
  return launch(host_of(id), std::move(words));
}

Result<void> MirroredCluster::start_members() {
  std::vector<std::string> init{"cluster",
                                "init",
                                "--dir",
                                options_.directory / "D",
                                "--no-archive",
                                "--ring-bytes",
                                "64MiB",
                                "--persistence",
                                std::string(config::name(options_.persistence))};
  for (size_t i = 0; i < kMirroredVoters; ++i)
    init.push_back(MadeNetwork::address(options_.first_host + i));
  const bool has_standby = options_.standby_host != 0;
  if (has_standby)
    init.insert(init.end(), {"--standby", MadeNetwork::address(options_.standby_host)});
  auto done = command(init);
  if (done && has_standby) {
    done = config::load_config(file_of(kFarStandby)).and_then([&](EngineOptions standby) {
      standby.directory = options_.standby_directory;
      return tools::write_text(file_of(kFarStandby), config::to_toml(standby));
    });
  }
  for (uint8_t id = 1; done && id <= kMirroredVoters + (has_standby ? 1 : 0); ++id)
    done = start_node(ReplicaId{id}, true);
  if (done && has_standby) {
    done = command({"member", "add", "--config", client_file(), "--standby", "--replica",
                    std::to_string(kFarStandby.value)});
  }
  return done.and_then([&] { return await_health(); })
      .and_then([&] { return Client::connect(client_file()); })
      .and_then([&](auto client) { return (client_ = std::move(client))->open_log("main"); })
      .map([&](Log* log) { log_ = log; });
}

Result<void> MirroredCluster::await_health() {
  const uint64_t end_ns = monotonic_ns() + kStartsWithinMs * 1'000'000;
  while (!command({"status", "--config", client_file(), "--strict"})) {
    if (monotonic_ns() > end_ns)
      return fail(Code::timed_out, "the members are not in step: is this machine overloaded?");
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return {};
}

Result<void> MirroredCluster::start_mirrors() {
  if (options_.mirrors == 0) return {};
  const uint64_t ring_bytes =
      std::min(kMirrorRingBytesMax, std::bit_floor(kMirrorRingsBytes / options_.mirrors));
  std::vector<std::string> init{
      "mirror",       "init",
      "--config",     file_of(ReplicaId{1}),
      "--out",        options_.directory / "M",
      "--fan-out",    std::to_string(std::max<size_t>(options_.fan_out, 1)),
      "--ring-bytes", std::to_string(ring_bytes)};
  for (size_t i = 0; i < options_.mirrors; ++i)
    init.push_back(MadeNetwork::address(host_of_mirror(i)));
  auto done = command(init);
  for (size_t i = 0; done && i < options_.mirrors; ++i) done = start_mirror(i);
  if (!done || last_ == nullptr || last_->wait_ready(kStartsWithinMs * 1'000'000) == Code::ok)
    return done;
  return fail(Code::timed_out, "the last mirror finds no source: " + last_->status_json());
}

Result<void> MirroredCluster::start_mirror(size_t index) {
  const size_t host = host_of_mirror(index);
  const std::string file =
      options_.directory / ("M/mirror-" + MadeNetwork::address(host)) / "mirror.toml";
  auto mirror = config::load_mirror_config(file);
  if (!mirror) return tl::unexpected(mirror.error());
  if (options_.fan_out == 0) {
    const std::string leader = MadeNetwork::address(host_of(log_->leadership().leader)) + ":";
    std::erase_if(mirror->sources,
                  [&](const std::string& one) { return !one.starts_with(leader); });
    if (auto written = tools::write_text(file, config::to_toml(*mirror)); !written) return written;
  }
  if (index + 1 < options_.mirrors || !options_.last_is_embedded)
    return launch(host, {"mirror", "run", "--config", file});
  mirror->log_level = "off";
  const MadeNetwork::At there(network_, host);
  return Mirror::open(*mirror).map([&](auto opened) { last_ = std::move(opened); });
}

Result<void> MirroredCluster::signal_mirror(size_t index, int signal) {
  return tools::send_signal(running_.at(host_of_mirror(index)).process, signal);
}

Result<uint64_t> MirroredCluster::kill_voter(ReplicaId id) {
  if (id == ReplicaId{}) return fail(Code::no_quorum, "the voters have no leader");
  uint64_t sent_ns = 0;
  return tools::send_signal(running_.at(host_of(id)).process, SIGKILL, &sent_ns).map([&] {
    return sent_ns;
  });
}

}  // namespace caisson::bench
