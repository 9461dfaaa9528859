// SPDX-License-Identifier: BSD-3-Clause
// Measures synchronous puts of RocksDB on three replicas, beside RocksDB alone. The arguments are
// parsed by hand, because CLI11 would take longer to compile than all the rest.
#include <algorithm>
#include <bit>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <string_view>
#include <vector>

#include "bench/rocksdb/local_cluster.hpp"
#include "bench/rocksdb/open_into.hpp"

namespace caisson::bench {

namespace {

using Clock = std::chrono::steady_clock;

constexpr const char* kHelp =
    R"(Measures puts with sync = true: RocksDB alone, and RocksDB on three replicas in this process.
One thread writes. The two take turns, each round with a new database.

Usage: caisson-rocksdb-bench [OPTIONS]
  --dir DIRECTORY    where to put the files, which are removed afterwards (/dev/shm)
  --puts N           timed puts in each round, after a tenth as many untimed ones (1000000)
  --value-bytes N    size of a value; a key has 8 bytes (64)
  --rounds N         the report has the median of each figure over the rounds (5)
  --json             prints one JSON object, with the figures of every round
  -h, --help         prints this text

Exit: 0 measured, 1 failed, 2 bad usage
)";

struct Settings {
  std::string directory = "/dev/shm";
  uint64_t puts = 1'000'000;
  uint64_t value_bytes = 64;
  uint64_t rounds = 5;
  bool json = false;
  bool help = false;
};

struct Figures {
  double puts_per_s = 0;
  double p50_ns = 0;
  double p99_ns = 0;
};

Result<Settings> parse(int argc, char** argv) {
  Settings settings;
  for (int i = 1; i < argc; ++i) {
    const std::string option = argv[i];
    const auto number = [&](uint64_t& out, uint64_t most) -> Result<void> {
      const std::string_view text = ++i < argc ? argv[i] : "";
      const auto [end, error] = std::from_chars(text.begin(), text.end(), out);
      if (error == std::errc{} && end == text.end() && out >= 1 && out <= most) return {};
      return fail(Code::invalid, option + " needs a number from 1 to " + std::to_string(most));
    };
    Result<void> taken;
    if (option == "--json") {
      settings.json = true;
    } else if (option == "--help" || option == "-h") {
      settings.help = true;
    } else if (option == "--dir") {
      if (++i == argc) return fail(Code::invalid, "--dir needs a directory");
      settings.directory = argv[i];
    } else if (option == "--puts") {
      taken = number(settings.puts, 100'000'000);
    } else if (option == "--value-bytes") {
      taken = number(settings.value_bytes, 16 << 20);
    } else if (option == "--rounds") {
      taken = number(settings.rounds, 1000);
    } else {
      return fail(Code::invalid, option + " is no option. --help lists the options");
    }
    if (!taken) return tl::unexpected(taken.error());
  }
  return settings;
}

rocksdb::Options database_options() {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kNoCompression;
  return options;
}

Result<Figures> measure(rocksdb::DB& db, const Settings& settings) {
  rocksdb::WriteOptions how;
  how.sync = true;
  const std::string value(settings.value_bytes, 'v');
  const uint64_t untimed = settings.puts / 10;
  std::vector<int64_t> times_ns(settings.puts);
  auto began = Clock::now();
  auto last = began;
  for (uint64_t i = 0; i < untimed + settings.puts; ++i) {
    if (i == untimed) began = last = Clock::now();
    const uint64_t key = std::byteswap(i);
    const auto status = db.Put(how, {reinterpret_cast<const char*>(&key), sizeof key}, value);
    if (!status.ok()) return fail(Code::io, "a put failed: " + status.ToString());
    const auto now = Clock::now();
    if (i >= untimed) times_ns[i - untimed] = std::chrono::nanoseconds(now - last).count();
    last = now;
  }
  std::sort(times_ns.begin(), times_ns.end());
  const double seconds = std::chrono::duration<double>(last - began).count();
  return Figures{static_cast<double>(settings.puts) / seconds,
                 static_cast<double>(times_ns[times_ns.size() / 2]),
                 static_cast<double>(times_ns[times_ns.size() * 99 / 100])};
}

Result<Figures> run_alone(const std::string& directory, const Settings& settings) {
  std::unique_ptr<rocksdb::DB> db;
  const auto status = open_into(db, [&](auto out) {
    return rocksdb::DB::Open(database_options(), directory + "/alone", out);
  });
  if (!status.ok()) return fail(Code::io, "RocksDB cannot open a database: " + status.ToString());
  return measure(*db, settings);
}

Result<Figures> run_replicated(const std::string& directory, const Settings& settings) {
  LocalCluster cluster{.directory = directory};
  Result<void> made = cluster.choose_ports();
  for (int id = 1; made && id <= LocalCluster::kReplicas; ++id) {
    made = Engine::create(cluster.options(id));
  }
  if (!made) return tl::unexpected(made.error());
  std::vector<std::unique_ptr<recipes::RocksReplica>> replicas;
  for (int id = 1; id <= LocalCluster::kReplicas; ++id) {
    auto replica = cluster.open(id);
    if (!replica) return tl::unexpected(replica.error());
    replicas.push_back(std::move(*replica));
  }
  for (size_t attempt = 0;; ++attempt) {
    for (const auto& other : replicas) {
      if (other != replicas[0]) (void)other->log().hand_over(ReplicaId{1}, 1'000'000'000);
    }
    const auto database =
        replicas[0]->open_database({.rocksdb = database_options(), .lead_timeout_ns = 20'000'000});
    if (database) return measure((*database)->db(), settings);
    const Code code = database.error().code;
    if ((code != Code::not_leader && code != Code::fenced) || attempt == 1000) {
      return tl::unexpected(database.error());
    }
  }
}

// Gives `run` a new directory, and removes it afterwards.
Result<void> add_round(Result<Figures> (*run)(const std::string&, const Settings&),
                       const Settings& settings, std::vector<Figures>& rounds) {
  std::string directory = settings.directory + "/caisson-rocksdb-bench-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) {
    return fail(Code::io, "cannot create a directory in " + settings.directory +
                              ". Name a writable directory with --dir");
  }
  const auto figures = run(directory, settings);
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  if (!figures) return tl::unexpected(figures.error());
  rounds.push_back(*figures);
  return {};
}

Figures median_of(const std::vector<Figures>& rounds) {
  Figures median;
  for (const auto field : {&Figures::puts_per_s, &Figures::p50_ns, &Figures::p99_ns}) {
    std::vector<double> values(rounds.size());
    for (size_t i = 0; i < rounds.size(); ++i) values[i] = rounds[i].*field;
    std::sort(values.begin(), values.end());
    median.*field = values[values.size() / 2];
  }
  return median;
}

void print_json(const char* name, const std::vector<Figures>& rounds) {
  const auto print = [](const char* before, const Figures& figures, const char* after) {
    std::printf(R"(%s{"puts_per_s":%.0f,"p50_ns":%.0f,"p99_ns":%.0f%s)", before, figures.puts_per_s,
                figures.p50_ns, figures.p99_ns, after);
  };
  std::printf(R"("%s":)", name);
  print("", median_of(rounds), R"(,"rounds":[)");
  for (size_t i = 0; i < rounds.size(); ++i) print(i == 0 ? "" : ",", rounds[i], "}");
  std::printf("]},");
}

void report(const Settings& settings, const std::vector<Figures>& alone_rounds,
            const std::vector<Figures>& replicated_rounds) {
  const Figures alone = median_of(alone_rounds);
  const Figures replicated = median_of(replicated_rounds);
  const Figures ratio{replicated.puts_per_s / alone.puts_per_s, replicated.p50_ns / alone.p50_ns,
                      replicated.p99_ns / alone.p99_ns};
  if (settings.json) {
    std::printf(R"({"puts":%lu,"value_bytes":%lu,)", settings.puts, settings.value_bytes);
    print_json("alone", alone_rounds);
    print_json("replicated", replicated_rounds);
    std::printf(R"("puts_per_s_ratio":%.3f,"p50_ratio":%.3f})"
                "\n",
                ratio.puts_per_s, ratio.p50_ns);
    return;
  }
  std::printf("%-16s %10s %10s %10s\n", "", "puts/s", "p50 ns", "p99 ns");
  for (const auto& [name, row] :
       {std::pair{"RocksDB alone", alone}, {"three replicas", replicated}}) {
    std::printf("%-16s %10.0f %10.0f %10.0f\n", name, row.puts_per_s, row.p50_ns, row.p99_ns);
  }
  std::printf("%-16s %10.2f %10.2f %10.2f\n", "ratio", ratio.puts_per_s, ratio.p50_ns,
              ratio.p99_ns);
}

int complain(const Error& error, int exit_code) {
  std::fprintf(stderr, "caisson-rocksdb-bench: %s\n", error.message.c_str());
  return exit_code;
}

}  // namespace

}  // namespace caisson::bench

int main(int argc, char** argv) {
  using namespace caisson::bench;
  const auto settings = parse(argc, argv);
  if (!settings) return complain(settings.error(), 2);
  if (settings->help) return std::fputs(kHelp, stdout) < 0 ? 1 : 0;
  std::vector<Figures> alone;
  std::vector<Figures> replicated;
  for (uint64_t round = 0; round < settings->rounds; ++round) {
    auto done = add_round(run_alone, *settings, alone);
    if (done) done = add_round(run_replicated, *settings, replicated);
    if (!done) return complain(done.error(), 1);
  }
  report(*settings, alone, replicated);
  return 0;
}
