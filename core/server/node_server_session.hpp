// SPDX-License-Identifier: BSD-3-Clause
// The requests of one client that only a node answers. Its appends go to the AppendService.
#pragma once

#include "core/server/append_service.hpp"
#include "core/server/session.hpp"
#include "core/server/status_writer.hpp"

namespace caisson::server {

class ServerSession final : public Session {
 public:
  ServerSession(engine::EngineImpl& engine, std::shared_ptr<Server> server,
                std::shared_ptr<AppendService> appends, StatusWriter& status,
                std::shared_ptr<NodeCaller> caller);

  void on_closed(const Error& why) override;

 private:
  static constexpr uint32_t kOutstandingMax = 4096;

  struct Watch {
    uint64_t request = 0;
    const engine::LogImpl* log = nullptr;
    uint64_t next = 0;  // in its ConditionJournal
  };
  struct Opening {
    uint64_t request = 0;
    protocol::OpenStream asked;
    bool taking = false;  // only takes apologies
    engine::LogImpl* log = nullptr;
    struct Outcome {
      std::atomic<bool> done{false};
      Code code = Code::again;
      replication::OpenedStream opened;
    };
    std::shared_ptr<Outcome> outcome;
  };
  struct TailWait {  // a Tail request that needs a proof
    uint64_t request = 0;
    engine::LogImpl* log = nullptr;
    struct Outcome {
      std::atomic<bool> done{false};
      replication::ReadPoint point;
    };
    std::shared_ptr<Outcome> outcome;
  };
  struct StatusWait {
    uint64_t request = 0;
    std::shared_future<std::string> text;
  };
  struct Trimming {
    uint64_t request = 0;
    engine::LogImpl* log = nullptr;
    Position position;
    uint64_t deadline_ns = engine::kNever;
    bool forced = false;
  };

  bool take_at_once(protocol::Request& request, size_t held_bytes) override;
  engine::ReadableLog* find_readable(uint64_t request, uint64_t log, Right right) const override;
  void handle_other(const protocol::Request& request) override;
  bool check_others() override;
  bool outdated() override;
  Others others() const override;

  protocol::LogOpened describe(const engine::LogImpl& log) const;
  bool check_watches();
  void handle(uint64_t id, const protocol::OpenLog& request);
  void handle(uint64_t id, const protocol::OpenStream& request);
  void handle(uint64_t id, const protocol::TakeApologies& request);
  void ask_stream(uint64_t id, const protocol::OpenStream& request, Position taken_through,
                  engine::LogImpl& log);
  void handle(uint64_t id, const protocol::Trim& request);
  void handle(uint64_t id, const protocol::Tail& request);
  void handle(uint64_t id, const protocol::ChangeMembers& request);
  void handle(uint64_t id, const protocol::HandOver& request);
  void handle(uint64_t id, const protocol::OrphansOf& request);
  void handle(uint64_t id, const protocol::DiscardOrphans& request);
  void answer_done(uint64_t id, const engine::LogImpl& log, uint64_t log_id, Code code,
                   bool settled = false);
  void handle(uint64_t id, const protocol::Status& request);
  void handle(uint64_t id, const protocol::Cancel& request);
  bool check_openings();
  bool try_trim(const Trimming& trim);
  void make_sure(uint64_t id, const protocol::Tail& request, engine::LogImpl& log);
  bool check_tails();
  bool check_statuses();

  engine::EngineImpl& engine_;
  const std::shared_ptr<AppendService> appends_;
  StatusWriter& status_;  // it outlives the turns of the server
  const std::shared_ptr<NodeCaller> caller_;
  uint64_t changes_seen_ = 0;
  std::vector<Watch> watches_;
  std::vector<Opening> openings_;
  std::vector<Trimming> trims_;  // each waits for a checkpoint
  std::vector<TailWait> tails_;
  std::vector<StatusWait> statuses_;
};

}  // namespace caisson::server
