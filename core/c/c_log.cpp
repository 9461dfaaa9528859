// SPDX-License-Identifier: BSD-3-Clause
// The C functions of a log.
#include "core/c/c_calls.hpp"

// NOLINTBEGIN(google-build-using-namespace): C functions are in no namespace
using namespace caisson;
using namespace caisson::c;
// NOLINTEND(google-build-using-namespace)

namespace {

bool reports_silence(caisson_log* log) { return engine::HandleAccess::reports_silence(*of(log)); }

// Other clients get the last answer in place of an error.
template <class Part>
Result<Part> part_of(caisson_log* log, Part LogOverview::*part, Part (Log::*last)() const) {
  if (!reports_silence(log)) return (of(log)->*last)();
  return of(log)->ask_overview().map([&](const LogOverview& now) { return now.*part; });
}

}  // namespace

caisson_code caisson_log_read(caisson_log* log, uint64_t position, caisson_bytes* payload,
                              uint64_t* term) {
  return call({log, payload, term}, [&] {
    std::vector<std::byte>& bytes = buffers().payload;
    Token token;
    const Code code = of(log)->read(Position{position}, bytes, &token);
    *payload = {bytes.data(), code == Code::ok ? bytes.size() : 0};
    *term = token.term.value;
    return explained(log, code);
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
  return call({log},
              [&] { return explained(log, of(log)->wait_for(Position{position}, timeout_ns)); });
}
caisson_code caisson_log_wait_for_entry(caisson_log* log, uint64_t term, uint64_t position,
                                        uint64_t timeout_ns) {
  const Token entry{Term{term}, Position{position}};
  return call({log}, [&] { return explained(log, of(log)->wait_for(entry, timeout_ns)); });
}
caisson_code caisson_log_leadership(caisson_log* log, caisson_leadership* out) {
  return call({log, out}, [&] {
    return part_of(log, &LogOverview::leadership, &Log::leadership).map([&](const Leadership& now) {
      *out = {now.leader.value, now.term.value, now.is_self ? 1U : 0U};
    });
  });
}
caisson_code caisson_log_marks(caisson_log* log, caisson_marks* out) {
  return call({log, out}, [&] {
    return part_of(log, &LogOverview::marks, &Log::marks).map([&](const Marks& now) {
      *out = {now.submitted.value, now.replicated.value, now.persisted.value, now.committed.value,
              now.delivered.value, now.applied.value,    now.trimmed.value};
    });
  });
}
caisson_code caisson_log_members(caisson_log* log, caisson_members* out) {
  return call({log, out}, [&] {
    return part_of(log, &LogOverview::members, &Log::members).map([&](const Members& now) {
      *out = {now.view.value,   now.position.value, now.committed ? 1U : 0U,
              now.voters.bits,  now.outgoing.bits,  now.learners.bits,
              now.joining.bits, now.leaving.bits,   now.standbys.bits};
    });
  });
}
caisson_code caisson_log_status_json(caisson_log* log, const char** out) {
  return call({log, out}, [&] {
    auto json = engine::HandleAccess::status_json(*of(log));
    if (!json && !reports_silence(log)) json = "{}";
    return json.map([&](const std::string& text) { *out = (buffers().json = text).c_str(); });
  });
}
caisson_code caisson_log_mark_applied(caisson_log* log, uint64_t position) {
  return call({log}, [&] { return explained(log, of(log)->mark_applied(Position{position})); });
}
caisson_code caisson_log_trimmable(caisson_log* log, uint64_t* position) {
  return call({log, position}, [&] {
    auto through = of(log)->ask_trimmable();
    if (!through && !reports_silence(log)) through = Position{};
    return through.map([&](Position known) { *position = known.value; });
  });
}
caisson_code caisson_log_trim(caisson_log* log, uint64_t position) {
  return call({log}, [&]() -> Result<void> {
    TrimHolder holder;
    const Code code = of(log)->trim(Position{position}, holder);
    if (code != Code::held) return explained(log, code);
    return fail(code, client::why_held(holder));
  });
}
caisson_code caisson_log_change_members(caisson_log* log, const caisson_member_change* change,
                                        uint64_t timeout_ns) {
  return call({log, change}, [&] {
    return read_options(change).and_then([&](const caisson_member_change& in) {
      return explained(log, of(log)->change_members({{in.add},
                                                     {in.learn},
                                                     {in.remove},
                                                     View{in.view},
                                                     {in.standby},
                                                     in.fewer_voters != 0,
                                                     in.accept_loss != 0},
                                                    timeout_ns));
    });
  });
}
caisson_code caisson_log_hand_over(caisson_log* log, uint32_t to, uint64_t timeout_ns) {
  return call({log}, [&] {
    const ReplicaId id{static_cast<uint8_t>(std::min<uint32_t>(to, UINT8_MAX))};
    return explained(log, of(log)->hand_over(id, timeout_ns));
  });
}
