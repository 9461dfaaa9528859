// SPDX-License-Identifier: BSD-3-Clause
// The C interface, on the public C++ one. A handle is the address of the C++ object.
#include <algorithm>
#include <cstring>

#include "base/text.hpp"
#include "caisson/caisson.h"
#include "caisson/caisson.hpp"
#include "core/api/guarded.hpp"
#include "core/api/handle_access.hpp"
#include "core/client/handles.hpp"
#include "core/client/pending_appends.hpp"
#include "core/control/wire_code.hpp"

using namespace caisson;  // NOLINT(google-build-using-namespace): C functions are in no namespace

namespace {

struct ThreadBuffers {
  std::string message;
  std::string json;
  std::string metrics;
  std::vector<std::byte> payload;
  std::vector<Completion> completions;
};

// The end of a thread empties its buffers, and does not destroy them. exit() ends the objects of
// its thread first, and then runs handlers that may still call this library.
ThreadBuffers& buffers() {
  const auto empty = [](ThreadBuffers* used) { const ThreadBuffers freed = std::move(*used); };
  alignas(ThreadBuffers) thread_local std::byte room[sizeof(ThreadBuffers)];
  thread_local ThreadBuffers* const kept = new (room) ThreadBuffers;
  thread_local const std::unique_ptr<ThreadBuffers, decltype(empty)> emptied_at_end(kept);
  return *kept;
}

Engine* of(caisson_engine* handle) { return reinterpret_cast<Engine*>(handle); }
Client* of(caisson_client* handle) { return reinterpret_cast<Client*>(handle); }
Log* of(caisson_log* handle) { return reinterpret_cast<Log*>(handle); }
Appender* of(caisson_appender* handle) { return reinterpret_cast<Appender*>(handle); }
Subscription* of(caisson_subscription* handle) { return reinterpret_cast<Subscription*>(handle); }
Events* of(caisson_events* handle) { return reinterpret_cast<Events*>(handle); }

// The numbers of the codes are those on the wire, which are frozen.
caisson_code number_of(Code code) { return static_cast<caisson_code>(control::code_to_wire(code)); }

Result<void> result_of(Code code) {
  if (code == Code::ok) return {};
  return fail(code, std::string(name(code)));
}
Result<void> result_of(Result<void> result) { return result; }
Result<void> explained(caisson_appender* appender, Code code) {
  if (code == Code::ok || code == Code::again) return result_of(code);
  return fail(code, of(appender)->explain(code));
}

Result<void> closed_with(Code code) {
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
const void* place_of(const void* data, size_t size) { return size == 0 ? "" : data; }
std::span<const std::byte> span_of(const void* data, size_t size) {
  return {static_cast<const std::byte*>(place_of(data, size)), size};
}

// Calls `append` with the C++ form of the options.
template <class Append>
Result<void> append_with(caisson_appender* appender, const caisson_append_options* given,
                         const Append& append) {
  const auto in = read_options(given);
  if (!in) return tl::unexpected(in.error());
  const auto* const name = static_cast<const char*>(place_of(in->name.data, in->name.size));
  if (in->durability > CAISSON_ALL || name == nullptr)
    return fail(Code::invalid,
                "caisson_append_options has an unknown durability, or a name without bytes");
  AppendOptions options{.view = View{in->view}, .name = {name, in->name.size}};
  if (in->durability != 0) options.durability = static_cast<Durability>(in->durability - 1);
  if (in->timeout_ns != 0) options.timeout_ns = in->timeout_ns;
  return explained(appender, append(options));
}

caisson_identity in_c(const EntryIdentity& identity) {
  return {identity.client, identity.incarnation, identity.sequence};
}
caisson_completion in_c(const Completion& done) {
  return {done.tag, done.position.value, done.term.value, number_of(done.code)};
}

}  // namespace

const char* caisson_version() { return CAISSON_VERSION; }
const char* caisson_code_name(caisson_code code) {
  const auto known = control::code_from_wire(static_cast<uint32_t>(code));
  return known ? name(*known).data() : "unknown";  // the names are literals, so they end with a 0
}
const char* caisson_message() { return buffers().message.c_str(); }

// ---- Engines and clients ----

caisson_code caisson_engine_create(const char* configuration_file, int joining) {
  return call({configuration_file}, [&] {
    return Engine::create(configuration_file,
                          joining != 0 ? Engine::Creation::joining : Engine::Creation::founding);
  });
}
caisson_code caisson_engine_open(const char* configuration_file, caisson_engine** out) {
  return call({configuration_file, out},
              [&] { return hand_out(Engine::open(configuration_file), out); });
}
caisson_code caisson_engine_wait_ready(caisson_engine* engine, uint64_t timeout_ns) {
  return call({engine}, [&] { return of(engine)->wait_ready(timeout_ns); });
}
caisson_code caisson_engine_open_log(caisson_engine* engine, const char* name, caisson_log** out) {
  return call({engine, name, out}, [&] { return hand_out(of(engine)->open_log(name), out); });
}
caisson_code caisson_engine_poll(caisson_engine* engine, uint32_t* work) {
  return call({engine, work}, [&] { *work = of(engine)->poll(); });
}
caisson_code caisson_engine_suspected(caisson_engine* engine, uint64_t* replicas) {
  return call({engine, replicas}, [&] { *replicas = of(engine)->suspected().bits; });
}
caisson_code caisson_engine_metrics(caisson_engine* engine, const char** out) {
  return call({engine, out}, [&] {
    return of(engine)->metrics().map([&](std::string text) {
      buffers().metrics = std::move(text);
      *out = buffers().metrics.c_str();
    });
  });
}
caisson_code caisson_engine_close(caisson_engine* engine) {
  return call({engine}, [&] { return closed_with(of(engine)->close_within(engine::kLingerNs)); });
}
void caisson_engine_free(caisson_engine* engine) { delete of(engine); }

caisson_code caisson_client_connect(const char* configuration_file, caisson_client** out) {
  return call({configuration_file, out},
              [&] { return hand_out(Client::connect(configuration_file), out); });
}
caisson_code caisson_client_connect_to(const char* const* addresses, size_t count,
                                       const char* ca_file, const char* certificate_file,
                                       const char* key_file, caisson_client** out) {
  return call({addresses, ca_file, certificate_file, key_file, out}, [&] {
    ClientOptions options{{}, {true, ca_file, certificate_file, key_file}};
    for (const char* const address : std::span(addresses, count))
      options.addresses.emplace_back(address != nullptr ? address : "");
    return hand_out(Client::connect(options), out);
  });
}
caisson_code caisson_client_open_log(caisson_client* client, const char* name, caisson_log** out) {
  return call({client, name, out}, [&] { return hand_out(of(client)->open_log(name), out); });
}
caisson_code caisson_client_close(caisson_client* client) {
  return call({client}, [&] { return closed_with(of(client)->close_within(engine::kLingerNs)); });
}
void caisson_client_free(caisson_client* client) { delete of(client); }

// ---- Logs ----

caisson_code caisson_log_read(caisson_log* log, uint64_t position, caisson_bytes* payload,
                              uint64_t* term) {
  return call({log, payload, term}, [&] {
    std::vector<std::byte>& bytes = buffers().payload;
    Token token;
    const Code code = of(log)->read(Position{position}, bytes, &token);
    *payload = {bytes.data(), code == Code::ok ? bytes.size() : 0};
    *term = token.term.value;
    return code;
  });
}
caisson_code caisson_log_read_point(caisson_log* log, uint32_t path, uint64_t timeout_ns,
                                    uint64_t* position) {
  return call({log, position}, [&] {
    return of(log)
        ->read_point(static_cast<ReadPath>(std::min<uint32_t>(path, UINT8_MAX)), timeout_ns)
        .map([&](Position point) { *position = point.value; });
  });
}
caisson_code caisson_log_position_at(caisson_log* log, int64_t unix_ns, uint64_t* position) {
  const std::chrono::system_clock::time_point time{std::chrono::nanoseconds(unix_ns)};
  return call({log, position}, [&] {
    return of(log)->position_at(time).map([&](Position first) { *position = first.value; });
  });
}
caisson_code caisson_log_wait_for(caisson_log* log, uint64_t position, uint64_t timeout_ns) {
  return call({log}, [&] { return of(log)->wait_for(Position{position}, timeout_ns); });
}
caisson_code caisson_log_leadership(caisson_log* log, caisson_leadership* out) {
  return call({log, out}, [&] {
    const Leadership now = of(log)->leadership();
    *out = {now.leader.value, now.term.value, now.is_self ? 1U : 0U};
  });
}
caisson_code caisson_log_marks(caisson_log* log, caisson_marks* out) {
  return call({log, out}, [&] {
    const Marks now = of(log)->marks();
    *out = {now.submitted.value, now.replicated.value, now.persisted.value, now.committed.value,
            now.delivered.value, now.applied.value,    now.trimmed.value};
  });
}
caisson_code caisson_log_members(caisson_log* log, caisson_members* out) {
  return call({log, out}, [&] {
    const Members now = of(log)->members();
    *out = {now.view.value,   now.position.value, now.committed ? 1U : 0U,
            now.voters.bits,  now.outgoing.bits,  now.learners.bits,
            now.joining.bits, now.leaving.bits,   now.standbys.bits};
  });
}
caisson_code caisson_log_status_json(caisson_log* log, const char** out) {
  return call({log, out}, [&] {
    std::string& json = buffers().json;
    json = of(log)->status_json();
    *out = json.c_str();
  });
}
caisson_code caisson_log_mark_applied(caisson_log* log, uint64_t position) {
  return call({log}, [&] { return of(log)->mark_applied(Position{position}); });
}
caisson_code caisson_log_trimmable(caisson_log* log, uint64_t* position) {
  return call({log, position}, [&] { *position = of(log)->trimmable().value; });
}
caisson_code caisson_log_trim(caisson_log* log, uint64_t position) {
  return call({log}, [&]() -> Result<void> {
    TrimHolder holder;
    const Code code = of(log)->trim(Position{position}, holder);
    if (code != Code::held) return result_of(code);
    const std::string who = holder.replica == ReplicaId{} ? "the reader '" + holder.reader + "'"
                                                          : formatted("replica {}", holder.replica);
    return fail(code, who + " still needs these entries; trim less, or later");
  });
}
caisson_code caisson_log_change_members(caisson_log* log, const caisson_member_change* change,
                                        uint64_t timeout_ns) {
  return call({log, change}, [&] {
    return read_options(change).and_then([&](const caisson_member_change& in) {
      return result_of(of(log)->change_members(
          {{in.add}, {in.learn}, {in.remove}, View{in.view}, {in.standby}}, timeout_ns));
    });
  });
}
caisson_code caisson_log_hand_over(caisson_log* log, uint32_t to, uint64_t timeout_ns) {
  return call({log}, [&] {
    return of(log)->hand_over(ReplicaId{static_cast<uint8_t>(std::min<uint32_t>(to, UINT8_MAX))},
                              timeout_ns);
  });
}

// ---- Appending ----

caisson_code caisson_log_appender(caisson_log* log, const caisson_appender_options* options,
                                  caisson_appender** out) {
  return call({log, out}, [&] {
    return read_options(options).and_then([&](const caisson_appender_options& in) {
      const auto incarnation =
          static_cast<uint32_t>(std::min<uint64_t>(in.told.incarnation, UINT32_MAX));
      AppenderOptions wanted{.client = in.client,
                             .resume = in.resume != 0,
                             .told = {in.told.client, incarnation, in.told.sequence},
                             .await_leadership = in.await_leadership != 0,
                             .forward = in.forward != 0};
      if (in.outstanding_max != 0) wanted.outstanding_max = in.outstanding_max;
      if (in.timeout_ns != 0) wanted.timeout_ns = in.timeout_ns;
      return hand_out(of(log)->appender(wanted), out);
    });
  });
}
caisson_code caisson_append(caisson_appender* appender, const void* data, size_t size,
                            const caisson_append_options* options, caisson_completion* out) {
  Completion done;
  const caisson_code code = call({appender, place_of(data, size)}, [&] {
    return append_with(appender, options, [&](const AppendOptions& how) {
      return (done = of(appender)->append(span_of(data, size), how)).code;
    });
  });
  if (out != nullptr) *out = {0, done.position.value, done.term.value, code};
  return code;
}
caisson_code caisson_append_async(caisson_appender* appender, const void* data, size_t size,
                                  uint64_t tag, const caisson_append_options* options) {
  return call({appender, place_of(data, size)}, [&] {
    return append_with(appender, options, [&](const AppendOptions& how) {
      return of(appender)->append_async(span_of(data, size), tag, how);
    });
  });
}
caisson_code caisson_append_batch_async(caisson_appender* appender, const caisson_bytes* payloads,
                                        size_t count, uint64_t tag,
                                        const caisson_append_options* options) {
  return call({appender, payloads}, [&] {
    return append_with(appender, options, [&](const AppendOptions& how) {
      std::array<std::span<const std::byte>, 256> spans;
      if (count > spans.size()) return Code::too_large;
      for (size_t i = 0; i < count; ++i) {
        if (place_of(payloads[i].data, payloads[i].size) == nullptr) return Code::invalid;
        spans[i] = span_of(payloads[i].data, payloads[i].size);
      }
      return of(appender)->append_batch_async(std::span(spans).first(count), tag, how);
    });
  });
}
caisson_code caisson_appender_completions(caisson_appender* appender, caisson_completion* out,
                                          size_t room, uint64_t timeout_ns, size_t* count) {
  if (count != nullptr) *count = 0;
  return call({appender, out, count}, [&] {
    std::vector<Completion>& taken = buffers().completions;
    taken.resize(256);
    // It is read first, because a close that comes later may bring more completions.
    const bool closed = engine::HandleAccess::closed(*of(appender));
    const auto some = std::span(taken).first(std::min(room, taken.size()));
    *count = timeout_ns == 0 ? of(appender)->completions(some)
                             : of(appender)->completions_wait(some, timeout_ns);
    for (size_t i = 0; i < *count; ++i) out[i] = in_c(some[i]);
    const bool in_vain = closed && *count == 0 && room != 0 && timeout_ns != 0;
    return explained(appender, in_vain ? Code::closed : Code::ok);
  });
}
caisson_code caisson_appender_explain(caisson_appender* appender, caisson_code code) {
  return call({appender}, [&] {
    return explained(appender,
                     control::code_from_wire(static_cast<uint32_t>(code)).value_or(Code::invalid));
  });
}
caisson_code caisson_appender_flush(caisson_appender* appender, uint64_t timeout_ns) {
  return call({appender}, [&] { return explained(appender, of(appender)->flush(timeout_ns)); });
}
caisson_code caisson_appender_make_durable(caisson_appender* appender, uint64_t timeout_ns) {
  return call({appender},
              [&] { return explained(appender, of(appender)->make_durable(timeout_ns)); });
}
caisson_code caisson_appender_last_identity(caisson_appender* appender, caisson_identity* out) {
  return call({appender, out}, [&] { *out = in_c(of(appender)->last_identity()); });
}
caisson_code caisson_appender_acknowledged(caisson_appender* appender, caisson_identity* out) {
  return call({appender, out}, [&] { *out = in_c(of(appender)->acknowledged()); });
}
caisson_code caisson_appender_apology(caisson_appender* appender, size_t index,
                                      caisson_apology* out) {
  return call({appender, out}, [&] {
    const std::vector<Apology>& all = of(appender)->apologies();
    if (index >= all.size()) return Code::not_found;
    *out = {all[index].incarnation, all[index].first_sequence, all[index].last_sequence,
            all[index].noted.value};
    return Code::ok;
  });
}
caisson_code caisson_appender_take_apologies(caisson_appender* appender, uint64_t through,
                                             uint64_t timeout_ns) {
  return call({appender},
              [&] { return of(appender)->take_apologies(Position{through}, timeout_ns); });
}
void caisson_appender_free(caisson_appender* appender) { delete of(appender); }

// ---- Following ----

caisson_code caisson_log_subscribe(caisson_log* log, uint64_t from,
                                   const caisson_subscribe_options* options,
                                   caisson_subscription** out) {
  return call({log, out}, [&] {
    return read_options(options).and_then([&](const caisson_subscribe_options& in) {
      SubscribeOptions wanted;
      if (in.name != nullptr) wanted.name = in.name;
      if (in.hold_ttl_ns != 0) wanted.hold_ttl_ns = in.hold_ttl_ns;
      wanted.seen = {Term{in.seen_term}, Position{in.seen_position}};
      return hand_out(of(log)->subscribe(Position{from}, wanted), out);
    });
  });
}
caisson_code caisson_subscription_next(caisson_subscription* subscription, caisson_entry* out,
                                       uint64_t timeout_ns) {
  return call({subscription, out}, [&]() -> Result<void> {
    Entry entry;
    const Code code = timeout_ns == 0 ? of(subscription)->next(entry)
                                      : of(subscription)->next_wait(entry, timeout_ns);
    *out = {entry.position.value,
            entry.term.value,
            in_c(entry.identity),
            {entry.payload.data(), entry.payload.size()}};
    if (code != Code::set_back) return result_of(code);
    return fail(code, engine::why_set_back(of(subscription)->seen()));
  });
}
caisson_code caisson_subscription_passed(caisson_subscription* subscription, uint64_t* position) {
  return call({subscription, position}, [&] { *position = of(subscription)->passed().value; });
}
caisson_code caisson_subscription_seen(caisson_subscription* subscription, uint64_t* term,
                                       uint64_t* position) {
  return call({subscription, term, position}, [&] {
    const Token seen = of(subscription)->seen();
    *term = seen.term.value;
    *position = seen.position.value;
  });
}
void caisson_subscription_free(caisson_subscription* subscription) { delete of(subscription); }

caisson_code caisson_log_events(caisson_log* log, caisson_events** out) {
  return call({log, out}, [&] { return hand_out(of(log)->events(), out); });
}
caisson_code caisson_events_next(caisson_events* events, caisson_event* out, uint64_t timeout_ns) {
  return call({events, out}, [&] {
    LogEvent event;
    const Code code =
        timeout_ns == 0 ? of(events)->next(event) : of(events)->next_wait(event, timeout_ns);
    *out = {static_cast<uint64_t>(event.kind), event.replica.value, event.term.value,
            event.view.value};
    return code;
  });
}
void caisson_events_free(caisson_events* events) { delete of(events); }
