// SPDX-License-Identifier: BSD-3-Clause
// A program written against c187b790. It uses what the API has gained since 9bd5b93.
//   program write|check     in the directory that holds the unpacked data
// `write` made the RocksDB in R. `check` needs F and the nodes 1 and 2 of I running. It runs node 3
// of I, the mirror M and R itself, finds their data again, adds to it, and prints "ok".
#include <caisson/recipes.h>
#include <poll.h>

#include <caisson/caisson.hpp>
#include <caisson/mirror.hpp>
#include <caisson/named_requests.hpp>
#include <caisson/recipes/coordination.hpp>
#include <caisson/recipes/map.hpp>
#include <caisson/recipes/rocksdb.hpp>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <thread>

using namespace caisson;
using namespace caisson::recipes;
constexpr uint64_t kWait_ns = 30'000'000'000;
std::map<std::string, uint64_t> facts;

[[noreturn]] void give_up(const std::string& why) {
  std::cout << why << std::endl;
  std::_Exit(1);
}
#define EXPECT(...) \
  ((__VA_ARGS__) ? void() : give_up("line " + std::to_string(__LINE__) + ": " #__VA_ARGS__))
template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}
std::span<const std::byte> bytes_of(std::string_view text) {
  return std::as_bytes(std::span(text));
}
std::string payload(int n) {
  return std::string(1000 - std::to_string(n).size(), '0') + std::to_string(n);
}

void expect_entries(Subscription& entries, int first, int last) {
  Entry entry;
  for (int n = first; n <= last; ++n) {
    if (const Code code = entries.next_wait(entry, kWait_ns); code != Code::ok)
      give_up(entries.explain(code));
    EXPECT(std::string_view(reinterpret_cast<const char*>(entry.payload.data()),
                            entry.payload.size()) == payload(n));
  }
}

void with_client() {
  auto options = must(read_client_configuration("F/client.toml"));
  options.timeout_ns = options.no_quorum_after_ns = kWait_ns;
  options.on_log = [](std::string_view) {};
  auto client = must(Client::connect(options));
  {
    Log& log = *must(client->open_log("main"));
    const Token seen{Term{facts["seen_term"]}, Position{facts["seen_position"]}};
    auto entries = must(log.subscribe(Position{0}, {.seen = seen}));
    expect_entries(*entries, 701, 3000);
    EXPECT(seen < entries->seen());
    {
      const InterruptScope scope([] { return true; });
      Entry entry;
      EXPECT(entries->next_wait(entry, kNoDeadline) == Code::timed_out);
    }
    must(entries->contact());
    const Position then =
        must(log.position_at(std::chrono::system_clock::from_time_t(facts["time"])));
    expect_entries(*must(log.subscribe(then)), 1001, 1001);
    const LogOverview overview = must(log.ask_overview());
    EXPECT(overview.marks.trimmed.value == facts["trimmed"] &&
           overview.members.voters.lowest() == ReplicaId{1});
    must(log.ask_trimmable());
    EXPECT(
        must(must(client->open_log_at("main", ReplicaId{2}))->status()).archive.value().segments >
        1);

    auto appender = must(log.appender({.stop_at_refusal = true}));
    const Completion again = appender->append(bytes_of(payload(1501)), {.name = "order 17"});
    EXPECT(again.position.value == facts["named"] &&
           must(was_repeat(log, appender->last_identity(), again)));
    EXPECT(appender->append_async(bytes_of(payload(3001)), 1) == Code::ok);
    EXPECT(must(appender->flush_and_check(kWait_ns)) > overview.marks.committed);
    pollfd readable{must(entries->descriptor()), POLLIN, 0};
    EXPECT(poll(&readable, 1, 30'000) == 1);
    expect_entries(*entries, 3001, 3001);

    auto map = must(Map::open(*must(client->open_log("map"))));
    auto watch = must(map.watch_from("rooms/", Position{facts["version"]}));
    EXPECT(must(map.next_change(watch, kWait_ns)) ==
           Change{"rooms/7", "ada", Position{facts["version"]}});
    auto locks = must(Coordinator::open(*must(client->open_log("locks"))));
    const Session session = must(locks.open_session(kWait_ns));
    const Token of_dead_holder{Term{facts["lock_term"]}, Position{facts["lock_position"]}};
    EXPECT(of_dead_holder < must(locks.lock_or_outlast(session, "report", 0)));
    must(locks.close_session(session));
    EXPECT(client->state().connected());
  }
  EXPECT(client->close_within(kWait_ns) == Code::ok);
}

void with_c() {
  caisson_client_options options{};
  options.size = sizeof options;
  options.configuration_file = "F/client.toml";
  caisson_client* client;
  caisson_log* log;
  caisson_map* map;
  caisson_value value;
  EXPECT(caisson_client_open(&options, &client) == CAISSON_OK);
  EXPECT(caisson_client_open_log(client, "map", &log) == CAISSON_OK);
  EXPECT(caisson_map_open(log, nullptr, &map) == CAISSON_OK);
  EXPECT(caisson_map_get(map, {"\0\xff\n", 3}, &value) == CAISSON_OK && value.bytes.size == 256);
  caisson_map_free(map);
  EXPECT(caisson_client_close_within(client, kWait_ns) == CAISSON_OK);
  caisson_client_free(client);
}

void with_engine_and_mirror() {
  auto options = must(read_configuration("I/node-3/node.toml"));
  EXPECT(options.persistence == PersistenceMode::disk &&
         options.logs[0].absent == AbsentPolicy::demote);
  EXPECT(!options.logs[0].archive.empty() && options.logs[1].retention_bytes == 512 << 10);
  options.choose_fabric(FabricKind::tcp);
  options.server.enabled = true;
  options.log_level = "off";
  auto engine = must(Engine::open(options));
  EXPECT(engine->wait_ready(kWait_ns) == Code::ok);
  Log& log = *must(engine->open_log("main"));
  expect_entries(*must(log.subscribe(Position{0})), 301, 1600);
  {  // `caisson append --stream 7` has written the lines. The log compares the last two.
    auto appender =
        must(log.appender({.client = 7, .resume = true, .forward = true, .compare_last = 2}));
    for (int n : {1599, 1600, 1601})
      EXPECT(appender->append(bytes_of(payload(n))).code == Code::ok);
  }
  for (int look = 0; must(engine->status()).health.value_or(monitoring::Health{}).level != "green";
       ++look) {
    EXPECT(look < 300);
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  EXPECT(must(engine->metrics()).find("caisson_") != std::string::npos);

  MirrorOptions of_mirror = must(read_mirror_configuration("M/mirror/mirror.toml"));
  of_mirror.log_level = "off";
  auto mirror = must(Mirror::open(of_mirror));
  EXPECT(mirror->wait_ready(kWait_ns) == Code::ok);
  expect_entries(*must(mirror->subscribe("main", Position{0})), 1,
                 1601);  // only it has the first 300
  EXPECT(must(mirror->status()).logs.at(0).skipped_entries == 0);
  mirror->close();
  EXPECT(engine->close_within(kWait_ns) == Code::ok);
}

void with_rocksdb(bool write) {
  auto replica = must(RocksReplica::open(must(read_configuration("R/replica-1/node.toml")),
                                         {.directory = "R/rocksdb"}));
  RocksOpenOptions options{.import_from = "plain", .transactions = rocksdb::TransactionDBOptions()};
  options.rocksdb.create_if_missing = true;
  if (write) {
    rocksdb::DB* plain;
    EXPECT(rocksdb::DB::Open(options.rocksdb, "plain", &plain).ok() &&
           plain->Put({}, "imported", "1").ok());
    delete plain;
  }
  auto database = must(replica->open_database(options));
  if (write) {
    rocksdb::Transaction* open = database->transaction_db()->BeginTransaction({});
    EXPECT(open->SetName("open").ok() && open->Put("prepared", "2").ok() && open->Prepare().ok());
    delete open;
    return;
  }
  std::vector<rocksdb::Transaction*> prepared;
  database->transaction_db()->GetAllPreparedTransactions(&prepared);
  EXPECT(prepared.size() == 1 && prepared[0]->Commit().ok());
  delete prepared[0];
  database.reset();
  database = must(replica->open_database({.read_only = true}));
  std::string value;
  EXPECT(database->db().Get({}, "imported", &value).ok() && value == "1");
  EXPECT(database->db().Get({}, "prepared", &value).ok() && value == "2");
}

int main(int argc, char** argv) {
  if (argc != 2) give_up("usage: program write|check");
  const bool write = std::string_view(argv[1]) == "write";
  std::ifstream file("facts");
  for (std::string name; file >> name;) file >> facts[name];
  if (!write) {
    with_client();
    with_c();
    with_engine_and_mirror();
  }
  with_rocksdb(write);
  std::cout << "ok\n";
}
