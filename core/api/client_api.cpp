// SPDX-License-Identifier: BSD-3-Clause
// The public class Client.
#include <map>

#include "base/text.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/catalogue_calls.hpp"
#include "core/client/remote_log.hpp"
#include "core/client/resubmission.hpp"

namespace caisson {

struct Client::Impl {
  struct Opened {
    std::unique_ptr<engine::RemoteLog> remote;
    Log log;
  };
  explicit Impl(const ClientOptions& options) : context(options) {}
  Result<Log*> open(std::string_view name, ReplicaId only);
  Result<Changed> change(std::string_view log, catalogue::Request request);

  client::ClientContext context;
  engine::RemoteLog nodes{context, ""};
  std::mutex mutex;                                  // guards the rest
  std::unique_ptr<engine::RemoteLog> first_contact;  // of connect(), until a log is open
  std::map<std::pair<std::string, ReplicaId>, Opened> logs;
  std::vector<decltype(logs)::node_type> replaced;  // their handles stay valid
};

Client::Client(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Client::~Client() {
  if (impl_->context.inherited()) {
    engine::leave(impl_);
  } else {
    close();
  }
}

bool engine::HandleAccess::inherited(const Client& client) {
  return client.impl_->context.inherited();
}

uint64_t engine::HandleAccess::timeout_ns(const Client& client) {
  return client.impl_->context.timeout_ns();
}

Result<std::unique_ptr<Client>> Client::connect(const ClientOptions& options) {
  return guarded([&]() -> Result<std::unique_ptr<Client>> {
    if (const auto found = config::find_violation(options))
      return fail(found->code, "configuration: " + found->key + ": " + found->sentence);
    auto impl = std::make_unique<Impl>(options);
    if (const auto read = impl->context.credentials(); !read) return tl::unexpected(read.error());
    impl->first_contact = std::make_unique<engine::RemoteLog>(impl->context, std::string());
    if (const auto reached = impl->first_contact->reach(); !reached)
      return tl::unexpected(reached.error());
    return std::unique_ptr<Client>(new Client(std::move(impl)));
  });
}

Result<std::unique_ptr<Client>> Client::connect(const std::string& configuration_file) {
  const auto options = read_client_configuration(configuration_file);
  if (!options) return tl::unexpected(options.error());
  return connect(*options);
}

Result<Log*> Client::Impl::open(std::string_view name, ReplicaId only) {
  if (context.inherited()) return engine::refuse_inherited();
  if (context.closed()) return fail(Code::closed, "the client is closed: connect a new one");
  if (!config::log_name_allowed(name))
    return fail(Code::not_found, "no log has such a name: use 1 to 64 of a-z 0-9 - _");
  const std::pair key(std::string(name), only);
  std::unique_lock lock(mutex);
  if (const auto known = logs.find(key); known != logs.end()) {
    if (!known->second.remote->known_leader().replaced()) return &known->second.log;
    replaced.push_back(logs.extract(known));
  }
  first_contact.reset();
  lock.unlock();
  auto remote = std::make_unique<engine::RemoteLog>(context, key.first, only);
  if (const auto reached = remote->reach(); !reached) return tl::unexpected(reached.error());
  const Log log(remote.get(), remote.get());
  lock.lock();
  return &logs.emplace(key, Opened{std::move(remote), log}).first->second.log;
}

Result<Log*> Client::open_log(std::string_view name) {
  return guarded([&] { return impl_->open(name, {}); });
}

Result<Log*> Client::open_log_at(std::string_view name, ReplicaId replica) {
  return guarded([&]() -> Result<Log*> {
    if (auto any = impl_->open(name, {}); !any) return any;  // its node has named all others
    const auto nodes = impl_->context.nodes();
    if (replica != ReplicaId{} &&
        std::ranges::count(nodes, replica, &client::ClientContext::KnownNode::id) != 0)
      return impl_->open(name, replica);
    return fail(Code::not_found,
                formatted("the cluster has no replica {}: see caisson member list", replica));
  });
}

Result<Resubmitted> Client::resubmit_orphans(std::string_view log, ReplicaId replica,
                                             uint64_t record, bool again) {
  return guarded([&]() -> Result<Resubmitted> {
    const auto of_replica = open_log_at(log, replica);
    const auto at_leader = of_replica.and_then([&](Log*) { return open_log(log); });
    if (!at_leader) return tl::unexpected(at_leader.error());
    auto source = client::RemoteOrphans::open(*(*of_replica)->remote_);
    if (!source) return tl::unexpected(source.error());
    return client::resubmit(
        *source, record, *(*at_leader)->remote_,
        {again, impl_->context.timeout_ns(),
         ": discard the record, or append the others, or all of them a second time with `again`"});
  });
}

Result<std::vector<LogListing>> Client::list_logs() {
  if (impl_->context.inherited()) return engine::refuse_inherited();
  return guarded([&] {
    return client::ask_catalogue(impl_->nodes).map([](const catalogue::Catalogue& known) {
      std::vector<LogListing> all;
      all.reserve(known.logs.size());
      for (const catalogue::Log& log : known.logs)
        all.push_back({log.name, log.id, log.phase, log.settings});
      return all;
    });
  });
}

using Asked = catalogue::Request::Kind;

Result<Changed> Client::Impl::change(std::string_view log, catalogue::Request request) {
  if (context.inherited()) return engine::refuse_inherited();
  return guarded([&] {
    request.log = log;
    auto changed = client::change_catalogue(nodes, request, nodes.usual_deadline_ns());
    if (!changed || request.kind == Asked::set_retention || request.kind == Asked::resize_log)
      return changed;
    const std::lock_guard lock(mutex);
    for (const auto& [key, opened] : logs) {
      if (key.first == catalogue::without_id(log)) opened.remote->let_go();
    }
    return changed;
  });
}

Result<Changed> Client::create_log(std::string_view name, const LogSettings& settings) {
  return impl_->change(name, {.kind = Asked::create_log, .settings = settings});
}

Result<Changed> Client::set_retention(std::string_view log, const RetentionChange& change) {
  return impl_->change(log, {.kind = Asked::set_retention, .retention = change});
}

Result<Changed> Client::resize_log(std::string_view name, uint64_t ring_bytes, bool reopen) {
  return impl_->change(name,
                       {.kind = Asked::resize_log, .settings = {ring_bytes}, .forced = reopen});
}

Result<Changed> Client::remove_log(std::string_view name, bool for_good) {
  return impl_->change(name, {.kind = Asked::remove_log, .forced = for_good});
}

Result<Changed> Client::restore_log(std::string_view name) {
  return impl_->change(name, {.kind = Asked::restore_log});
}

ClientState Client::state() const {
  if (impl_->context.inherited() || impl_->context.closed()) return {};
  return guarded_value([&] { return impl_->context.book().state(); });
}

Code Client::close_within(uint64_t timeout_ns) {
  client::ClientContext& context = impl_->context;
  if (context.inherited()) return Code::closed;
  context.await_pending(timeout_ns);
  context.close();
  return context.pending().outcome();
}

void Client::close() { (void)close_within(client::kLingerNs); }

Result<ClientOptions> read_client_configuration(const std::string& file) {
  return guarded([&] { return config::load_client_config(file); });
}

std::string_view version() { return CAISSON_VERSION; }

}  // namespace caisson
