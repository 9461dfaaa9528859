// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/handles.hpp"

#include "base/chance.hpp"
#include "core/log/anonymous_client.hpp"

namespace caisson::engine {

uint64_t random_client() { return log::anonymous_client(random_word()); }

tl::unexpected<Error> has_no_descriptor() {
  return fail(Code::unsupported,
              "only an object with a connection has a descriptor: use a Client, or "
              "AppenderOptions::forward, or wait in a thread");
}

}  // namespace caisson::engine
