// SPDX-License-Identifier: BSD-3-Clause
#include "tools/entries/line_stream.hpp"

#include <algorithm>

#include "base/text.hpp"

namespace caisson::tools {

LineStream::LineStream(const Cluster& cluster, const LineStreamOptions& options)
    : options_(options), client_(cluster, options.log, {}, Stay::lasting) {}

LineStream::~LineStream() { appender_.reset(); }  // before the members that its listener uses

Result<void> LineStream::open_stream(AppenderOptions options) {
  options.timeout_ns = nanoseconds_of(std::max(options_.timeout, kSearchMin));
  options.stop_at_refusal = true;
  auto opened = client::RemoteAppender::open_patiently(client_.log(), options);
  if (!opened) return tl::unexpected(opened.error());
  appender_ = std::move(*opened);
  account_.apologies = appender_->apologies();
  const EntryIdentity stream = appender_->last_identity();
  if (options_.history)
    options_.history->attached(stream.client, stream.incarnation, account_.apologies);
  return {};
}

Result<void> LineStream::open() {
  // The library may go on with a stream of its own choice under other numbers. Neither a history
  // nor an apology could follow that.
  const bool fixed = options_.history != nullptr || options_.durability < Durability::persisted;
  account_.stream.client =
      options_.client == 0 && fixed ? engine::random_client() : options_.client;
  const auto opened = open_stream({.client = account_.stream.client,
                                   .resume = options_.resume,
                                   .compare_last = options_.resume ? client::kComparedUsually : 0});
  if (!opened && opened.error().code == Code::aged_out) {
    return fail(Code::aged_out,
                "this stream cannot be resumed: it is new, or the log has forgotten it since. "
                "Without --resume it begins again, and every line is appended");
  }
  if (!opened) return opened;
  account_.stream = appender_->last_identity();
  account_.resumed_behind = facts().resumed_after;
  next_line_ = account_.stream.sequence + 1;
  if (options_.history) {
    appender_->on_failed_attempt([this](uint64_t number, Term term) {
      const std::lock_guard lock(mutex_);
      failed_attempts_.emplace_back(number, term);
    });
  }
  return {};
}

Asked LineStream::asked(const Line& line) const {
  return {{account_.stream.client, account_.stream.incarnation, line.number},
          line.payload,
          line.asked_ns};
}

// The payload is that of the last line. False: the stream has no room.
bool LineStream::offer(std::span<const std::byte> payload) {
  Line& last = lines_.back();
  const Code code = appender_->append_async(payload, last.number, {options_.durability});
  if (code != Code::ok && code != Code::again) last.outcome = refusal_ = code;
  return code != Code::again;
}

void LineStream::push(std::span<const std::byte> payload) {
  const std::string_view text(reinterpret_cast<const char*>(payload.data()), payload.size());
  Line& added = lines_.emplace_back(Line{next_line_++, text.size(), Clock::now(), {}, {}, 0});
  if (options_.history && !held(added)) {
    added.payload = text;
    added.asked_ns = monotonic_ns();
    options_.history->asked(asked(added));
    (void)options_.history->flush();  // the last flush() reports a failure
  }
  if (!offer(payload)) waiting_ = text;
}

void LineStream::take(const Completion& done) {
  Line& of = line(done.tag);
  // The log holds a line that is too old to be compared, too.
  of.outcome = held(of) && done.code == Code::aged_out ? Code::ok : done.code;
  if (of.outcome != Code::ok) {
    if (refusal_ == Code::ok) refusal_ = done.code;
  } else if (held(of)) {
    ++account_.recognised;
    if (done.code == Code::ok)
      account_.recognised_through = std::max(account_.recognised_through, of.number);
  } else {
    if (options_.history)
      options_.history->appended(asked(of), done.position, options_.durability, done.term);
    ++account_.acknowledged;
    if (account_.terms.empty() || *account_.terms.rbegin() != done.term)
      account_.terms.insert(done.term);
    if (account_.first == Position{} || done.position < account_.first)
      account_.first = done.position;
    account_.last = std::max(account_.last, done.position);
  }
}

void LineStream::collect(uint64_t wait_ns) {
  std::array<Completion, engine::kStreamWindow> done;
  const size_t count = appender_->completions_wait(done, wait_ns);
  if (options_.history) {
    const std::lock_guard lock(mutex_);
    for (const auto& [number, term] : std::exchange(failed_attempts_, {})) {
      if (!idle() && number - lines_.front().number < lines_.size() && !held(line(number)))
        options_.history->attempt_refused(asked(line(number)), term);
    }
  }
  for (const Completion& each : std::span(done).first(count)) take(each);
  while (!idle() && lines_.front().outcome == Code::ok) lines_.pop_front();
  account_.sent_again = facts().sent_again;
}

Result<void> LineStream::turn(std::chrono::microseconds wait) {
  collect(refusal_ == Code::ok ? nanoseconds_of(wait) : 0);
  if (refusal_ != Code::ok) return tl::unexpected(end(std::nullopt));
  if (waiting_ && offer(std::as_bytes(std::span(*waiting_)))) waiting_.reset();
  if (idle() || waited() < options_.timeout) return {};
  if (const auto found = appender_->leader_found(); !found)
    return tl::unexpected(end(found.error()));
  return tl::unexpected(end(
      Error{Code::timed_out, formatted("line {} was not acknowledged within {} s",
                                       lines_.front().number, options_.timeout.count() / 1000)}));
}

// Sends nothing more, and puts every line into the account. Without `why`, a line was refused.
Error LineStream::end(std::optional<Error> why) {
  // The library also says not_leader of a line that the log may have held, and has forgotten.
  const Code ended = facts().ended;
  if (!why)
    refusal_ = ended != Code::ok ? ended : refusal_ == Code::not_leader ? Code::aged_out : refusal_;
  appender_->abandon();
  collect(0);
  if (!why) why = refused(lines_.front());
  account_.resumable = appender_->last_identity().client == account_.stream.client;
  if (refusal_ == Code::broken_stream && options_.durability < Durability::persisted) {
    if (const auto heard = hear_apologies(); !heard) why = heard.error();
  }
  for (const Line& each : lines_) {
    if (each.outcome == Code::ok || (held(each) && each.outcome != Code::identity_reused)) continue;
    const bool open = each.outcome == Code::not_leader || each.outcome == Code::fenced;
    (open ? account_.indefinite : account_.not_appended).push_back(each.number);
    if (options_.history && !open && !held(each)) options_.history->not_appended(asked(each));
  }
  return *why;
}

Error LineStream::refused(const Line& line) const {
  if (held(line) && refusal_ == Code::identity_reused) {
    return Error{
        refusal_,
        formatted("line {} is not the line that the log holds under this number: the input was "
                  "changed or replaced, or this line was not complete when it was appended. "
                  "Nothing was appended. Append the missing lines under another --stream; or leave "
                  "out --resume, and the stream begins again, with every line",
                  line.number)};
  }
  std::string why = formatted("line {} is refused: ", line.number);
  switch (refusal_) {
    case Code::stale_stream:
      why += "another client has opened this stream since; only one may append to it at a time";
      break;
    case Code::broken_stream: why += "a line before it is missing from the log"; break;
    case Code::identity_reused:
      why +=
          "the log holds other bytes under this number: the input is not the one that this stream "
          "began with";
      break;
    case Code::aged_out: why += "the log no longer remembers so old a number"; break;
    case Code::held: why += "a standby is as far behind as it may be"; break;
    case Code::too_large: why += "it is larger than an entry of this log may be"; break;
    default: why += appender_->explain(refusal_);
  }
  return Error{refusal_, why};
}

// Acknowledged lines may be lost with their leader. Asks the log which ones, because it has noted
// them durably.
Result<void> LineStream::hear_apologies() {
  const EntryIdentity told = appender_->acknowledged();
  if (auto opened = open_stream({.client = told.client, .resume = true, .told = told}); !opened)
    return opened;
  const uint64_t last = facts().resumed_after;
  if (last >= told.sequence) return {};
  account_.lost = true;
  // The incarnation that sent these lines has ended, so the log never appends those that it lacks.
  for (Line& each : lines_) {
    if (each.outcome != Code::ok) each.outcome = Code::broken_stream;
  }
  return fail(Code::broken_stream,
              formatted("lines {} to {} were acknowledged at '{}' and are lost with their leader; "
                        "the log holds the lines before. To append them again, {}",
                        last + 1, told.sequence, name(options_.durability), how_to_resume()));
}

std::string LineStream::how_to_resume() const {
  if (options_.client != 0)
    return "run the command again with the same --stream, --resume and input";
  if (!account_.resumable) return formatted("look for them (caisson read --log {})", options_.log);
  return formatted("run the command again with --stream {} --resume, and the same input",
                   account_.stream.client);
}

void LineStream::take_apologies() {
  if (account_.apologies.empty()) return;
  const Position through = account_.apologies.back().noted;
  const bool taken = appender_->take_apologies(through, nanoseconds_of(kCallTimeout)) == Code::ok;
  if (taken && options_.history)
    options_.history->apologies_taken(account_.stream.client, account_.stream.incarnation, through);
}

}  // namespace caisson::tools
