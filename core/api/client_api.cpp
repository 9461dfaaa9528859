// SPDX-License-Identifier: BSD-3-Clause
// The public class Client.
#include <map>

#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/remote_log.hpp"

namespace caisson {

struct Client::Impl {
  struct Opened {
    std::unique_ptr<engine::RemoteLog> remote;
    Log log;
  };
  explicit Impl(const ClientOptions& options) : context(options) {}

  engine::ClientContext context;
  std::mutex mutex;
  std::map<std::string, Opened, std::less<>> logs;  // guarded by mutex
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

Result<std::unique_ptr<Client>> Client::connect(const ClientOptions& options) {
  return guarded([&]() -> Result<std::unique_ptr<Client>> {
    if (const auto found = engine::find_violation(options))
      return fail(found->code, "configuration: " + found->key + ": " + found->sentence);
    auto impl = std::make_unique<Impl>(options);
    if (const auto read = impl->context.credentials(); !read) return tl::unexpected(read.error());
    if (const auto reached = engine::RemoteLog(impl->context, {}).reach(); !reached)
      return tl::unexpected(reached.error());
    return std::unique_ptr<Client>(new Client(std::move(impl)));
  });
}

Result<std::unique_ptr<Client>> Client::connect(const std::string& configuration_file) {
  const auto options = read_client_configuration(configuration_file);
  if (!options) return tl::unexpected(options.error());
  return connect(*options);
}

Result<Log*> Client::open_log(std::string_view name) {
  return guarded([&]() -> Result<Log*> {
    if (impl_->context.inherited()) return engine::refuse_inherited();
    if (impl_->context.closed()) return fail(Code::closed, "the client is closed");
    if (!engine::log_name_allowed(name))
      return fail(Code::not_found, "no log has such a name: use 1 to 64 of a-z 0-9 - _");
    std::unique_lock lock(impl_->mutex);
    if (const auto known = impl_->logs.find(name); known != impl_->logs.end())
      return &known->second.log;
    lock.unlock();
    auto remote = std::make_unique<engine::RemoteLog>(impl_->context, std::string(name));
    if (const auto reached = remote->reach(); !reached) return tl::unexpected(reached.error());
    const Log log(nullptr, remote.get());
    lock.lock();
    return &impl_->logs.emplace(name, Impl::Opened{std::move(remote), log}).first->second.log;
  });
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

}  // namespace caisson
