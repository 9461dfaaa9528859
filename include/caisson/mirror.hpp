// SPDX-License-Identifier: BSD-3-Clause
// A mirror copies the committed entries of logs from a member or from another mirror. It is
// no member, and holds nothing back at its source. docs/operate/mirrors.md is the manual; see
// caisson.hpp for threads and fork.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/mirror_status.hpp"
#include "caisson/options.hpp"
#include "caisson/subscription.hpp"
#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class MirrorImpl;
}  // namespace engine

struct MirroredLogOptions {
  std::string name;  // these two as at the members
  uint64_t id = 0;
  // In ordinary memory: a power of two, 1 MiB … 1 TiB. The log's largest batch has to fit.
  uint64_t ring_bytes = 64ull << 20;
  // The clients that may read here; "*" is every client. Empty: those that may read at the source.
  std::vector<std::string> readers{};
  // These four are as in LogOptions. Only they limit the archive, and no trim of the log does.
  std::string archive{};
  uint64_t archive_segment_bytes = 64ull << 20;
  uint64_t retention_bytes = 0;
  uint64_t retention_age_ms = 0;
};

struct MirrorOptions {
  std::array<uint8_t, 16> cluster{};
  std::string
      name;  // that of its certificate, and of no other mirror: 1 to 56 of A-Z a-z 0-9 - _ . @
  // Members and mirrors, as "host:port", the best one first. The members should come last.
  std::vector<std::string> sources;
  std::vector<MirroredLogOptions> logs;
  TlsOptions tls{};
  std::string listen_host = "127.0.0.1";
  uint16_t listen_port = 0;  // for clients and further mirrors; 0: it serves none
  uint32_t clients_max = 4096;
  // With an address or a device, it reads the ring of a source one-sidedly if that has an adapter.
  VerbsOptions verbs{};
  uint64_t suspect_after_us = 500'000;  // a source that is silent for so long is left
  MetricsOptions metrics{};             // for `caisson mirror run`
  std::string log_level = "info";
  std::string log_file{};
};

// Any thread.
class Mirror {
 public:
  // Begins to copy, and does not wait for a source. invalid · not_found, denied, wrong_cluster: a
  // file of [tls], or an archive · busy: the port, or an archive · no_space: the rings · io.
  static Result<std::unique_ptr<Mirror>> open(const MirrorOptions& options);
  static Result<std::unique_ptr<Mirror>> open(const std::string& configuration_file);
  ~Mirror();  // closes; its subscriptions have to end first
  Mirror(const Mirror&) = delete;
  Mirror& operator=(const Mirror&) = delete;

  // Waits until each log follows a source that hears of a leader. timed_out: status() says what
  // each source answers · closed · set_back, too_large: a log has stopped.
  [[nodiscard]] Code wait_ready(uint64_t timeout_ns);

  // As Log::subscribe(). The payloads lie in the mirror's ring, unless the log has an archive. Once
  // that ring is full of entries that a subscription has yet to take, the mirror waits for it. Call
  // wait_ready() first, because a new mirror does not know yet where it begins. not_found · trimmed
  // · set_back · unsupported: speculative · too_large: too many readers · closed.
  Result<std::unique_ptr<Subscription>> subscribe(std::string_view log, Position from,
                                                  const SubscribeOptions& options = {});

  Result<monitoring::MirrorStatus> status() const;  // closed: in the child of a fork
  std::string status_json() const;                  // "{}" in place of an error
  Result<std::string> metrics() const;              // in the text format of Prometheus

  // Later calls return `closed`. Delivered entries stay mapped until the Mirror is destroyed.
  void close();

 private:
  friend struct engine::HandleAccess;
  explicit Mirror(std::unique_ptr<engine::MirrorImpl> impl);
  std::unique_ptr<engine::MirrorImpl> impl_;
};

// invalid: the message names line and key · not_found · denied.
Result<MirrorOptions> read_mirror_configuration(const std::string& file);

}  // namespace caisson
