// SPDX-License-Identifier: BSD-3-Clause
// The state of public objects, for their own calls and for the C interface.
#pragma once

#include <memory>

#include "base/process_mark.hpp"
#include "caisson/caisson.hpp"

namespace caisson::engine {

struct HandleAccess {
  // See ProcessMark.
  static bool inherited(const Engine& engine);
  static bool inherited(const Client& client);
  static bool inherited(const Log& log);
  static bool inherited(const Appender& appender);
  static bool inherited(const Subscription& subscription);
  static bool inherited(const Events& events);
  // True once its engine or client is closed.
  static bool closed(const Appender& appender);
  static bool in_use(const Appender& appender);  // by another thread
  // True for the log of a client with ClientOptions::no_quorum_after_ns.
  static bool reports_silence(const Log& log);
  static uint64_t timeout_ns(const Client& client);
  static bool of_client(const Log& log);
  static MirrorImpl& impl(const Mirror& mirror) { return *mirror.impl_; }
  static RemoteLog& remote(const Log& log) { return *log.remote_; }
  static Result<std::string> status_json(const Log& log);
};

inline tl::unexpected<Error> refuse_inherited() { return fail(Code::closed, kInheritedMessage); }

// For the destructor of an inherited object. Freeing `impl` would send on the parent's connections,
// and join threads that the child does not have.
template <class Impl>
void leave(std::unique_ptr<Impl>& impl) {
  [[maybe_unused]] const Impl* const left = impl.release();
}

}  // namespace caisson::engine
