// SPDX-License-Identifier: BSD-3-Clause
// The methods by which bytes that adapters write to a replica become persistent, and the choice
// among them. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "caisson/types.hpp"

namespace caisson::transport::verbs {

// The method by which bytes that are written to a replica become persistent (R12).
enum class Method : uint8_t {
  // Nothing makes the bytes persistent.
  none = 0,
  // RDMA FLUSH after each batch.
  flush = 1,
  // A read after each batch: once it completes, the writes before it have left the adapter. They
  // must not end in caches that lose their content with the power. So DDIO is off, or the platform
  // saves its caches (eADR), or persistence is only emulated.
  read_after_write = 2,
  // The last write of each batch says where the batch ends. The target's poller flushes its caches
  // or its disk up to there, and answers.
  target_flush = 3,
};

std::string_view name(Method method);

// The properties of a replica's adapter and region that decide which methods are possible.
struct PersistenceSupport {
  bool flush = false;  // the adapter, and the library that this was built with, have RDMA FLUSH
  Persistence persistence = Persistence::none;  // of the region
  bool past_caches = false;  // adapters write past the caches: configured, not detected
};

// `wanted` is the configured method; if empty, the first possible one is chosen. unsupported: the
// configured method is not possible. The message then names the adapter and the region.
Result<Method> choose_method(const PersistenceSupport& support, std::optional<Method> wanted,
                             const std::string& adapter, const std::string& region);

// The method for a region that cannot be registered for RDMA FLUSH.
Method without_flush(const PersistenceSupport& support);

// The method for one writer. If the writer's adapter has no RDMA FLUSH, this replica makes the
// bytes persistent in another way.
Method method_toward(Method own, bool writer_flushes, bool past_caches);

}  // namespace caisson::transport::verbs
