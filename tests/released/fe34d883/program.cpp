// SPDX-License-Identifier: BSD-3-Clause
// clang-format off
// A program written against fe34d883. It has the samples of the manual, and uses what the API has
// gained since c187b79.
//   program hello CLIENT.TOML                the sample of README.md
//   program first|whole NODE.TOML            the two programs of docs/use/api.md
//   program counter NODE.TOML                the sample of docs/use/store.md
//   program named CLIENT.TOML                appends with an idempotency key to the log `orders`
//   program logs CLIENT.TOML                 lists the logs of I, and creates and changes others
//   program store-write|store-check DIR      runs the three replicas of the store S, or of a restore
// The samples are as the manual shows them, but for their includes, their namespaces, and the
// `return 0` that only the real main() may leave out.
#include <caisson/catalogue.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <caisson/caisson.hpp>
#include <caisson/checkpointed_state.hpp>
#include <caisson/client.hpp>
#include <caisson/named_requests.hpp>
#include <caisson/recipes/coordination.hpp>
#include <caisson/recipes/store.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <iostream>
#include <map>
#include <span>
#include <string_view>
#include <thread>

namespace hello {

int main(int, char** argv) {
  auto client = caisson::Client::connect(argv[1]);
  auto log = client.and_then([](auto& c) { return c->open_log("main"); });
  auto appender = log.and_then([](auto* l) { return l->appender(); });
  if (!appender) { std::cerr << appender.error().message << '\n'; return 1; }
  const auto done = (*appender)->append(std::as_bytes(std::span("hello", 5)));  // once, also if the leader dies
  std::cout << name(done.code) << " at position " << done.position.value << '\n';
  return 0;
}

}  // namespace hello

