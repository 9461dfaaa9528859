// SPDX-License-Identifier: BSD-3-Clause
// One client of a mirror. It can only read, and holds nothing in the ring, so that no client stops
// the mirror.
#pragma once

#include "core/mirror/mirror_impl.hpp"
#include "core/server/session.hpp"

namespace caisson::engine {

class MirrorSession final : public Session {
 public:
  MirrorSession(const MirrorImpl& mirror, std::shared_ptr<Server> server,
                const std::shared_ptr<Caller>& caller)
      : Session(std::move(server), caller), mirror_(mirror), caller_(*caller) {}

 private:
  ReadableLog* find_readable(uint64_t request, uint64_t log, Right right) const override;
  Result<void> may_read(const ReadableLog& readable) const override;
  void handle_other(const client::Request& request) override;

  void refuse(uint64_t id, const Error& why) const { caller_.fail(id, why.code, why.message); }
  // Null: the request is refused, and has its answer.
  template <class Matches>
  MirroredLog* find(uint64_t id, const Matches& matches) const;
  void handle(uint64_t id, const client::OpenLog& request);
  void handle(uint64_t id, const client::Tail& request);
  void handle(uint64_t id, const client::Status& request);
  void handle(uint64_t /*id*/, const client::Cancel& /*request*/) {}
  template <class Other>
  void handle(uint64_t id, const Other& request);

  const MirrorImpl& mirror_;
  const Caller& caller_;
};

}  // namespace caisson::engine
