// SPDX-License-Identifier: BSD-3-Clause
// One node of a libraft cluster on loopback. The first node leads and appends; the others follow
// until they are ended.
#include <uv.h>
extern "C" {  // libraft's headers lack this
#include <raft.h>
#include <raft/uv.h>
}

#include <algorithm>
#include <cstring>
#include <deque>
#include <filesystem>

#include "bench/peers/load.hpp"

namespace caisson::bench::peers {

namespace {

constexpr unsigned kLeaderElectionMs = 500;
constexpr unsigned kFollowerElectionMs = 60'000;  // long, so that the first node leads
constexpr unsigned kHeartbeatMs = 50;
constexpr unsigned kConnectRetryMs = 50;

// With the defaults (a snapshot every 1024 entries) followers fall so far behind that they need
// snapshots themselves, and libraft appends a tenth of what it does with these settings.
constexpr unsigned kKeptEntries = 8192;
constexpr uint64_t kLogBytesMax = 512ull << 20;
constexpr uint64_t kSnapshotEntriesMax = 262'144;
constexpr uint64_t kLargeBytes = 4096;
constexpr size_t kLargeSegmentBytes = size_t{64} << 20;
constexpr uint64_t kLeadWithinNs = 20'000'000'000;

struct Options {
  unsigned id = 1;
  std::vector<uint16_t> ports;
  std::filesystem::path directory;
};

unsigned entries_between_snapshots(uint64_t payload_bytes) {
  return static_cast<unsigned>(
      std::clamp<uint64_t>(kLogBytesMax / payload_bytes, kKeptEntries, kSnapshotEntriesMax));
}

std::string address_of(uint16_t port) { return "127.0.0.1:" + std::to_string(port); }

// The state machine of the log. It counts entries.
class Counter {
 public:
  Counter() {
    machine_.version = 1;
    machine_.data = this;
    machine_.apply = [](raft_fsm* self, const raft_buffer*, void** result) {
      ++static_cast<Counter*>(self->data)->applied_;
      *result = nullptr;
      return 0;
    };
    machine_.snapshot = [](raft_fsm* self, raft_buffer** buffers, unsigned* count) {
      auto* buffer = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
      if (buffer == nullptr) return RAFT_NOMEM;
      buffer->len = sizeof(uint64_t);
      buffer->base = raft_malloc(buffer->len);
      if (buffer->base == nullptr) {
        raft_free(buffer);
        return RAFT_NOMEM;
      }
      std::memcpy(buffer->base, &static_cast<Counter*>(self->data)->applied_, buffer->len);
      *buffers = buffer;
      *count = 1;
      return 0;
    };
    machine_.restore = [](raft_fsm* self, raft_buffer* buffer) {
      if (buffer->len != sizeof(uint64_t)) return RAFT_MALFORMED;
      std::memcpy(&static_cast<Counter*>(self->data)->applied_, buffer->base, buffer->len);
      raft_free(buffer->base);
      return 0;
    };
  }
  raft_fsm* machine() { return &machine_; }

 private:
  raft_fsm machine_{};
  uint64_t applied_ = 0;
};

class Node {
 public:
  explicit Node(const Options& options) : options_(options) {}
  // Nothing is freed, because the process ends together with its node.
  Result<void> start(uint64_t payload_bytes) {
    const std::string address = address_of(options_.ports[options_.id - 1]);
    const bool leads = options_.id == 1;
    if (const auto done = check(uv_loop_init(&loop_), "uv_loop_init"); !done) return done;
    transport_.data = nullptr;
    if (const auto done = check(raft_uv_tcp_init(&transport_, &loop_), "raft_uv_tcp_init"); !done) {
      return done;
    }
    const int io = raft_uv_init(&io_, &loop_, options_.directory.c_str(), &transport_);
    if (const auto done = check(io, "raft_uv_init"); !done) return done;
    raft_uv_set_connect_retry_delay(&io_, kConnectRetryMs);
    const int made = raft_init(&raft_, &io_, counter_.machine(), options_.id, address.c_str());
    if (const auto done = check(made, "raft_init"); !done) return done;
    raft_set_election_timeout(&raft_, leads ? kLeaderElectionMs : kFollowerElectionMs);
    raft_set_heartbeat_timeout(&raft_, kHeartbeatMs);
    raft_set_snapshot_threshold(&raft_, entries_between_snapshots(payload_bytes));
    raft_set_snapshot_trailing(&raft_, kKeptEntries);
    if (payload_bytes >= kLargeBytes) raft_uv_set_segment_size(&io_, kLargeSegmentBytes);

    raft_configuration members;
    raft_configuration_init(&members);
    for (size_t i = 0; i < options_.ports.size(); ++i) {
      const int added = raft_configuration_add(&members, i + 1,
                                               address_of(options_.ports[i]).c_str(), RAFT_VOTER);
      if (const auto done = check(added, "raft_configuration_add"); !done) return done;
    }
    const int bootstrapped = raft_bootstrap(&raft_, &members);
    raft_configuration_close(&members);
    if (const auto done = check(bootstrapped, "raft_bootstrap"); !done) return done;
    return check(raft_start(&raft_), "raft_start");
  }

