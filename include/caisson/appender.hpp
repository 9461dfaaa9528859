// SPDX-License-Identifier: BSD-3-Clause
// Appending: streams, completions, claims. See caisson.hpp for threads and fork.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "caisson/types.hpp"

namespace caisson {

namespace engine {
class AnyAppender;
class AppenderImpl;
struct HandleAccess;
}  // namespace engine

class Log;

// Wait for ever.
inline constexpr uint64_t kNoDeadline = UINT64_MAX;

struct AppendOptions {
  Durability durability = Durability::persisted;
  // How long the caller wants to wait, beginning with the call. After that time, the completion
  // arrives as Code::timed_out. The append is *not* undone, and the entry may still be committed. A
  // retry with the same sequence number never appends twice.
  uint64_t timeout_ns = kNoDeadline;
  View view{};  // not 0: wrong_view unless this view is in force when the append is taken
  // Names the request, with up to kRequestNameBytesMax of any bytes, such as an order number.
  // For at least 30 s (see LogOptions::name_entries), another append with it completes with the
  // position of the first one, through any stream. Readers see the payload once. New names wait if
  // they come too fast. The completion may also be identity_reused: the first one has other bytes ·
  // no_space: the table of names is full. A batch or a claim with a name is `unsupported`.
  std::string_view name{};
};

// How an append ended.
//   ok            The entry has reached its durability level, at `position`.
//   not_appended  The entry is not in the log, and this attempt will never put it there.
//   indefinite    The leader lost its term before the outcome was known. Exactly one more
//                 completion with the same tag follows:
//                   ok, not_appended  the log of the next leader has decided
//                   not_leader        this replica cannot find out, because the entry is trimmed or
//                                     was appended at Durability::all. Resume the stream at the new
//                                     leader, which knows where the stream ends.
//                   timed_out         AppendOptions::timeout_ns passed before the decision
//                   closed            the engine closed before the decision
//   timed_out     The time passed first (AppendOptions::timeout_ns). No completion follows.
//   again         Only from append(): there was no room in time, and nothing was taken.
//   closed        The engine closed first. This process does not learn the outcome.
//   fenced        Another leader or writer has taken over, and this stream has ended for good.
//                 The entry may be in the log if the stream has sent it to an earlier leader.
//   stale_stream, broken_stream, aged_out, identity_reused, wrong_view, no_space, unsupported
//                 The append was refused, and nothing was appended.
struct Completion {
  uint64_t tag = 0;
  Code code = Code::ok;
  Position position;
  Term term;
  constexpr Token token() const { return {term, position}; }
};

// Zero copy: room for one payload in the leader's own ring.
//  - The memory is writable until the first of these: submit(), the destruction of the claim, its
//    timeout (1 s), or the end of the leader's term.
//  - After the last three of these events, stores go to private scratch memory, and never into the
//    log.
//  - After submit() the bytes belong to the log. A store then is an error of the application, and
//    damages the entry.
//  - Other appends to the log wait while a claim is open.
//  - A claim must not outlive its Appender.
class Claim {
 public:
  Claim(Claim&&) noexcept;
  Claim& operator=(Claim&&) noexcept;
  ~Claim();
  std::span<std::byte> payload() const;

 private:
  friend class Appender;
  Claim() = default;
  engine::AppenderImpl* appender_ = nullptr;
  uint64_t number_ = 0;
  std::span<std::byte> payload_;
};

// A stream of appends. The log holds a prefix of the submitted entries, in order and each at most
// once. Log::appender opens a stream, and the destructor closes it. Outstanding appends
// then go on, and their completions are dropped. One thread at a time may use an Appender, which
// must not outlive its Engine.
//
// If an append is lost (not_appended) or refused, all later outstanding ones are refused, too, so
// that the stream has no gap. New appends are answered `again`, or `not_leader`, until the outcome
// of each refused one is certain. The stream then goes on only if a call has returned the refusal,
// as append() does. Otherwise it has ended: later appends end with `broken_stream`, and flush()
// returns the refusal. A stream also ends so if it has lost an append that was acknowledged below
// Durability::persisted. The next stream of this client then gets an apology
// (AppenderOptions::told).
//
// A stream without AppenderOptions::forward ends once another replica has led. Its appends are
// answered `not_leader` meanwhile, and `fenced` if this replica leads again.
class Appender {
 public:
  ~Appender();
  Appender(const Appender&) = delete;
  Appender& operator=(const Appender&) = delete;

