// SPDX-License-Identifier: BSD-3-Clause
// The HTTP endpoints of `caisson node` (R59; docs/operate/monitoring.md). They answer before the
// engine is open, so that no supervisor ends a node that scans a large ring.
#pragma once

#include <memory>
#include <mutex>

#include "caisson/caisson.hpp"
#include "core/metrics/reading.hpp"
#include "tools/node/http_server.hpp"

namespace caisson::tools {

class NodeMonitor {
 public:
  // Serves nothing if `options.metrics` has no port. Codes of HttpServer::start().
  static Result<std::unique_ptr<NodeMonitor>> start(const EngineOptions& options);

  // The monitor reports on the engine while this object exists. The engine has to stay open.
  class Watch {
   public:
    Watch(NodeMonitor& monitor, Engine& engine) : monitor_(monitor) { monitor_.watch(&engine); }
    ~Watch() { monitor_.watch(nullptr); }
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

   private:
    NodeMonitor& monitor_;
  };

 private:
  explicit NodeMonitor(const EngineOptions& options) : closed_(metrics::reading_of(options)) {}
  void watch(Engine* engine);
  HttpAnswer answer(std::string_view path);
  HttpAnswer scrape();
  HttpAnswer live() const;
  HttpAnswer ready() const;
  HttpAnswer health() const;

  const metrics::Reading closed_;  // of the node while its engine is not open

  std::mutex mutex_;  // held during an answer; guards the next four
  const engine::EngineImpl* engine_ = nullptr;
  const char* why_closed_ = "the node is starting";
  std::string scraped_;
  uint64_t scrape_again_ns_ = 0;

  std::unique_ptr<HttpServer> server_;  // ends first, because its thread uses the rest
};

}  // namespace caisson::tools
