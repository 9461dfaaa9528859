// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/mirror_file.hpp"

#include "base/text.hpp"
#include "core/client/status_json.hpp"
#include "core/config/mirror_config.hpp"
#include "tools/shared/log_client.hpp"

namespace caisson::tools {

bool names_mirrors(const std::filesystem::path& file) {
  const auto text = config::read_config_file(file);
  if (!text || !config::is_client_config(*text)) return text && config::is_mirror_config(*text);
  const auto client = config::parse_client_config(*text, file.string(), config::base_of(file));
  return client && client->mirrors;
}

Result<ClientOptions> load_client_of_mirrors(const std::filesystem::path& file) {
  const auto text = config::read_config_file(file);
  if (text && config::is_client_config(*text)) {
    auto client = config::load_client_config(file);
    if (!client || client->mirrors) return client;
    return fail(Code::invalid, formatted("'{}' names members: use the file of a mirror, or of a "
                                         "client with mirrors = true, or ask caisson status",
                                         file.string()));
  }
  const auto mirror = config::load_mirror_config(file);
  if (!mirror) return tl::unexpected(mirror.error());
  if (mirror->listen_port != 0) return config::client_beside(*mirror);
  return fail(
      Code::unsupported,
      formatted("the mirror of '{}' serves no clients: set mirror.listen_port", file.string()));
}

namespace {

Result<monitoring::MirrorStatus> ask_first_mirror(const ClientOptions& client, bool& refused) {
  client::ClientContext context(client);
  context.stay_briefly();
  auto answer =
      engine::RemoteLog(context, {})
          .call<protocol::StatusIs>(protocol::Status{}, client::Needs::any_node,
                                    deadline_in(client.timeout_ns))
          .and_then([](const auto& status) { return client::decode_mirror_status(status.json); });
  refused = !answer && context.has_reached_a_node();
  return answer;
}

}  // namespace

// A mirror without a source takes the connection, but gives no status.
Result<monitoring::MirrorStatus> ask_mirror(const ClientOptions& client) {
  bool refused = false;
  auto status = ask_first_mirror(client, refused);
  if (!refused || client.addresses.size() == 1) return status;
  Error error{status.error().code, "no mirror serves this client"};
  ClientOptions of_one = client;
  of_one.timeout_ns /= client.addresses.size();
  for (const std::string& address : client.addresses) {
    of_one.addresses = {address};
    if (status = ask_first_mirror(of_one, refused); status) return status;
    error.message += "\n  " + address + ": " + status.error().message;
  }
  return tl::unexpected(error);
}

Result<Cluster> load_mirrors_of_file(const std::filesystem::path& file) {
  const auto client = load_client_of_mirrors(file);
  const auto status = client.and_then(ask_mirror);
  if (!status) return tl::unexpected(status.error());
  Cluster mirrors;
  mirrors.of_mirrors = true;
  mirrors.directory = config::base_of(file).lexically_normal();
  mirrors.node_file = mirrors.directory / file.filename();
  mirrors.node.emplace().tls = client->tls;
  mirrors.uuid = client->cluster;
  mirrors.client_name = client->name;
  for (const std::string& text : client->addresses) {
    if (const auto address = config::parse_address(text))
      mirrors.replicas.push_back({{}, address->host, address->port});
  }
  for (const auto& log : status->logs) mirrors.logs.push_back({log.name, log.id, log.ring_bytes});
  if (mirrors.logs.empty()) return fail(Code::invalid, "a mirror names no log: is it caisson?");
  return mirrors;
}

}  // namespace caisson::tools