  // Copies the payload and returns at once. ok: the append was taken, and a Completion with this
  // tag follows · again: there is no room, a claim is open, or refused appends are not resolved
  // yet; take completions or end the claim, and repeat the call · broken_stream, fenced: the stream
  // has ended · not_leader · too_large · closed · invalid:
  // AppendOptions::durability has no such value.
  // Entries get consecutive sequence numbers as they are taken, from 1 on, or with
  // AppenderOptions::resume from the end of the stream in the log.
  // With EngineOptions::inline_poller, the call may also return stale_stream, aged_out, wrong_view
  // or held. In that mode, a taken entry may stay unsent. The next completions(), flush(), append()
  // or Engine::poll() sends it to the other replicas.
  [[nodiscard]] Code append_async(std::span<const std::byte> payload, uint64_t tag,
                                  const AppendOptions& options = {});

  // As append_async(), for several payloads that are committed and delivered all or none. The
  // batch has one completion, with the position of its last entry. too_large: the batch exceeds one
  // of these limits:
  //  - 256 entries, AppenderOptions::outstanding_max or LogOptions::outstanding_max;
  //  - a quarter of the ring, and for each payload the largest size of an entry;
  //  - if the log has a standby, its StandbyBounds in bytes and in entries;
  //  - with poller threads, half of the submission ring, which has room for at least three of the
  //    largest entries.
  // With poller threads each entry counts towards AppenderOptions::outstanding_max; inline, the
  // batch counts as one.
  [[nodiscard]] Code append_batch_async(std::span<const std::span<const std::byte>> payloads,
                                        uint64_t tag, const AppendOptions& options = {});

  // Appends and waits for the completion. Other completions that arrive meanwhile are kept.
  // again: there was no room before the deadline, and nothing was taken.
  Completion append(std::span<const std::byte> payload, const AppendOptions& options = {});

  // Lends room for one payload in the ring (see Claim). again · not_leader · too_large · closed.
  Result<Claim> claim(uint32_t payload_bytes);
  // Submits the first `payload_bytes` of the claim, which cannot be used again after any result.
  // fenced: the claim had already expired · again, held: a standby has meanwhile fallen too far
  // behind, and nothing was taken. Make a new claim.
  [[nodiscard]] Code submit(Claim&& claim, uint32_t payload_bytes, uint64_t tag,
                            const AppendOptions& options = {});

  // Takes completions that are ready; does not wait. Inline mode: also runs the engine once.
  size_t completions(std::span<Completion> out);
  // As completions(), but waits up to timeout_ns for the first one. 0: none came in time, or the
  // engine has closed.
  size_t completions_wait(std::span<Completion> out, uint64_t timeout_ns);

  // A barrier: returns once every earlier append has its completion. These can still be taken.
  // ok: all were acknowledged, except those whose refusal a call has returned · timed_out: the time
  // of this call has passed, or that of an append which is still undecided · closed: a close has
  // dropped appends · any other code: the first refusal, also if its completion was taken.
  [[nodiscard]] Code flush(uint64_t timeout_ns = kNoDeadline);

  // As flush(), but takes all completions itself, and fails with the first one that is not ok.
  // Returns the highest position among them; 0: there was none. After the timeout of this call, the
  // completions can still be taken.
  Result<Position> flush_and_check(uint64_t timeout_ns = kNoDeadline);

  // As flush(), and then waits until all acknowledged appends of this stream are committed,
  // whatever their level was. ok: none of them can be lost any more · fenced: the leader that
  // acknowledged them was deposed first; a next stream learns which are lost by
  // AppenderOptions::told · the codes of flush(). See also barrier().
  [[nodiscard]] Code make_durable(uint64_t timeout_ns = kNoDeadline);

