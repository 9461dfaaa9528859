// SPDX-License-Identifier: BSD-3-Clause
#include <string>

#include "core/client/status_json.hpp"
#include "core/config/config.hpp"
#include "core/engine/files/mark_format.hpp"
#include "core/links/greeting.hpp"
#include "tests/fuzz/own_post.hpp"
#include "tests/fuzz/seeds.hpp"

namespace caisson::fuzz {

void config_seeds(const AddSeed& add) {
  add("[client]\naddresses = ['a:1', '[::1]:2']\ntimeout_ms = 5\n[tls]\nca = 'a'\ncertificate = "
      "'b'\nkey = 'c'\n");
  add("[cluster]\nuuid = '0123456789abcdef0123456789abcdef'\n[mirror]\nname = 'm'\nsources = "
      "['a:1']\nlisten_port = 2\n[tls]\nenabled = false\n[[log]]\nname = 'main'\nid = 1\narchive = "
      "'a'\n");
  EngineOptions options;
  options.cluster.fill(0x5a);
  options.replica = ReplicaId{1};
  options.directory = "/var/lib/caisson/1";
  options.listen_port = 7001;
  options.persistence = PersistenceMode::emulated;
  for (uint8_t id = 1; id <= 3; ++id) {
    options.peers.push_back({ReplicaId{id}, "127.0.0.1", static_cast<uint16_t>(7000 + id),
                             "/var/lib/caisson/" + std::to_string(id)});
  }
  options.tls = {true, "/etc/caisson/ca.pem", "/etc/caisson/node.pem", "/etc/caisson/node.key"};
  options.logs.resize(2);
  options.logs[0].name = "main";
  options.logs[0].id = 1;
  options.logs[1].name = "other";
  options.logs[1].id = 2;
  options.logs[1].auto_apply = false;
  add(config::to_toml(options));
  options.tls.enabled = false;
  options.poller_cores = {0, -1};
  options.log_file = "/var/log/caisson.log";
  add(config::to_toml(options));
}

void mark_seeds(const AddSeed& add) {
  engine::Mark mark;
  mark.generation = 4;
  mark.log = {{0x5a}, 1};
  mark.memory = {7, Incarnation{3}, Term{257}, Position{40}};
  const auto text_of = [](const engine::MarkBytes& bytes) {
    return std::string(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  };
  std::string file = text_of(engine::encode(mark));
  add(file);
  file.resize(engine::kMarkSlotBytes);
  ++mark.generation;
  mark.ended = true;
  add(file + text_of(engine::encode(mark)));
}

void status_seeds(const AddSeed& add) {
  monitoring::NodeStatus status;
  add(client::json_of(status));
  status.logs.emplace_back().name = "main";
  add(client::json_of(status));
  monitoring::MirrorStatus mirror;
  mirror.logs.emplace_back().sources.push_back({"a:1", true, ""});
  add(client::json_of(mirror));
}

void hosts_seeds(const AddSeed& add) {
  const std::string hosts =
      "[[host]]\nname = \"a\"\naddress = \"10.0.0.1\"\ndevice = \"/dev/dax0.0\"\n"
      "scratch_device = \"/dev/dax1.0\"\n[[host]]\nname = \"b\"\n";
  add(hosts);
  add("launcher = [\"srun\", \"-w\", \"{host}\", \"sh\", \"-c\", \"{command}\"]\nprogram = "
      "\"./caisson\"\n"
      "directory = \"/dev/shm\"\nport = 9000\nfabric = \"shm\"\npersistence = \"real\"\n"
      "persists_by = \"flush\"\npast_caches = true\ntraffic_class = 106\nround_trip_us = 500\n"
      "ib_write_bw = [\"-n\", \"512\"]\n" +
      hosts);
}

void direct_messages_seeds(const AddSeed& add) {
  OwnPost post;
  if (post.send_genuine()) {
    add(std::string(reinterpret_cast<const char*>(post.slot.data()), post.slot.size()));
  }
}

void greeting_seeds(const AddSeed& add) {
  config::ClusterUuid cluster;
  cluster.fill(0x5a);
  add(links::encode(links::Settings{{"log[main].id", {"1"}}, {"logs", {"[]", false}}}));
  links::Greeting greeting;
  greeting.self = links::Identity::of_node(cluster, ReplicaId{2});
  greeting.expected_node = ReplicaId{1};
  add(links::encode(greeting));
  greeting.self = links::Identity::of_client(cluster, "cli");
  add(links::encode(greeting));
  links::Welcome welcome;
  welcome.self = links::Identity::of_node(cluster, ReplicaId{1});
  add(links::encode(welcome));
  welcome.code = Code::denied;
  welcome.message = "not of this cluster";
  add(links::encode(welcome));
}

}  // namespace caisson::fuzz
