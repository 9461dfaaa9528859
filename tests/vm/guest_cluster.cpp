// SPDX-License-Identifier: BSD-3-Clause
#include "tests/vm/guest_cluster.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <utility>

namespace caisson::test {

namespace {

namespace fs = std::filesystem;

constexpr const char* kUuid = "c0ffee00c0ffee00c0ffee00c0ffee01";

std::string text(int number) { return std::to_string(number); }
std::string address(int n) { return "10.77.0." + text(n); }

fs::path source() { return std::getenv("CAISSON_SOURCE_DIR"); }

std::string persistence() { return guests_have_disks() ? "disk" : "real"; }

// A boot takes as long as a test. So a test that has passed leaves its machines to the next one,
// with empty disks of this file system. Empty: no machine runs.
std::string& file_system_left_running() {
  static std::string name;
  return name;
}

Arguments naming(const char* command, const Machines& which) {
  Arguments arguments{command};
  for (const int n : which) arguments.push_back(text(n));
  return arguments;
}

// Emulation is slow: what is silence on a machine of its own is a slice of time here.
std::string configuration(int n, const GuestShape& shape) {
  const std::string fabric = guest_fabric();
  std::ostringstream out;
  out << "[cluster]\nuuid = \"" << kUuid << "\"\n"
      << "[node]\nreplica = " << n << "\ndirectory = \""
      << (guests_have_disks() ? "/disk/data" : "data") << "\"\nlisten_host = \"0.0.0.0\"\n"
      << "persistence = \"" << persistence() << "\"\nfabric = \"" << fabric << "\"\n";
  if (fabric == "dpdk") {
    out << "[dpdk]\nports = [\"0000:82:00.0\"]\naddress = \"10.78.0." << n
        << "/24\"\nmtu = " << shape.mtu << "\n";
  } else if (fabric == "verbs") {
    out << "[verbs]\naddress = \"" << address(n) << "\"\n";
  }
  for (int peer = 1; peer <= kGuests; ++peer) {
    out << "[[peer]]\nid = " << peer << "\nhost = \"" << address(peer)
        << "\"\nport = " << kGuestPort << "\n";
  }
  out << "[tls]\nca = \"../authority.crt\"\ncertificate = \"node.crt\"\nkey = \"node.key\"\n"
      << "[[log]]\nname = \"main\"\nid = 1\nring_bytes = " << shape.ring_bytes
      << "\nsalvage_bytes = \"16 MiB\"\n"
      << (guests_have_disks() ? "absent = \"demote\"\n" : "device = \"/dev/dax0.0\"\n")
      << (shape.archive ? "archive = \"/disk/archive\"\narchive_segment_bytes = \"64 KiB\"\n" : "")
      << "[failure_detection]\nsuspect_after_us = 2000000\nlink_hint_us = 1000000\n"
      << "round_trip_us = 30000\n";
  return out.str();
}

}  // namespace

std::string guest_fabric() {
  const char* const name = std::getenv("CAISSON_GUEST_FABRIC");
  return name != nullptr ? name : "verbs";
}

bool guests_have_disks() {
  return guest_fabric() == "tcp" || std::getenv("CAISSON_GUEST_DISKS") != nullptr;
}

GuestCluster::GuestCluster(GuestShape shape)
    : shape_(std::move(shape)), directory_(source() / "build-guest/out/cluster") {
  setenv("CAISSON_GUEST_FILE_SYSTEM", shape_.file_system.c_str(), 1);
  if (std::exchange(file_system_left_running(), "") != shape_.file_system)
    machines({"up", text(kGuests), std::to_string(shape_.mtu)});
  make_cluster();
  for (int n = 1; n <= kGuests; ++n) start_node(n, {"--create"});
}

GuestCluster::~GuestCluster() {
  if (::testing::Test::HasFailure()) {
    for (int n = 1; n <= kGuests; ++n) {
      std::printf("-- node %d:\n%s\n", n, last_words(n).c_str());
    }
  }
  if (guests_have_disks() && !::testing::Test::HasFailure()) {
    for (const int n : kAllGuests) {
      kill_node(n);
      shell(n, "rm -r /disk/* && sync -f /disk");
    }
    file_system_left_running() = shape_.file_system;
    return;
  }
  // The network stays: this process is in it.
  power_off(kAllGuests);
}

std::string GuestCluster::machines(const Arguments& arguments) const {
  Arguments command{(source() / "scripts/guest/machines").string()};
  command.insert(command.end(), arguments.begin(), arguments.end());
  const Outcome done = run_other(command);
  std::string what;
  for (const std::string& each : arguments) what += each + " ";
  EXPECT_EQ(done.exit, 0) << what << ": " << done.output << done.errors;
  return done.output;
}

std::string GuestCluster::shell(int n, const std::string& line) const {
  return machines({"do", text(n), "sh", "-c", line});
}

GuestDisk GuestCluster::disk(int n) const {
  return GuestDisk(source() / "build-guest/machines" / ("disk" + text(n)));
}

void GuestCluster::make_cluster() const {
  fs::remove_all(directory_);
  fs::create_directories(directory_);
  const auto make = [&](Arguments arguments) {
    arguments.insert(arguments.begin(), {"cert", "make", "--authority", directory_.string()});
    const Outcome made = run(arguments);
    ASSERT_EQ(made.exit, 0) << made.errors;
  };
  make({"--new-authority", "--cluster", kUuid});
  make({"--client", "cli", "--out", (directory_ / "client").string()});
  Json replicas = Json::array();
  for (int n = 1; n <= kGuests; ++n) {
    const fs::path home = directory_ / ("replica-" + text(n));
    fs::create_directories(home);
    make({"--node", text(n), "--out", (home / "node").string()});
    write_file(home / "node.toml", configuration(n, shape_));
    replicas.push_back({{"id", n}, {"host", address(n)}, {"port", kGuestPort}});
  }
  const Json cluster{{"format", 1},
                     {"cluster", kUuid},
                     {"fabric", guest_fabric()},
                     {"persistence", persistence()},
                     {"replicas", replicas},
                     {"logs",
                      {{{"name", "main"},
                        {"id", 1},
                        {"ring_bytes", shape_.ring_bytes},
                        {"entry_bytes_max", std::min<uint64_t>(1 << 20, shape_.ring_bytes / 8)},
                        {"quorum", "majority"}}}}};
  write_file(directory_ / "cluster.json", cluster.dump(2));
}

void GuestCluster::start_node(int n, const Arguments& more) const {
  const std::string home = "/out/cluster/replica-" + text(n);
  const char* const preload = std::getenv("CAISSON_GUEST_PRELOAD");
  std::string command = preload != nullptr ? std::string("LD_PRELOAD=") + preload + " " : "";
  command += "setsid /build/bin/caisson node --json --config " + home + "/node.toml";
  for (const std::string& each : more) command += " " + each;
  command += " >>" + home + "/said 2>>" + home + "/log </dev/null &";
  shell(n, command + " echo $! >/tmp/node.pid");
}

void GuestCluster::kill_node(int n) const {
  shell(n,
        "read pid </tmp/node.pid; kill -KILL $pid && while [ -d /proc/$pid ]; do sleep 0.1; done");
}

bool GuestCluster::denies_leading(int n) const {
  // The command fails if the log has no leader, or if the emulated machine is too slow for it.
  const std::string said = shell(
      n, "/build/bin/caisson status --json --dir /out/cluster --replica " + text(n) + " || true");
  return said.find(R"("role":)") != std::string::npos &&
         said.find(R"("role":"leader")") == std::string::npos;
}

void GuestCluster::power_off(const Machines& which) const { machines(naming("off", which)); }

void GuestCluster::power_on(const Machines& which) const {
  machines(naming("on", which));
  for (const int n : which) start_node(n);
}

void GuestCluster::lose_memory(int n) const {
  machines({"off", text(n)});
  machines({"blank", text(n)});
  fs::remove_all(directory_ / ("replica-" + text(n)) / "data");
  machines({"on", text(n)});
  start_node(n, {"--create", "--join"});
}

Outcome GuestCluster::operator()(Arguments arguments) const {
  arguments.insert(arguments.end(), {"--dir", directory_.string()});
  return run(arguments);
}

// A TLS handshake may cost an emulated node a tenth of a second. A test that asked without a pause
// would leave the nodes no time for their own links.
Json GuestCluster::ask(const Arguments& question) const {
  pause_ms(next_question_ms_ - std::min(next_question_ms_, now_ms()));
  const uint64_t began_ms = now_ms();
  Json answer = (*this)(question).json();
  next_question_ms_ = now_ms() + std::min<uint64_t>(2 * (now_ms() - began_ms), 2000);
  return answer;
}

Json GuestCluster::status() const { return ask({"status", "--json"}); }

Json GuestCluster::replica_at(int n) const {
  const Json now = ask({"status", "--json", "--replica", text(n)});
  if (!now.is_object()) return Json::object();
  for (const Json& replica : now.value("replicas", Json::array())) {
    if (replica["id"] == n && replica["state"] == "running") return replica;
  }
  return Json::object();
}

Json GuestCluster::node_at(int n) const { return replica_at(n).value("node", Json::object()); }

Json GuestCluster::log_at(int n) const {
  return replica_at(n).value("/logs/0"_json_pointer, Json::object());
}

int GuestCluster::leader() const {
  const Json now = status();
  if (!now.is_object() || !now.contains("logs")) return 0;
  const Json leader = now["logs"][0].value("leader", Json(nullptr));
  return leader.is_number() ? leader.get<int>() : 0;
}

int GuestCluster::await_leader() const { return await_leader_but(0); }

int GuestCluster::await_leader_but(int not_this) const {
  int found = 0;
  EXPECT_TRUE(eventually(
      [&] {
        found = leader();
        return found != 0 && found != not_this;
      },
      kGuestPatienceMs))
      << status().dump(2);
  return found;
}

// The highest ever seen: just after a fault nobody may answer.
uint64_t GuestCluster::committed() const {
  const Json now = status();
  if (now.is_object() && now.contains("logs")) {
    committed_ = std::max(committed_, now["logs"][0].value("committed", uint64_t{0}));
  }
  return committed_;
}

void GuestCluster::await_all_in_step() const {
  const auto in_step = [&] {
    const int at = leader();
    if (at == 0) return false;
    const Json members = log_at(at).value("/members/members"_json_pointer, Json::array());
    return kGuests == std::count_if(members.begin(), members.end(), [&](const Json& member) {
             return member["part"] == "voter" &&
                    (member["replica"] == at || member.value("state", "") == "in_sync");
           });
  };
  EXPECT_TRUE(eventually(in_step, kGuestPatienceMs)) << status().dump(2);
}

std::string GuestCluster::last_words(int n) const {
  const fs::path home = directory_ / ("replica-" + text(n));
  std::string words = read_file(home / "said") + read_file(home / "log");
  return words.size() > 4'000 ? words.substr(words.size() - 4'000) : words;
}

}  // namespace caisson::test
