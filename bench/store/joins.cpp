// SPDX-License-Identifier: BSD-3-Clause
#include <fstream>
#include <future>
#include <sstream>
#include <thread>

#include "base/deadline.hpp"
#include "base/text.hpp"
#include "bench/store/bare_copy.hpp"
#include "bench/store/run.hpp"

namespace caisson::bench {

namespace {

constexpr std::chrono::milliseconds kJoinLook{200};

struct StoreJoin {
  uint64_t transfers = 0;
  double bytes_per_s = 0;
  double bare_bytes_per_s = 0;        // under the same load
  uint64_t further_memory_bytes = 0;  // the most that a process has gained, beyond its rings
};

// A minute, and the time of the state at 5 MB/s.
uint64_t patience_ns_of(const StoreCluster& cluster) {
  return 60'000'000'000 + 200 * cluster.options.state_bytes;
}

// One writer of commands of 4 KiB runs beside `work`, and never pauses.
Result<Json> under_load(recipes::Store& store, const std::function<Result<void>()>& work) {
  auto worked = std::async(std::launch::async, work);
  const std::string command(4096, 'l');
  std::vector<uint64_t> times_ns;
  uint64_t failed = 0;
  while (worked.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    const uint64_t begun_ns = monotonic_ns();
    if (!store.submit(command)) ++failed;
    times_ns.push_back(monotonic_ns() - begun_ns);
  }
  return worked.get().map([&] {
    return Json{{"commands", times_ns.size()},
                {"failed", failed},
                {"latency", latency_json(percentiles_of(times_ns))}};
  });
}

Result<void> await_step(const StoreCluster& cluster, const std::string& step,
                        const std::function<bool()>& done) {
  for (const uint64_t deadline_ns = deadline_in(patience_ns_of(cluster)); !done();) {
    cluster.progress(step);
    if (const auto error = cluster.store->status().error) return tl::unexpected(*error);
    if (has_passed(deadline_ns))
      return fail(Code::timed_out, step + " takes too long: choose a smaller --state-bytes");
    std::this_thread::sleep_for(kJoinLook);
  }
  return {};
}

// Rings are shared memory, and so do not count.
uint64_t memory_of(pid_t process) {
  std::ifstream status(formatted("/proc/{}/status", process));
  uint64_t kib = 0;
  for (std::string word; status >> word;) {
    if (word == "RssAnon:") status >> kib;
  }
  return kib << 10;
}

Result<void> admit(const StoreCluster& cluster, ReplicaId id, const tools::Spawned& node,
                   StoreJoin& join) {
  std::map<pid_t, uint64_t> before_bytes{{node.process.pid, memory_of(node.process.pid)}};
  for (const pid_t voter : cluster.voters) before_bytes[voter] = memory_of(voter);
  Log& log = cluster.store->log();
  uint64_t transfer_ns = 0;
  return await_step(cluster, "admitting a new member",
                    [&] {
                      const Members members = log.members();
                      if (!(members.voters | members.joining).has(id))
                        (void)log.change_members({.add = just(id)}, 100'000'000);
                      for (const auto& [process, bytes] : before_bytes)
                        join.further_memory_bytes = std::max(
                            join.further_memory_bytes, std::max(memory_of(process), bytes) - bytes);
                      if (!members.voters.has(id)) return false;
                      std::istringstream(tools::read_line(node.output_fd, 100).value_or("")) >>
                          join.transfers >> transfer_ns;
                      return transfer_ns != 0;
                    })
      .map([&] {
        join.bytes_per_s = 1e9 * static_cast<double>(cluster.options.state_bytes) /
                           static_cast<double>(transfer_ns);
      });
}

Result<void> copy_bare(const StoreCluster& cluster, const std::filesystem::path& to,
                       StoreJoin& join) {
  cluster.progress("a bare copy");
  std::error_code error;
  const std::filesystem::directory_iterator file(
      cluster.layout().data(ReplicaId{2}) / "snapshot/main/files", error);
  if (file == end(file)) return fail(Code::internal, "replica 2 has no snapshot");
  return read_configuration(cluster.layout().configuration(ReplicaId{2}))
      .and_then([&](const EngineOptions& node) { return bare_copy_rate(node.tls, *file, to); })
      .map([&](double rate) { join.bare_bytes_per_s = rate; });
}

}  // namespace

Result<Json> grow_state(StoreCluster& cluster) {
  recipes::Store& store = *cluster.store;
  const auto grown =
      store.submit(recipes::as_text(std::as_bytes(std::span(&cluster.options.state_bytes, 1))));
  if (!grown) return tl::unexpected(grown.error());
  return under_load(store, [&] {
    return await_step(cluster, "saving the state",
                      [&] { return store.log().marks().trimmed >= grown->token.position; });
  });
}

Result<Json> measure_join(StoreCluster& cluster, ReplicaId id) {
  recipes::Store& store = *cluster.store;
  const std::filesystem::path home = cluster.layout().home(id);
  StoreJoin join;
  auto load = under_load(store, [&] { return copy_bare(cluster, home / "copy", join); });
  std::error_code ignored;  // the end of the run removes the files, too
  remove(home / "copy", ignored);
  {
    PeerProcesses spare;
    const auto node = load ? cluster.start(id, spare) : tl::unexpected(load.error());
    if (!node) return tl::unexpected(node.error());
    load = under_load(store, [&] { return admit(cluster, id, *node, join); });
    if (!load) return tl::unexpected(load.error());
  }
  remove_all(home, ignored);
  return await_step(cluster, "removing the new member",
                    [&] {
                      return store.log().change_members({.remove = just(id)}, 1'000'000'000) ==
                             Code::ok;
                    })
      .map([&] {
        return Json{{"transfers", join.transfers},
                    {"bytes_per_s", join.bytes_per_s},
                    {"bare_bytes_per_s", join.bare_bytes_per_s},
                    {"further_memory_bytes", join.further_memory_bytes},
                    {"load", *load}};
      });
}

}  // namespace caisson::bench
