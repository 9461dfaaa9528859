// SPDX-License-Identifier: BSD-3-Clause
// The parts that all functions of the C interface share. A handle is the address of the C++ object.
#pragma once

#include <algorithm>
#include <cstring>

#include "caisson/caisson.hpp"
#include "caisson/catalogue.h"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/advice.hpp"
#include "core/client/pending_appends.hpp"
#include "core/control/wire_code.hpp"

namespace caisson::c {

struct ThreadBuffers {
  std::string message;
  std::string json;
  std::string metrics;
  std::vector<std::byte> payload;
  std::vector<Completion> completions;
  ClientState state;
  std::vector<caisson_connection> connections;
  std::vector<LogListing> logs;
  std::vector<caisson_log_listing> listings;
};

ThreadBuffers& buffers();

inline Engine* of(caisson_engine* handle) { return reinterpret_cast<Engine*>(handle); }
inline Client* of(caisson_client* handle) { return reinterpret_cast<Client*>(handle); }
inline Log* of(caisson_log* handle) { return reinterpret_cast<Log*>(handle); }
inline Appender* of(caisson_appender* handle) { return reinterpret_cast<Appender*>(handle); }
inline Subscription* of(caisson_subscription* handle) {
  return reinterpret_cast<Subscription*>(handle);
}
inline Events* of(caisson_events* handle) { return reinterpret_cast<Events*>(handle); }

// The numbers of the codes are those on the wire, which are frozen.
inline caisson_code number_of(Code code) {
  return static_cast<caisson_code>(control::code_to_wire(code));
}

inline Result<void> result_of(Code code) {
  if (code == Code::ok) return {};
  return fail(code, std::string(client::advice(code)));
}
inline Result<void> result_of(Result<void> result) { return result; }

// With the words of the object that has returned `code`. A loop that polls gets the usual ones for
// `again`, because they cost less.
template <class Handle>
Result<void> explained(Handle* handle, Code code) {
  if (code == Code::ok || code == Code::again) return result_of(code);
  return fail(code, of(handle)->explain(code));
}

inline Result<void> closed_with(Code code) {
  if (code == Code::ok) return {};
  return fail(code, "the handle is closed, but asynchronous appends were dropped or refused (" +
                        std::string(name(code)) +
                        "). Open their stream again with `resume`, to learn which ones the log "
                        "holds. To wait longer, call caisson_appender_flush before the close");
}

// A pointer that a call needs. It may be a handle.
struct Needed {
  template <class Pointee>
  Needed(Pointee* pointer) : null(pointer == nullptr) {  // NOLINT(google-explicit-constructor)
    if constexpr (requires { of(pointer); })
      inherited = !null && engine::HandleAccess::inherited(*of(pointer));
  }
  bool null;
  bool inherited = false;
};

// Runs `work`, which returns nothing, a Code or a Result, unless one of `needed` cannot be used.
template <class Work>
caisson_code call(std::initializer_list<Needed> needed, const Work& work) noexcept {
  Result<void> done = guarded([&]() -> Result<void> {
    if (std::ranges::any_of(needed, &Needed::null))
      return fail(Code::invalid, "a required pointer is NULL; see caisson.h");
    if (std::ranges::any_of(needed, &Needed::inherited)) return engine::refuse_inherited();
    if constexpr (std::is_void_v<decltype(work())>) {
      work();
      return {};
    } else {
      return result_of(work());
    }
  });
  if (done) return CAISSON_OK;
  buffers().message = std::move(done.error().message);
  return number_of(done.error().code);
}

template <class Handle, class Object>
Result<void> hand_out(Result<Object> made, Handle** out) {
  *out = nullptr;
  if (!made) return tl::unexpected(made.error());
  if constexpr (std::is_pointer_v<Object>) {
    *out = reinterpret_cast<Handle*>(*made);
  } else {
    *out = reinterpret_cast<Handle*>(made->release());
  }
  return {};
}

// The caller's struct may be of an earlier or a later header.
template <class Options>
Result<Options> read_options(const Options* given) {
  constexpr uint64_t kSizeMax = 4096;
  Options options{};
  if (given == nullptr) return options;
  if (given->size < sizeof given->size || given->size > kSizeMax)
    return fail(Code::invalid, "the field `size` of the options is not set: use their sizeof");
  const std::string_view bytes(reinterpret_cast<const char*>(given), given->size);
  if (bytes.find_first_not_of('\0', sizeof options) != std::string_view::npos) {
    return fail(Code::unsupported,
                "the options have a field that this library does not know: upgrade libcaisson-c");
  }
  std::memcpy(&options, given, std::min(bytes.size(), sizeof options));
  return options;
}

// NULL is allowed for no bytes.
inline const void* place_of(const void* data, size_t size) { return size == 0 ? "" : data; }
inline std::span<const std::byte> span_of(const void* data, size_t size) {
  return {static_cast<const std::byte*>(place_of(data, size)), size};
}

}  // namespace caisson::c
