// SPDX-License-Identifier: BSD-3-Clause
// The C functions of a client, and those without a handle.
#include "base/deadline.hpp"
#include "core/c/c_calls.hpp"

// NOLINTBEGIN(google-build-using-namespace): C functions are in no namespace
using namespace caisson;
using namespace caisson::c;
// NOLINTEND(google-build-using-namespace)

namespace {

constexpr uint64_t kUsualNoQuorumAfterNs = 2'000'000'000;

Result<ClientOptions> client_options_of(const caisson_client_options& in) {
  auto options = in.configuration_file != nullptr ? read_client_configuration(in.configuration_file)
                                                  : Result<ClientOptions>(ClientOptions{});
  if (!options) return options;
  if (in.address_count != 0) {
    if (in.addresses == nullptr) return fail(Code::invalid, "`addresses` is NULL, but has a count");
    options->addresses.clear();
    for (const char* const address : std::span(in.addresses, in.address_count))
      options->addresses.emplace_back(address != nullptr ? address : "");
  }
  if (in.ca_file != nullptr) options->tls.ca_file = in.ca_file;
  if (in.certificate_file != nullptr) options->tls.certificate_file = in.certificate_file;
  if (in.key_file != nullptr) options->tls.key_file = in.key_file;
  if (in.timeout_ns != 0) options->timeout_ns = in.timeout_ns;
  // kNoDeadline would also hide the failures of the calls that ask a node.
  options->no_quorum_after_ns = in.no_quorum_after_ns != 0
                                    ? std::min(in.no_quorum_after_ns, kNoDeadline - 1)
                                    : kUsualNoQuorumAfterNs;
  if (in.on_log != nullptr) {
    options->on_log = [on_log = in.on_log, context = in.log_context](std::string_view line) {
      on_log(context, std::string(line).c_str());
    };
  }
  return options;
}

}  // namespace

// The end of a thread empties its buffers, and does not destroy them. exit() ends the objects of
// its thread first, and then runs handlers that may still call this library.
ThreadBuffers& c::buffers() {
  const auto empty = [](ThreadBuffers* used) { const ThreadBuffers freed = std::move(*used); };
  alignas(ThreadBuffers) thread_local std::byte room[sizeof(ThreadBuffers)];
  thread_local ThreadBuffers* const kept = new (room) ThreadBuffers;
  thread_local const std::unique_ptr<ThreadBuffers, decltype(empty)> emptied_at_end(kept);
  return *kept;
}

const char* caisson_version() { return CAISSON_VERSION; }
const char* caisson_code_name(caisson_code code) {
  const auto known = control::code_from_wire(static_cast<uint32_t>(code));
  return known ? name(*known).data() : "unknown";  // the names are literals, so they end with a 0
}
const char* caisson_message() { return buffers().message.c_str(); }

void caisson_set_interrupt_check(int (*wanted)(void* context), void* context) {
  exchange_interrupt_check({wanted, context});
}

caisson_code caisson_client_connect(const char* configuration_file, caisson_client** out) {
  return call({configuration_file, out},
              [&] { return hand_out(Client::connect(configuration_file), out); });
}
caisson_code caisson_client_connect_to(const char* const* addresses, size_t count,
                                       const char* ca_file, const char* certificate_file,
                                       const char* key_file, caisson_client** out) {
  return call({addresses, ca_file, certificate_file, key_file, out}, [&] {
    ClientOptions options{{}, {true, ca_file, certificate_file, key_file}};
    for (const char* const address : std::span(addresses, count))
      options.addresses.emplace_back(address != nullptr ? address : "");
    return hand_out(Client::connect(options), out);
  });
}
caisson_code caisson_client_open(const caisson_client_options* options, caisson_client** out) {
  return call({options, out}, [&] {
    *out = nullptr;
    return read_options(options).and_then(client_options_of).and_then([&](const ClientOptions& in) {
      return hand_out(Client::connect(in), out);
    });
  });
}
caisson_code caisson_client_open_log_at(caisson_client* client, const char* name, uint32_t replica,
                                        caisson_log** out) {
  const ReplicaId id{static_cast<uint8_t>(std::min<uint32_t>(replica, UINT8_MAX))};
  return call({client, name, out},
              [&] { return hand_out(of(client)->open_log_at(name, id), out); });
}
caisson_code caisson_client_timeout(caisson_client* client, uint64_t* timeout_ns) {
  return call({client, timeout_ns},
              [&] { *timeout_ns = engine::HandleAccess::timeout_ns(*of(client)); });
}
caisson_code caisson_client_get_state(caisson_client* client, caisson_client_state* out) {
  return call({client, out}, [&] {
    const ClientState& state = buffers().state = of(client)->state();
    std::vector<caisson_connection>& all = buffers().connections;
    all.clear();
    for (const ClientState::Connection& each : state.connections) {
      all.push_back({each.log.c_str(), each.address.c_str(), each.replica.value,
                     each.leads ? 1U : 0U, each.silent_ns});
    }
    *out = {all.data(), all.size(), state.reconnections, state.last_problem.c_str()};
  });
}
caisson_code caisson_client_close_within(caisson_client* client, uint64_t timeout_ns) {
  return call({client}, [&] { return closed_with(of(client)->close_within(timeout_ns)); });
}
caisson_code caisson_client_open_log(caisson_client* client, const char* name, caisson_log** out) {
  return call({client, name, out}, [&] { return hand_out(of(client)->open_log(name), out); });
}
caisson_code caisson_client_close(caisson_client* client) {
  return call({client}, [&] { return closed_with(of(client)->close_within(client::kLingerNs)); });
}
void caisson_client_free(caisson_client* client) { delete of(client); }
