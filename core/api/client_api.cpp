// SPDX-License-Identifier: BSD-3-Clause
// The public class Client.
#include <map>

#include "base/text.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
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

  engine::ClientContext context;
  std::mutex mutex;                                  // guards the rest
  std::unique_ptr<engine::RemoteLog> first_contact;  // of connect(), until a log is open
  std::map<std::pair<std::string, ReplicaId>, Opened> logs;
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
    if (const auto found = engine::find_violation(options))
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
  if (!engine::log_name_allowed(name))
    return fail(Code::not_found, "no log has such a name: use 1 to 64 of a-z 0-9 - _");
  const std::pair key(std::string(name), only);
  std::unique_lock lock(mutex);
  if (const auto known = logs.find(key); known != logs.end()) return &known->second.log;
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
        std::ranges::count(nodes, replica, &engine::ClientContext::KnownNode::id) != 0)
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
    auto source = engine::RemoteOrphans::open(*(*of_replica)->remote_);
    if (!source) return tl::unexpected(source.error());
    return engine::resubmit(
        *source, record, *(*at_leader)->remote_,
        {again, impl_->context.timeout_ns(),
         ": discard the record, or append the others, or all of them a second time with `again`"});
  });
}

ClientState Client::state() const {
  if (impl_->context.inherited() || impl_->context.closed()) return {};
  return guarded_value([&] { return impl_->context.book().state(); });
}

Code Client::close_within(uint64_t timeout_ns) {
  engine::ClientContext& context = impl_->context;
  if (context.inherited()) return Code::closed;
  context.await_pending(timeout_ns);
  context.close();
  return context.pending().outcome();
}

void Client::close() { (void)close_within(engine::kLingerNs); }

Result<ClientOptions> read_client_configuration(const std::string& file) {
  return guarded([&] { return engine::load_client_config(file); });
}

std::string_view version() { return CAISSON_VERSION; }

}  // namespace caisson
