// SPDX-License-Identifier: BSD-3-Clause
// The public class Mirror. It only passes calls on, and turns exceptions into errors.
#include "caisson/mirror.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/status_json.hpp"
#include "core/config/mirror_config.hpp"
#include "core/metrics/mirror_families.hpp"
#include "core/mirror/mirror_impl.hpp"
#include "core/mirror/mirror_subscription.hpp"

namespace caisson {

Mirror::Mirror(std::unique_ptr<engine::MirrorImpl> impl) : impl_(std::move(impl)) {}
Mirror::~Mirror() {
  if (impl_->inherited()) engine::leave(impl_);
}

Result<std::unique_ptr<Mirror>> Mirror::open(const MirrorOptions& options) {
  return guarded([&] {
    return engine::MirrorImpl::open(options).map(
        [](auto impl) { return std::unique_ptr<Mirror>(new Mirror(std::move(impl))); });
  });
}

Result<std::unique_ptr<Mirror>> Mirror::open(const std::string& configuration_file) {
  return read_mirror_configuration(configuration_file).and_then([](const MirrorOptions& options) {
    return open(options);
  });
}

Code Mirror::wait_ready(uint64_t timeout_ns) {
  if (impl_->inherited()) return Code::closed;
  return guarded_code([&] { return impl_->wait_ready(timeout_ns); });
}

Result<std::unique_ptr<Subscription>> Mirror::subscribe(std::string_view log, Position from,
                                                        const SubscribeOptions& options) {
  if (impl_->inherited()) return engine::refuse_inherited();
  return guarded([&] {
    return impl_->log(log)
        .and_then([&](mirror::MirroredLog* found) { return subscribe_at(*found, from, options); })
        .map([](auto impl) {
          return std::unique_ptr<Subscription>(new Subscription(std::move(impl)));
        });
  });
}

Result<monitoring::MirrorStatus> Mirror::status() const {
  if (impl_->inherited()) return engine::refuse_inherited();
  return guarded([&]() -> Result<monitoring::MirrorStatus> { return impl_->status(); });
}

std::string Mirror::status_json() const {
  return guarded_value([&] { return impl_->inherited() ? "{}" : client::json_of(impl_->status()); },
                       "{}");
}

Result<std::string> Mirror::metrics() const {
  return guarded([&] {
    return status().map([](const monitoring::MirrorStatus& now) { return metrics::text_of(now); });
  });
}

void Mirror::close() {
  if (!impl_->inherited()) impl_->close();
}

Result<MirrorOptions> read_mirror_configuration(const std::string& file) {
  return guarded([&] { return config::load_mirror_config(file); });
}

}  // namespace caisson
