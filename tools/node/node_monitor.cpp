// SPDX-License-Identifier: BSD-3-Clause
#include "tools/node/node_monitor.hpp"

#include <algorithm>

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/client/status_json.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/health/causes.hpp"
#include "core/metrics/families.hpp"

namespace caisson::tools {

namespace {

// The text of a scrape is used again for so many times the processor time that it took. However
// many clients ask, writing it takes at most a twentieth of a core.
constexpr uint64_t kScrapeReuse = 20;

// One reason in each line.
std::string why_not_ready(const monitoring::NodeStatus& status) {
  std::string why;
  if (!status.health) return why;
  for (const monitoring::LogHealth& log : status.health->logs) {
    if (log.leader == ReplicaId{}) {
      why += formatted("log {} has no leader\n", log.name);
    } else if (std::ranges::count(log.awaited, status.replica) != 0) {
      why += formatted("replica {} is not in step with log {}\n", status.replica, log.name);
    }
  }
  for (const monitoring::Trouble& trouble : status.health->troubles)
    why += health::text_of(trouble) + "\n";
  return why.empty() ? "a leader has not reported yet that this replica is in step\n" : why;
}

}  // namespace

Result<std::unique_ptr<NodeMonitor>> NodeMonitor::start(const EngineOptions& options) {
  std::unique_ptr<NodeMonitor> monitor(new NodeMonitor(options));
  if (options.metrics.port == 0) return monitor;
  auto server = HttpServer::start(
      options.metrics, [raw = monitor.get()](std::string_view path) { return raw->answer(path); });
  if (!server) return tl::unexpected(server.error());
  monitor->server_ = std::move(*server);
  return monitor;
}

void NodeMonitor::watch(Engine* engine) {
  const std::lock_guard lock(mutex_);
  engine_ = engine != nullptr ? &engine::EngineAccess::of(*engine) : nullptr;
  why_closed_ = "the node is stopping";
  scrape_again_ns_ = 0;
}

HttpAnswer NodeMonitor::answer(std::string_view path) {
  const std::lock_guard lock(mutex_);
  if (path == "/metrics") return scrape();
  if (path == "/live") return live();
  if (path == "/ready") return ready();
  if (path == "/health") return health();
  return {kHttpNotFound, "a node of caisson serves /metrics, /live, /ready and /health\n"};
}

HttpAnswer NodeMonitor::scrape() {
  if (const uint64_t now_ns = monotonic_ns(); now_ns >= scrape_again_ns_) {
    const uint64_t used_ns = monotonic_ns(CLOCK_THREAD_CPUTIME_ID);
    scraped_ = metrics::text_of(engine_ != nullptr ? metrics::reading_of(*engine_) : closed_);
    scrape_again_ns_ = now_ns + kScrapeReuse * (monotonic_ns(CLOCK_THREAD_CPUTIME_ID) - used_ns);
  }
  return {.body = scraped_, .content_type = metrics::kContentType};
}

HttpAnswer NodeMonitor::live() const {
  if (engine_ == nullptr) return {.body = formatted("live: {}\n", why_closed_)};
  const std::string hang = metrics::hang_of(*engine_);
  if (hang.empty()) return {.body = "live\n"};
  return {kHttpUnavailable, "not live: " + hang + "\n"};
}

HttpAnswer NodeMonitor::ready() const {
  if (engine_ == nullptr) return {kHttpUnavailable, formatted("not ready: {}\n", why_closed_)};
  const monitoring::NodeStatus status = engine_->published_status();
  if (status.ready.value_or(false)) return {.body = "ready\n"};
  return {kHttpUnavailable, "not ready: " + why_not_ready(status)};
}

HttpAnswer NodeMonitor::health() const {
  const auto judged = engine_ != nullptr ? engine_->published_status().health : std::nullopt;
  if (!judged) return {kHttpUnavailable, formatted("no judgement: {}\n", why_closed_)};
  return {.body = client::json_of(*judged) + "\n", .content_type = "application/json"};
}

}  // namespace caisson::tools
