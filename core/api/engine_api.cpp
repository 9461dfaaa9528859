// SPDX-License-Identifier: BSD-3-Clause
// The public classes that need a replica in this process. They only pass calls on, and turn
// exceptions (memory, threads) into errors.
#include <string>
#include <utility>

#include "caisson/caisson.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/client_context.hpp"
#include "core/client/status_json.hpp"
#include "core/config/config.hpp"
#include "core/engine/appends/appender_impl.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/metrics/families.hpp"
#include "core/server/node_server.hpp"

namespace caisson {

namespace {

// No error, because an application may run a replica from the file of a node.
constexpr char kMetricsNotServed[] =
    "metrics.port is set, but only `caisson node` listens there: let this application serve "
    "Engine::metrics() by its own means, and remove [metrics] from the configuration";

bool is_inherited(const Engine& engine) { return engine::HandleAccess::inherited(engine); }

}  // namespace

// ---- Claim ----

Claim::Claim(Claim&& other) noexcept
    : appender_(std::exchange(other.appender_, nullptr)),
      number_(std::exchange(other.number_, 0)),
      payload_(std::exchange(other.payload_, {})) {}

Claim& Claim::operator=(Claim&& other) noexcept {
  std::swap(appender_, other.appender_);
  std::swap(number_, other.number_);
  std::swap(payload_, other.payload_);
  return *this;
}

std::span<std::byte> Claim::payload() const {
  return appender_ != nullptr && appender_->inherited() ? std::span<std::byte>() : payload_;
}

Claim::~Claim() {
  if (appender_ == nullptr || appender_->inherited()) return;
  (void)guarded_code([&] {
    appender_->abandon(number_);
    return Code::ok;
  });
}

Result<Claim> Appender::claim(uint32_t payload_bytes) {
  if (impl_->inherited()) return engine::refuse_inherited();
  const threads::OneCaller::Call call(impl_->caller());
  if (!call) return fail(Code::busy, threads::kSecondCallerMessage);
  return guarded([&]() -> Result<Claim> {
    if (impl_->local() == nullptr)
      return fail(Code::unsupported,
                  "a claim lends the leader's ring, which a client or a forwarding stream cannot "
                  "reach: use append()");
    const auto claimed = impl_->local()->claim(payload_bytes);
    if (!claimed) return tl::unexpected(claimed.error());
    Claim claim;
    claim.appender_ = impl_->local();
    claim.number_ = claimed->number;
    claim.payload_ = {claimed->payload, claimed->payload_bytes};
    return claim;
  });
}

Code Appender::submit(Claim&& claim, uint32_t payload_bytes, uint64_t tag,
                      const AppendOptions& options) {
  Claim used = std::move(claim);
  if (impl_->inherited()) return Code::closed;
  if (used.appender_ == nullptr || used.appender_ != impl_->local())
    return used.appender_ == nullptr ? Code::fenced : Code::invalid;
  if (const Code code = engine::check(options, false); code != Code::ok) return code;
  const threads::OneCaller::Call call(impl_->caller());
  if (!call) return Code::busy;
  return guarded_code([&] {
    const Code code = impl_->local()->submit(used.number_, payload_bytes, tag, options);
    // If the length is too large, the claim stays open. The destructor of `used` then abandons it.
    if (code != Code::too_large) used.appender_ = nullptr;
    return code;
  });
}

// ---- Engine ----

Engine::Engine(std::unique_ptr<engine::EngineImpl> impl) : impl_(std::move(impl)) {}
Engine::~Engine() {
  if (is_inherited(*this)) {
    engine::leave(impl_);
  } else {
    close();
  }
}

bool engine::HandleAccess::inherited(const Engine& engine) {
  return engine.impl_->forwarding().inherited();
}

Result<void> Engine::create(const EngineOptions& options, Creation creation) {
  if (creation > Creation::joining) {
    return fail(Code::invalid, "a replica is created as founding or as joining");
  }
  return guarded([&]() -> Result<void> { return engine::EngineImpl::create(options, creation); });
}

Result<void> Engine::create(const std::string& configuration_file, Creation creation) {
  const auto options = read_configuration(configuration_file);
  if (!options) return tl::unexpected(options.error());
  return create(*options, creation);
}

Result<std::unique_ptr<Engine>> Engine::open(const EngineOptions& options) {
  return guarded([&]() -> Result<std::unique_ptr<Engine>> {
    auto impl = engine::EngineImpl::open(options);
    if (!impl) return tl::unexpected(impl.error());
    std::unique_ptr<Engine> opened(new Engine(std::move(*impl)));
    if (options.metrics.port != 0) opened->impl_->report({Code::unsupported, kMetricsNotServed});
    if (!options.server.enabled) return opened;
    auto server = server::NodeServer::start(*opened);
    if (!server) return tl::unexpected(server.error());
    opened->impl_->keep(std::move(*server));
    return opened;
  });
}

Result<std::unique_ptr<Engine>> Engine::open(const std::string& configuration_file) {
  const auto options = read_configuration(configuration_file);
  if (!options) return tl::unexpected(options.error());
  return open(*options);
}

Result<Log*> Engine::open_log(std::string_view name) {
  if (is_inherited(*this)) return engine::refuse_inherited();
  return guarded([&]() -> Result<Log*> { return impl_->open_log(name); });
}

uint32_t Engine::poll() { return is_inherited(*this) ? 0 : impl_->poll(); }
Code Engine::wait_ready(uint64_t timeout_ns) {
  return is_inherited(*this) ? Code::closed : impl_->wait_ready(timeout_ns);
}
Result<monitoring::NodeStatus> Engine::status() const {
  if (is_inherited(*this)) return engine::refuse_inherited();
  return guarded([&]() -> Result<monitoring::NodeStatus> { return impl_->status(); });
}
std::string Engine::status_json() const {
  return guarded_value(
      [&] { return is_inherited(*this) ? "{}" : client::json_of(impl_->status()); }, "{}");
}
Result<std::string> Engine::metrics() const {
  if (is_inherited(*this)) return engine::refuse_inherited();
  return guarded([&]() -> Result<std::string> {
    if (impl_->closed()) return fail(Code::closed, "the engine is closed");
    return metrics::text_of(metrics::reading_of(*impl_));
  });
}
ReplicaSet Engine::suspected() const {
  return is_inherited(*this) ? ReplicaSet{} : impl_->suspected();
}

Code Engine::close_within(uint64_t timeout_ns) {
  if (is_inherited(*this)) return Code::closed;
  impl_->forwarding().await_pending(timeout_ns);
  impl_->close();
  return impl_->forwarding().pending().outcome();
}

void Engine::close() { (void)close_within(client::kLingerNs); }

Result<EngineOptions> read_configuration(const std::string& file) {
  return guarded([&] { return config::load_config(file); });
}

}  // namespace caisson