  Result<void> check(int code, const std::string& call) {
    if (code == 0) return {};
    const std::string detail = raft_.io == nullptr ? "" : raft_errmsg(&raft_);
    return fail(Code::io, "libraft: " + call + ": " + raft_strerror(code) +
                              (detail.empty() ? "" : ": " + detail));
  }
  raft* state() { return &raft_; }
  uv_loop_t* loop() { return &loop_; }

 private:
  const Options options_;
  Counter counter_;
  uv_loop_t loop_{};
  raft_uv_transport transport_{};
  raft_io io_{};
  raft raft_{};
};

// Keeps a fixed number of entries outstanding. Those that are acknowledged in one turn of the loop
// are replaced by a single request.
class LibraftLoad {
 public:
  LibraftLoad(Node& node, Measurement& measurement)
      : node_(node),
        measurement_(measurement),
        payload_(payload_of(measurement.options().size_bytes)),
        free_(measurement.options().outstanding) {}

  Result<void> run() {
    if (const auto leads = await_lead(); !leads) return leads;
    measurement_.begin();
    while (ended_ && measurement_.running(ticks())) {
      if (free_ > 0) submit();
      uv_run(node_.loop(), UV_RUN_ONCE);
    }
    return ended_;
  }

 private:
  struct Request {
    struct raft_apply apply {};
    LibraftLoad* load = nullptr;
    uint64_t since = 0;
    uint64_t entries = 0;
  };

  Result<void> await_lead() {
    const uint64_t until = monotonic_ns() + kLeadWithinNs;
    uv_timer_t timer;  // turns the loop although nothing arrives
    uv_timer_init(node_.loop(), &timer);
    uv_timer_start(
        &timer, [](uv_timer_t*) {}, 10, 10);
    while (raft_state(node_.state()) != RAFT_LEADER && monotonic_ns() < until) {
      uv_run(node_.loop(), UV_RUN_ONCE);
    }
    uv_close(reinterpret_cast<uv_handle_t*>(&timer), [](uv_handle_t* handle) {
      handle->data = handle;  // closed
    });
    timer.data = nullptr;
    while (timer.data == nullptr) uv_run(node_.loop(), UV_RUN_NOWAIT);
    if (raft_state(node_.state()) == RAFT_LEADER) return {};
    return fail(Code::no_quorum, "libraft: the first node does not lead within 20 s");
  }

  void submit() {
    buffers_.resize(free_);
    for (raft_buffer& buffer : buffers_) {
      buffer.len = payload_.size();
      buffer.base = raft_malloc(buffer.len);  // the library frees it
      std::memcpy(buffer.base, payload_.data(), buffer.len);
    }
    Request* request = nullptr;
    if (idle_.empty()) {
      request = &requests_.emplace_back();
    } else {
      request = idle_.back();
      idle_.pop_back();
    }
    *request = {{}, this, ticks(), free_};
    request->apply.data = request;
    const int code = raft_apply(node_.state(), &request->apply, buffers_.data(),
                                static_cast<unsigned>(buffers_.size()),
                                [](struct raft_apply* apply, int status, void*) {
                                  Request& done = *static_cast<Request*>(apply->data);
                                  done.load->take(done, status);
                                });
    free_ = 0;
    if (code != 0) ended_ = node_.check(code, "raft_apply");
  }

  void take(Request& request, int status) {
    if (status != 0 && ended_) ended_ = node_.check(status, "an append");
    measurement_.acknowledged(request.since, ticks(), request.entries);
    free_ += request.entries;
    idle_.push_back(&request);
  }

  Node& node_;
  Measurement& measurement_;
  const std::vector<char> payload_;
  uint64_t free_;
  std::vector<raft_buffer> buffers_;
  std::deque<Request> requests_;  // a deque, because their addresses must not change
  std::vector<Request*> idle_;
  Result<void> ended_;
};

Result<std::string> run(const Options& options, Measurement& measurement) {
  Node node(options);
  if (const auto started = node.start(measurement.options().size_bytes); !started)
    return tl::unexpected(started.error());
  if (options.id != 1) {
    uv_run(node.loop(), UV_RUN_DEFAULT);
    return fail(Code::closed, "libraft: the node has stopped");
  }
  if (const auto ended = LibraftLoad(node, measurement).run(); !ended) {
    return tl::unexpected(ended.error());
  }
  return PEER_VERSION;
}

}  // namespace

}  // namespace caisson::bench::peers

int main(int argc, char** argv) {
  using namespace caisson::bench::peers;
  Options options;
  return run_load(
      argc, argv,
      {"One node of a libraft cluster: the first leads and appends, others follow.",
       [&](CLI::App& app) {
         app.add_option("--id", options.id, "this node, from 1")->check(CLI::PositiveNumber);
         app.add_option("--ports", options.ports, "one for each node, on loopback")->required();
         app.add_option("--dir", options.directory, "an empty directory")->required();
       },
       [&](Measurement& measurement) {
         if (options.id > options.ports.size()) {
           return caisson::Result<std::string>(
               caisson::fail(caisson::Code::invalid, "--id is above the number of --ports"));
         }
         return run(options, measurement);
       }});
}
