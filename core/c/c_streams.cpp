// SPDX-License-Identifier: BSD-3-Clause
// The C functions of appenders, subscriptions and events.
#include "base/text.hpp"
#include "caisson/named_requests.hpp"
#include "core/c/c_calls.hpp"

// NOLINTBEGIN(google-build-using-namespace): C functions are in no namespace
using namespace caisson;
using namespace caisson::c;
// NOLINTEND(google-build-using-namespace)

namespace {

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

template <class Handle>
caisson_code descriptor_of(Handle* handle, int* out) {
  return call({handle, out},
              [&] { return of(handle)->descriptor().map([&](int made) { *out = made; }); });
}

}  // namespace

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
                             .forward = in.forward != 0,
                             .stop_at_refusal = in.stop_at_refusal != 0,
                             .compare_last = in.compare_last};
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
caisson_code caisson_log_was_repeat(caisson_log* log, const caisson_identity* request,
                                    const caisson_completion* done, int* out) {
  return call({log, request, done, out}, [&] {
    const auto incarnation =
        static_cast<uint32_t>(std::min<uint64_t>(request->incarnation, UINT32_MAX));
    const Code code = done->code == CAISSON_OK ? Code::ok : Code::not_appended;
    return was_repeat(*of(log), {request->client, incarnation, request->sequence},
                      {done->tag, code, Position{done->position}, Term{done->term}})
        .map([&](bool repeat) { *out = repeat ? 1 : 0; });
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
    if (*count == 0 && engine::HandleAccess::in_use(*of(appender))) return result_of(Code::busy);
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
caisson_code caisson_appender_flush_and_check(caisson_appender* appender, uint64_t timeout_ns,
                                              uint64_t* position) {
  return call({appender}, [&] {
    return of(appender)->flush_and_check(timeout_ns).map([&](Position last) {
      if (position != nullptr) *position = last.value;
    });
  });
}
caisson_code caisson_appender_descriptor(caisson_appender* appender, int* out) {
  return descriptor_of(appender, out);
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
  return call({appender, out}, [&]() -> Result<void> {
    const std::vector<Apology>& all = of(appender)->apologies();
    if (index >= all.size())
      return fail(Code::not_found, formatted("the stream has only {} apologies", all.size()));
    *out = {all[index].incarnation, all[index].first_sequence, all[index].last_sequence,
            all[index].noted.value};
    return {};
  });
}
caisson_code caisson_appender_take_apologies(caisson_appender* appender, uint64_t through,
                                             uint64_t timeout_ns) {
  return call({appender}, [&] {
    return explained(appender, of(appender)->take_apologies(Position{through}, timeout_ns));
  });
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
  return call({subscription, out}, [&] {
    Entry entry;
    const Code code = timeout_ns == 0 ? of(subscription)->next(entry)
                                      : of(subscription)->next_wait(entry, timeout_ns);
    *out = {entry.position.value,
            entry.term.value,
            in_c(entry.identity),
            {entry.payload.data(), entry.payload.size()}};
    return explained(subscription, code);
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
caisson_code caisson_subscription_contact(caisson_subscription* subscription) {
  return call({subscription}, [&] { return of(subscription)->contact(); });
}
caisson_code caisson_subscription_descriptor(caisson_subscription* subscription, int* out) {
  return descriptor_of(subscription, out);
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
    return explained(events, code);
  });
}
caisson_code caisson_events_descriptor(caisson_events* events, int* out) {
  return descriptor_of(events, out);
}
void caisson_events_free(caisson_events* events) { delete of(events); }