  EntryIdentity last_identity() const;  // of the last append taken
  // The highest number that was acknowledged, at any level. Completions that were not taken yet
  // count. An application that appends below Durability::persisted stores this value, and passes it
  // as AppenderOptions::told when it opens its next stream.
  EntryIdentity acknowledged() const;

  // Appends that were acknowledged to this client and lost: the apologies that waited when
  // the stream was opened, without those that it has taken since. The log keeps the apologies over
  // failovers and trims until they are taken.
  const std::vector<Apology>& apologies() const;
  // Ends the apologies noted at this position or before: later streams do not get them again. ok ·
  // not_leader · timed_out: repeat the call · closed.
  [[nodiscard]] Code take_apologies(Position through, uint64_t timeout_ns = kNoDeadline);

  // The cause and the remedy of a code that an append has just ended with, for people.
  std::string explain(Code code) const;

  // For an event loop: a file descriptor that is readable when completions() has work. Call that
  // whenever it is; it may return none. The descriptor belongs to the Appender, and never changes.
  // Do not read from it. unsupported: the stream is of an engine, without `forward` · io.
  Result<int> descriptor();

 private:
  friend class Log;
  friend struct engine::HandleAccess;
  friend Code barrier(std::span<Appender* const> appenders, uint64_t timeout_ns);
  explicit Appender(std::unique_ptr<engine::AnyAppender> impl);
  std::unique_ptr<engine::AnyAppender> impl_;
};

// make_durable() for streams of several logs that one thread uses. Returns the first code that is
// not ok, or ok.
[[nodiscard]] Code barrier(std::span<Appender* const> appenders, uint64_t timeout_ns = kNoDeadline);

struct AppenderOptions {
  uint64_t client = 0;  // the stream's identity; 0: a random one
  // true: goes on after the last sequence number that the log holds of this client (see
  // last_identity()). false: begins at 1. In both cases the stream has a new incarnation, and
  // appends of all older ones are refused from now on (stale_stream).
  bool resume = false;
  // The last append that was acknowledged to this client in an earlier stream
  // (Appender::acknowledged()). The leader compares it with the log, and durably notes which
  // acknowledged appends are missing (Appender::apologies()). aged_out: the log has forgotten that
  // stream · held: eight apologies wait; call Appender::take_apologies() first.
  EntryIdentity told{};
  // Outstanding appends of this stream: at most 1024, because the log recognises a repeated append
  // only among so many latest ones. With `forward`, and of a Client, at most 65,536; those beyond
  // 1024 wait in this process.
  uint32_t outstanding_max = 1024;
  // true: Log::appender() waits until this replica leads. The stream is then open as soon as the
  // new leader takes appends.
  bool await_leadership = false;
  // How long Log::appender() may wait in total; then it returns Code::timed_out.
  uint64_t timeout_ns = 10'000'000'000;
  // true: the stream can be opened on any replica, and follows the lead. Its appends go over
  // a connection to the leader, also if that is this replica, so every voter needs
  // ServerOptions::enabled. The streams of a Client are always of this kind:
  //  - An append is sent again, in order and under the same identity, until its outcome is known.
  //    This goes on after timed_out, which is also the answer of append() to a full log.
  //  - not_leader: the outcome cannot be found out any more. Open the stream again with `resume`.
  //  - If the leader refuses an append that was sent again, the stream opens a new incarnation.
  //  - A batch has at most 1 MiB. claim() is `unsupported`.
  //  - The destructor waits up to 1 s for outstanding appends, and then drops them.
  //    Client::close_within() and Engine::close_within() report that.
  //  - If the log has forgotten an idle stream without a `client`, the stream goes on under a new
  //    identity.
  bool forward = false;
  // The next two are `unsupported` on an engine without `forward`.
  // true: a refusal that append() returns ends the stream, too. After any refusal, all later
  // appends get its code.
  bool stop_at_refusal = false;
  // With `resume`, at most 1024: the stream goes on so many entries before its end in the log. The
  // application appends them again, and the log only compares them with its own. They complete with
  // ok, identity_reused: the bytes differ, or aged_out: too old to compare. No new entry is sent
  // before them. It implies stop_at_refusal.
  uint32_t compare_last = 0;
};

}  // namespace caisson
