// SPDX-License-Identifier: BSD-3-Clause
// One client of a mirror. It can only read, and holds nothing in the ring, so that no client stops
// the mirror.
#pragma once

#include "core/server/session.hpp"

namespace caisson::engine {
class MirrorImpl;
}

namespace caisson::mirror {

namespace protocol = client::protocol;

class MirroredLog;

class MirrorSession final : public server::Session {
 public:
  MirrorSession(const engine::MirrorImpl& mirror, std::shared_ptr<server::Server> server,
                const std::shared_ptr<server::Caller>& caller)
      : server::Session(std::move(server), caller), mirror_(mirror), caller_(*caller) {}

 private:
  engine::ReadableLog* find_readable(uint64_t request, uint64_t log,
                                     server::Right right) const override;
  Result<void> may_read(const engine::ReadableLog& readable) const override;
  void handle_other(const protocol::Request& request) override;

  void refuse(uint64_t id, const Error& why) const { caller_.fail(id, why.code, why.message); }
  // Null: the request is refused, and has its answer.
  template <class Matches>
  MirroredLog* find(uint64_t id, const Matches& matches) const;
  void handle(uint64_t id, const protocol::OpenLog& request);
  void handle(uint64_t id, const protocol::Tail& request);
  void handle(uint64_t id, const protocol::Status& request);
  void handle(uint64_t /*id*/, const protocol::Cancel& /*request*/) {}
  template <class Other>
  void handle(uint64_t id, const Other& request);

  const engine::MirrorImpl& mirror_;
  const server::Caller& caller_;
};

}  // namespace caisson::mirror
