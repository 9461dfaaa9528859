// SPDX-License-Identifier: BSD-3-Clause
// The calls of a public Log whose replica is in this process.
#pragma once

#include "core/client/remote_log.hpp"
#include "core/engine/logs/log_impl.hpp"

namespace caisson::engine {

class LocalLog final : public AnyLog {
 public:
  LocalLog(LogImpl& log, RemoteLog& at_leader) : log_(log), at_leader_(at_leader) {}

  Result<std::unique_ptr<AnyAppender>> appender(const AppenderOptions& options) override;
  Result<std::unique_ptr<AnySubscription>> subscribe(Position from,
                                                     const SubscribeOptions& options) override;
  Result<std::unique_ptr<AnyHold>> hold(Position from, const HoldOptions& options) override;
  Result<std::unique_ptr<EventSource>> events() override { return log_.events(); }

  Code read(Position position, std::vector<std::byte>& out, Token* token) override {
    return log_.read(position, out, token);
  }
  Code read_at_least(Position position, const ReadOptions& options, std::vector<std::byte>& out,
                     Token* token) override {
    return log_.read_at_least(position, options, out, token);
  }
  Result<Position> read_point(ReadPath path, uint64_t timeout_ns) override {
    return log_.read_point_and_wait(path, timeout_ns);
  }
  Result<Position> position_at(int64_t wall_ns) override {
    return log_.position_at_and_wait(wall_ns);
  }
  Code wait_for(Position position, uint64_t timeout_ns) override {
    return log_.wait_for(position, timeout_ns);
  }
  Result<Token> await_near(Position position, uint64_t timeout_ns) override;

  Position tail() override { return log_.tail(); }
  Marks marks() override { return log_.marks(); }
  Leadership leadership() override { return log_.leadership(); }
  Members members() override { return log_.members(); }
  std::vector<StandbyLag> standbys() override { return log_.standbys(); }
  Result<LogOverview> overview() override;
  Result<monitoring::LogStatus> status() override { return log_.status(); }
  Result<std::string> status_json() override { return log_.status_json(); }

  Code trim(Position position, TrimHolder& holder) override { return log_.trim(position, holder); }
  Result<Position> trimmable() override { return log_.trimmable(); }
  Code change_members(const MemberChange& change, uint64_t timeout_ns) override {
    return log_.change_members_and_wait(change, timeout_ns);
  }
  Code hand_over(ReplicaId to, uint64_t timeout_ns) override {
    return log_.hand_over_and_wait(to, timeout_ns);
  }
  Code mark_applied(Position position) override { return log_.mark_applied(position); }
  Result<Orphans> orphans(OrphanPayloads payloads) override { return log_.orphans(payloads); }
  Code discard_orphans(uint64_t id) override { return log_.discard_orphans(id); }

 private:
  LogImpl& log_;
  RemoteLog& at_leader_;
};

}  // namespace caisson::engine