namespace first {

int main(int, char** argv) {
  auto engine = caisson::Engine::open(argv[1]);  // one replica of a cluster, in this process
  if (!engine) {
    std::fprintf(stderr, "%s\n", engine.error().message.c_str());
    return 1;
  }
  if ((*engine)->wait_ready(10'000'000'000) != caisson::Code::ok) return 1;  // no leader within 10 s
  caisson::Log* log = *(*engine)->open_log("main");

  // Without `.forward`, only the leader appends. Elsewhere `appender` holds an error that names the leader.
  auto appender = log->appender({.client = 42, .resume = true});
  if (appender && (*appender)->last_identity().sequence == 0) {  // no earlier leader has appended it
    const std::string_view payload = "hello";
    const caisson::Completion done = (*appender)->append(std::as_bytes(std::span(payload)));
    // ok: persisted on a quorum, and done.token() is (term, position), a fencing token.
    if (done.code != caisson::Code::ok) std::fputs("not confirmed: left to the next leader\n", stderr);
  }

  auto entries = log->subscribe(caisson::Position{0});  // from the oldest entry, on any replica
  for (caisson::Entry entry; (*entries)->next_wait(entry, 2'000'000'000) == caisson::Code::ok;) {
    const auto* text = reinterpret_cast<const char*>(entry.payload.data());  // in place, in the ring
    std::printf("%.*s\n", static_cast<int>(entry.payload.size()), text);
  }
  return 0;
}

}  // namespace first

namespace whole {

using namespace caisson;
constexpr uint64_t kSecond_ns = 1'000'000'000;

std::span<const std::byte> bytes_of(std::string_view text) { return std::as_bytes(std::span(text)); }

Result<std::unique_ptr<Engine>> open_replica(const std::string& file) {
  auto options = read_configuration(file);
  if (!options) return tl::unexpected(options.error());
  options->logs[0].auto_apply = false;  // this program calls mark_applied() itself
  auto engine = Engine::open(*options);
  if (engine && (*engine)->wait_ready(60 * kSecond_ns) != Code::ok) {
    return fail(Code::timed_out, "no leader within a minute");
  }
  return engine;
}

Code append_one(Appender& stream, std::string_view text, Position& position) {
  const Completion done = stream.append(bytes_of(text));
  position = done.position;
  return done.code;  // ok: a quorum has persisted the entry
}

Code append_many(Appender& stream, std::span<const std::string> texts) {
  std::array<Completion, 64> done;
  size_t sent = 0;
  for (size_t finished = 0; finished < texts.size();) {
    if (sent < texts.size()) {
      const Code code = stream.append_async(bytes_of(texts[sent]), /*tag=*/sent);
      if (code == Code::ok) {
        ++sent;
        continue;
      }
      if (code != Code::again) return code;
    }
    const size_t count = stream.completions_wait(done, 10 * kSecond_ns);
    if (count == 0) return Code::timed_out;
    for (size_t i = 0; i < count; ++i) {
      if (done[i].code != Code::ok) return done[i].code;
    }
    finished += count;
  }
  return Code::ok;
}

Code append_once(Log& log, uint64_t client, std::span<const std::string> operations) {
  auto stream = log.appender({.client = client, .resume = true});
  if (!stream) return stream.error().code;  // not_leader: call this at the leader
  for (uint64_t held = (*stream)->last_identity().sequence; held < operations.size(); ++held) {
    const Completion done = (*stream)->append(bytes_of(operations[held]));
    if (done.code != Code::ok) return done.code;  // call this again: nothing is appended twice
  }
  return Code::ok;
}

Code place_order(Appender& appender) {
  const auto order = std::as_bytes(std::span("two teas", 8));
  Completion first = appender.append(order, {.name = "order-4711"});
  for (int attempt = 0; first.code == Code::unsupported && attempt < 100; ++attempt) {  // a member has not answered yet
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    first = appender.append(order, {.name = "order-4711"});
  }
  const Completion again = appender.append(order, {.name = "order-4711"});
  if (first.code != Code::ok) std::puts(appender.explain(first.code).c_str());
  return again.code;  // if both are ok, again.token() == first.token()
}

Code append_transfer(Appender& stream) {
  const std::array payloads{bytes_of("debit 1 by 100"), bytes_of("credit 2 by 100")};
  const Code code = stream.append_batch_async(payloads, /*tag=*/1);
  if (code != Code::ok) return code;
  std::array<Completion, 1> done;
  return stream.completions_wait(done, 10 * kSecond_ns) == 1 ? done[0].code : Code::timed_out;
}

Code append_in_place(Appender& stream) {
  auto claim = stream.claim(/*payload_bytes=*/4096);
  if (!claim) return claim.error().code;
  const std::string_view text = "written in place";
  std::memcpy(claim->payload().data(), text.data(), text.size());
  const Code code = stream.submit(std::move(*claim), static_cast<uint32_t>(text.size()), /*tag=*/2);
  if (code != Code::ok) return code;
  std::array<Completion, 1> done;
  return stream.completions_wait(done, 10 * kSecond_ns) == 1 ? done[0].code : Code::timed_out;
}

Code print_entry(const Log& log, Position position) {
  std::vector<std::byte> payload;
  const Code code = log.read(position, payload);
  if (code != Code::ok) return code;
  std::printf("%.*s\n", static_cast<int>(payload.size()), reinterpret_cast<const char*>(payload.data()));
  return Code::ok;
}

Result<uint64_t> count_entries(Log& log) {
  const Result<Position> end = log.read_point(ReadPath::leader, 10 * kSecond_ns);
  if (!end) return tl::unexpected(end.error());
  auto entries = log.subscribe(Position{0});  // 0: from the oldest entry that the log still holds
  if (!entries) return tl::unexpected(entries.error());
  uint64_t count = 0;
  while ((*entries)->passed() < *end) {
    Entry entry;
    const Code code = (*entries)->next(entry);
    if (code == Code::ok) ++count;
    if (code != Code::ok && code != Code::not_yet) return fail(code, "the log cannot be read");
  }
  return count;
}

Code print_from(Log& log, Position from, int count) {
  auto entries = log.subscribe(from);
  if (!entries) return entries.error().code;  // trimmed: the log no longer holds this position
  for (Entry entry; count > 0; --count) {
    const Code code = (*entries)->next_wait(entry, 10 * kSecond_ns);
    if (code != Code::ok) return code;
    std::printf("%llu: %zu bytes\n", static_cast<unsigned long long>(entry.position.value), entry.payload.size());
  }
  return Code::ok;
}

struct Totals {
  uint64_t entries = 0;
  uint64_t bytes = 0;
};

Code keep_totals(Log& log, const std::string& file) {
  auto state = CheckpointedState::open(file, sizeof(Totals), PersistenceMode::emulated);
  if (!state) return state.error().code;
  Totals totals;
  const Checkpoint last = (*state)->load();
  if (!last.bytes.empty()) std::memcpy(&totals, last.bytes.data(), sizeof totals);  // empty: nothing was committed yet
  auto entries = log.subscribe(last.position + 1);
  if (!entries) return entries.error().code;
  for (Entry entry;;) {
    Code code = (*entries)->next_wait(entry, kNoDeadline);
    if (code != Code::ok) return code;  // closed: the engine has ended
    totals.entries += 1;
    totals.bytes += entry.payload.size();
    if (totals.entries % 100 != 0) continue;  // a snapshot after every 100 entries
    code = (*state)->commit(entry.position, std::as_bytes(std::span(&totals, 1)));
    if (code != Code::ok) return code;
    (void)log.mark_applied(entry.position);
    (void)log.trim(log.trimmable());  // only the leader trims; elsewhere this does nothing
  }
}

Code admit_learner(Log& log, ReplicaId id) {
  Code code = Code::not_found;  // the leader has not heard of its node yet
  for (int attempt = 0; code == Code::not_found && attempt < 100; ++attempt) {
    if (attempt > 0) std::this_thread::sleep_for(std::chrono::milliseconds(100));
    code = log.change_members({.learn = just(id)}, 30 * kSecond_ns);  // .add: as a voter; .remove: dismiss it
  }
  return code;
}

Code hand_over(Log& log) {
  ReplicaSet others = log.members().voters - just(log.leadership().leader);
  Code code = Code::not_found;
  for_each(others, [&](ReplicaId id) {
    if (code != Code::ok) code = log.hand_over(id, 10 * kSecond_ns);
  });
  return code;
}

Code print_events(Log& log) {
  auto events = log.events();
  if (!events) return events.error().code;
  for (LogEvent event; (*events)->next(event) == Code::ok;) {
    std::printf("%s: replica %d\n", std::string(name(event.kind)).c_str(), event.replica.value);
  }
  return Code::ok;
}

Code work(Log& log) {
  auto stream = log.appender({.await_leadership = true, .timeout_ns = kNoDeadline});
  if (!stream) return stream.error().code;
  const std::vector<std::string> texts(5000, "one of many");
  Position first;
  for (const Code code : {append_one(**stream, "hello", first), print_entry(log, first), print_from(log, first, 1),
                          append_many(**stream, texts), append_once(log, /*client=*/7, std::span(texts).first(10)),
                          append_transfer(**stream), place_order(**stream), print_events(log),
                          append_in_place(**stream), admit_learner(log, ReplicaId{4})}) {
    if (code != Code::ok) return code;
  }
  const auto count = count_entries(log);
  if (!count) return count.error().code;
  std::printf("the log holds %llu entries\n", static_cast<unsigned long long>(*count));
  return hand_over(log);
}

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const std::string file = argv[1];
  auto engine = open_replica(file);
  if (!engine) {
    std::fprintf(stderr, "%s\n", engine.error().message.c_str());
    return 1;
  }
  Log& log = **(*engine)->open_log("main");
  std::jthread totals([&] { (void)keep_totals(log, file + ".totals"); });
  Code code = work(log);
  while (code == Code::not_leader || code == Code::indefinite) code = work(log);  // another replica has taken over
  std::printf("%s\n", std::string(name(code)).c_str());
  (*engine)->close();  // ends the subscription of the other thread
  return code == Code::ok ? 0 : 1;
}

}  // namespace whole

namespace counter {

struct Counter final : caisson::recipes::StoreMachine {
  uint64_t count = 0;

  caisson::Result<std::string> apply(std::string_view command, caisson::Token) override {
    if (command != "next") return caisson::fail(caisson::Code::invalid, "write next");
    return std::to_string(++count);
  }
  Rest save(const std::filesystem::path& directory) override {
    if (!(std::ofstream(directory / "count") << count << std::flush)) throw std::runtime_error("cannot write the count");
    return {};  // nothing is left to do
  }
  void load(const std::filesystem::path& directory) override {
    count = 0;
    if (!is_empty(directory) && !(std::ifstream(directory / "count") >> count)) throw std::runtime_error("cannot read the count");
  }
};

int main(int, char** argv) {
  Counter counter;
  auto store = caisson::recipes::Store::open(argv[1], counter);  // the node.toml of this replica
  if (!store) { std::cerr << store.error().message << '\n'; return 1; }

  for (std::string line; std::getline(std::cin, line);) {
    if (line == "show") {
      const auto read = (*store)->read([&] { std::cout << counter.count << std::endl; });
      if (!read) std::cerr << read.error().message << '\n';
    } else {
      const auto answer = (*store)->submit(line);
      std::cout << (answer ? answer->bytes : answer.error().message) << std::endl;
    }
  }
  return 0;
}

}  // namespace counter

// The samples end here.

using namespace caisson;
using namespace caisson::recipes;
using whole::bytes_of;
namespace fs = std::filesystem;
constexpr uint64_t kWait_ns = 60'000'000'000;
constexpr uint64_t kMiB = 1 << 20;

[[noreturn]] void give_up(const std::string& why) {
  std::cerr << why << std::endl;
  std::_Exit(1);
}
#define EXPECT(...) ((__VA_ARGS__) ? void() : give_up("line " + std::to_string(__LINE__) + ": " #__VA_ARGS__))
#define SOON(...)                                                \
  for (int look = 0; !(__VA_ARGS__); ++look) {                   \
    if (look == 600) EXPECT(__VA_ARGS__);                        \
    std::this_thread::sleep_for(std::chrono::milliseconds(100)); \
  }
template <class T>
T must(Result<T> result) {
  if (!result) give_up(result.error().message);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}
std::string payload(int n) { return std::string(1000 - std::to_string(n).size(), '0') + std::to_string(n); }

std::unique_ptr<Client> client_of(const std::string& file) {
  auto options = must(read_client_configuration(file));
  options.timeout_ns = kWait_ns;
  return must(Client::connect(options));
}

// Prints the position of the entry, and "first" or "repeat".
void with_key(const std::string& file) {
  auto client = client_of(file);
  Log& log = *must(client->open_log("orders"));
  auto appender = must(log.appender());
  Completion done;
  SOON((done = appender->append(bytes_of(payload(1501)), {.name = "order 17"})).code != Code::unsupported);
  const bool repeat = must(was_repeat(log, appender->last_identity(), done));
  EXPECT(appender->append(bytes_of("other"), {.name = "order 17"}).code == Code::identity_reused);
  std::cout << done.position.value << (repeat ? " repeat\n" : " first\n");
}

void with_logs(const std::string& file) {
  auto client = client_of(file);
  const auto listed = [&](std::string_view log) -> std::optional<LogListing> {
    for (const LogListing& each : must(client->list_logs())) {
      if (each.name == log) return each;
    }
    return std::nullopt;
  };
  const ReplicaSet three = just(ReplicaId{1}) | just(ReplicaId{2}) | just(ReplicaId{4});
  EXPECT(listed("orders").value().settings.ring_bytes == 2 * kMiB);
  EXPECT(listed("recent").value().settings.retention_bytes == kMiB / 2);
  EXPECT(listed("local").value().settings.nodes == three);
  EXPECT(listed("parked").value().phase == LogPhase::removed && !listed("gone"));

  const auto twice = client->create_log("orders", {.ring_bytes = kMiB});
  EXPECT(!twice && twice.error().code == Code::exists);
  const Changed created = must(client->create_log("new", {.ring_bytes = kMiB, .archive = true, .nodes = three}));
  EXPECT(!created.adopted && listed("new").value().id > listed("parked").value().id);
  const Completion done = must(must(client->open_log("new"))->appender())->append(bytes_of("one tea"));
  EXPECT(done.code == Code::ok);
  EXPECT(must(client->resize_log("new", 2 * kMiB)).version > created.version);
  must(client->set_retention("new", {.bytes = 64 * kMiB, .accept_loss = true}));
  must(client->remove_log("new"));
  EXPECT(listed("new").value().phase == LogPhase::removed);
  must(client->restore_log("new"));
  const LogListing back = listed("new").value();
  EXPECT(back.phase == LogPhase::ready && back.settings.quorum == Quorums::majority);
  EXPECT(back.settings.ring_bytes == 2 * kMiB && back.settings.retention_bytes == 64 * kMiB);
  Log& log = *must(client->open_log("new"));
  std::vector<std::byte> bytes;
  SOON(log.read(done.position, bytes) == Code::ok);
  EXPECT(std::ranges::equal(bytes, bytes_of("one tea")));
  must(client->remove_log("new", /*for_good=*/true));
  EXPECT(!listed("new"));

  caisson_client_options options{};
  options.size = sizeof options;
  options.configuration_file = file.c_str();
  caisson_client* from_c;
  EXPECT(caisson_client_open(&options, &from_c) == CAISSON_OK);
  const caisson_log_listing* listings;
  size_t count;
  EXPECT(caisson_client_list_logs(from_c, &listings, &count) == CAISSON_OK);
  EXPECT(std::ranges::any_of(std::span(listings, count), [](const caisson_log_listing& each) {
    return std::string_view(each.name) == "orders" && each.phase == CAISSON_LOG_READY && each.ring_bytes == 2 * kMiB;
  }));
  caisson_log_settings settings{};
  settings.size = sizeof settings;
  settings.ring_bytes = kMiB;
  settings.archive = CAISSON_WITHOUT_ARCHIVE;
  caisson_changed changed{};
  EXPECT(caisson_client_create_log(from_c, "locks", &settings, &changed) == CAISSON_OK && changed.version > created.version);
  EXPECT(caisson_client_close_within(from_c, kWait_ns) == CAISSON_OK);
  caisson_client_free(from_c);

  auto locks = must(Coordinator::open(*must(client->open_log("locks")), {.timeout_ns = kWait_ns}));
  const Session holder = must(locks.open_session(kWait_ns)), next = must(locks.open_session(kWait_ns));
  must(locks.lock(holder, "report", 0));
  EXPECT(must(locks.enqueue(next, Contest::lock, "report")).holder.session == holder);
  must(locks.close_session(holder));
  SOON(locks.poll() && locks.standing(next, Contest::lock, "report").holder.session == next);
}

// It takes payload(1), payload(2), … in this order only, and keeps the last 20.
struct Recent final : StoreMachine {
  int count = 0;
  std::map<int, std::string> kept;
  std::optional<int> first_loaded;  // the count of the snapshot with which it has started

  Result<std::string> apply(std::string_view command, Token) override {
    if (command != payload(count + 1)) return fail(Code::invalid, "that is not the next command");
    kept[++count % 20] = command;
    return std::to_string(count);
  }
  Rest save(const fs::path& directory) override {
    return [directory, count = count, kept = kept] {
      fs::create_directory(directory / "kept");
      fs::create_directory(directory / "empty");
      EXPECT(std::ofstream(directory / "count") << count << std::flush);
      for (const auto& [key, value] : kept) EXPECT(std::ofstream(directory / "kept" / std::to_string(key)) << value << std::flush);
    };
  }
  void load(const fs::path& directory) override {
    count = 0;
    kept.clear();
    if (!fs::is_empty(directory)) {
      EXPECT(std::ifstream(directory / "count") >> count);
      EXPECT(fs::is_directory(directory / "empty") && fs::is_empty(directory / "empty"));
      for (const auto& file : fs::directory_iterator(directory / "kept"))
        EXPECT(std::ifstream(file.path()) >> kept[std::stoi(file.path().filename().string())]);
      expect_count(count);
    }
    if (!first_loaded) first_loaded = count;
  }
  void expect_count(int wanted) const {
    EXPECT(count == wanted && kept.size() == 20);
    for (int n = wanted - 19; n <= wanted; ++n) EXPECT(kept.at(n % 20) == payload(n));
  }
};

// The snapshot has 300 commands. 1,500 follow, which is more than the ring holds.
void with_store(const std::string& directory, bool write) {
  std::array<Recent, 3> machines;
  std::array<std::unique_ptr<Store>, 3> stores;
  for (int i = 0; i < 3; ++i) {
    const auto engine = must(read_configuration(directory + "/node-" + std::to_string(i + 1) + "/node.toml"));
    stores[i] = must(Store::open(engine, machines[i], {.log = "main", .timeout_ns = kWait_ns, .snapshot_after_bytes = 1024 * kMiB}));
  }
  const auto expect_everywhere = [&](int count) {
    for (int i = 0; i < 3; ++i) must(stores[i]->read([&] { machines[i].expect_count(count); }));
  };
  const auto submit = [&](int from, int through) {
    std::atomic<int> answered = from - 1;
    for (int n = from; n <= through; ++n) {
      must(stores[0]->submit_async(payload(n), [&answered, n](Result<Answer> answer) {
        EXPECT(must(std::move(answer)).bytes == std::to_string(n));
        ++answered;
      }));
    }
    SOON(answered == through);
    expect_everywhere(through);
  };
  const auto snapshot_and_trim = [&](Position old) {
    for (auto& each : stores) EXPECT(must(each->snapshot()) >= old);
    std::vector<std::byte> bytes;
    for (auto& each : stores) SOON(each->log().read(old, bytes) == Code::trimmed);
  };

  if (write) {
    const Position oldest = must(stores[0]->submit(payload(1))).token.position;
    submit(2, 300);
    snapshot_and_trim(oldest);
    submit(301, 1800);
    std::this_thread::sleep_for(std::chrono::seconds(2));  // for the archives
  } else {
    expect_everywhere(1800);
    for (int i = 0; i < 3; ++i) {
      must(stores[i]->read_stale([&] { EXPECT(machines[i].first_loaded == 300); }));
      const StoreStatus status = stores[i]->status();
      EXPECT(status.snapshot < status.applied && status.snapshot_bytes >= 20'000);
    }
    const auto refused = stores[2]->submit("other");
    EXPECT(!refused && refused.error().code == Code::invalid);
    const Answer answer = must(stores[1]->submit(payload(1801)));
    EXPECT(answer.bytes == "1801");
    must(stores[2]->read_stale([&] { machines[2].expect_count(1801); }, answer.token.position));
    submit(1802, 2100);
    snapshot_and_trim(answer.token.position);
    EXPECT(stores[0]->engine().wait_ready(kWait_ns) == Code::ok);
  }
  for (auto& each : stores) each->close();
}

int main(int argc, char** argv) {
  if (argc != 3) give_up("usage: program hello|first|whole|counter|named|logs|store-write|store-check PATH");
  const std::string_view mode = argv[1];
  if (mode == "hello") return hello::main(2, argv + 1);
  if (mode == "first") return first::main(2, argv + 1);
  if (mode == "whole") return whole::main(2, argv + 1);
  if (mode == "counter") return counter::main(2, argv + 1);
  if (mode == "named") {
    with_key(argv[2]);
  } else if (mode == "logs") {
    with_logs(argv[2]);
  } else {
    EXPECT(mode == "store-write" || mode == "store-check");
    with_store(argv[2], mode == "store-write");
  }
}
