// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/method.hpp"

namespace caisson::transport::verbs {

namespace {

// True if bytes in processor caches need no flush: the platform saves its caches, or persistence is
// only emulated. Otherwise the adapter or this replica has to flush them.
bool caches_kept(const PersistenceSupport& support) {
  return support.persistence == Persistence::emulated || support.persistence == Persistence::eadr;
}

bool read_suffices(const PersistenceSupport& support) {
  return caches_kept(support) || support.past_caches;
}

}  // namespace

std::string_view name(Method method) {
  switch (method) {
    case Method::none: return "none";
    case Method::flush: return "flush";
    case Method::read_after_write: return "read_after_write";
    case Method::target_flush: return "target_flush";
  }
  return "unknown";
}

Method without_flush(const PersistenceSupport& support) {
  if (support.persistence == Persistence::none) return Method::none;
  return read_suffices(support) ? Method::read_after_write : Method::target_flush;
}

Result<Method> choose_method(const PersistenceSupport& support, std::optional<Method> wanted,
                             const std::string& adapter, const std::string& region) {
  if (support.persistence == Persistence::none) return Method::none;
  if (support.persistence == Persistence::disk) {
    if (wanted.value_or(Method::target_flush) == Method::target_flush) return Method::target_flush;
    return fail(
        Code::unsupported,
        region + " lies on a disk, which only its own node can flush: remove verbs.persists_by");
  }
  const bool flush = support.flush && !caches_kept(support);
  if (!wanted) return flush ? Method::flush : without_flush(support);
  if (*wanted == Method::flush && !flush) {
    return fail(Code::unsupported,
                support.flush ? region +
                                    " is not persistent memory that RDMA FLUSH supports: remove "
                                    "verbs.persists_by"
                              : adapter +
                                    ", or the library that this was built with, has no RDMA FLUSH: "
                                    "remove verbs.persists_by");
  }
  if (*wanted == Method::read_after_write && !read_suffices(support)) {
    return fail(Code::unsupported,
                "verbs.persists_by = \"read_after_write\" needs eADR, or DDIO turned off and "
                "verbs.past_caches = true: otherwise bytes that adapters write to " +
                    region + " may be in caches that lose them with the power");
  }
  return *wanted;
}

Method method_toward(Method own, bool writer_flushes, bool past_caches) {
  if (own != Method::flush || writer_flushes) return own;
  return past_caches ? Method::read_after_write : Method::target_flush;
}

}  // namespace caisson::transport::verbs
