// SPDX-License-Identifier: BSD-3-Clause
// A stream whose leader is reached over a connection: of a client, or of a replica that forwards.
// The calling thread sends and receives. While it stays away, the thread of the ClientContext does.
#pragma once

#include "core/client/append_window.hpp"
#include "core/client/remote_log.hpp"

namespace caisson::client {

// A value for AppenderOptions::compare_last. The log's memory of a stream is a little longer.
inline constexpr uint32_t kComparedUsually = 960;

class RemoteAppender final : public engine::AnyAppender, private Pumped {
 public:
  static Result<std::unique_ptr<RemoteAppender>> open(engine::RemoteLog& log,
                                                      const AppenderOptions& options);
  RemoteAppender(engine::RemoteLog& log, const AppenderOptions& options);
  ~RemoteAppender() override;
  RemoteAppender(const RemoteAppender&) = delete;
  RemoteAppender& operator=(const RemoteAppender&) = delete;

  Code append_async(std::span<const std::byte> payload, uint64_t tag,
                    const AppendOptions& options) override {
    return append_batch_async({&payload, 1}, tag, options);
  }
  Code append_batch_async(AppendWindow::Payloads payloads, uint64_t tag,
                          const AppendOptions& options) override;
  Completion append(std::span<const std::byte> payload, const AppendOptions& options) override;
  size_t completions(std::span<Completion> out) override { return completions_wait(out, 0); }
  size_t completions_wait(std::span<Completion> out, uint64_t timeout_ns) override;
  Code await_completions(uint64_t timeout_ns) override;
  Code shortfall() override;
  Code make_durable(uint64_t timeout_ns) override;
  EntryIdentity last_identity() const override;
  EntryIdentity acknowledged() const override;
  const std::vector<Apology>& apologies() const override { return apologies_; }
  Code take_apologies(Position through, uint64_t timeout_ns) override;
  std::string explain(Code code) const override;
  bool closed() const override { return log_.context().closed(); }
  Result<int> descriptor() override;

  // ---- For commands ----
  // As open(), but asks again while the leader has no room or no quorum.
  static Result<std::unique_ptr<RemoteAppender>> open_patiently(engine::RemoteLog& log,
                                                                AppenderOptions options);
  struct Facts {
    ReplicaId leader;  // 0: it is being looked for
    uint64_t entry_bytes_max = 0;
    uint64_t resumed_after = 0;  // the last sequence number that the log held at the opening
    uint64_t sent_again = 0;     // entries
    Code ended = Code::ok;       // not ok: the stream takes no more appends
  };
  Facts facts() const;
  Result<void> leader_found() const;  // also one that hears too few voters
  // Ends the stream, and sends nothing more. Outstanding appends complete with not_appended, or
  // with not_leader if they may be in the log.
  void abandon();
  // `listener` learns of each sending that never takes effect in the term that it names. Any thread
  // may call it, but only one at a time.
  using OnFailedAttempt = std::function<void(uint64_t sequence, Term term)>;
  void on_failed_attempt(OnFailedAttempt listener);

 private:
  // An OpenStream that is sent until it is answered.
  struct Opening {
    protocol::OpenStream request;
    uint64_t id = 0;          // 0: not sent on this connection
    uint32_t unanswered = 0;  // sendings that may each have begun an incarnation
    uint64_t due_ns = 0;
  };

  // See PendingAppends::Stream.
  struct Counts {
    std::atomic<uint64_t> pending_end{0};
    std::atomic<uint64_t> settled{0};
  };

  bool pump() override;
  void keep_going();
  Code admit(AppendWindow::Payloads payloads) const;
  Code add(AppendWindow::Payloads payloads, const uint64_t* tag, const AppendOptions& options,
           uint64_t deadline_ns);
  template <class Done>
  bool drive_until(uint64_t deadline_ns, const Done& done);
  void drive(uint64_t deadline_ns);
  void exchange(uint64_t deadline_ns);
  bool has_pending() const { return counts_->settled < counts_->pending_end; }
  bool has_dropped() const { return dropped_ || (closed() && has_pending()); }
  void send();
  void take(const protocol::AppendResult& result);
  void take(const protocol::StreamOpened& opened);
  void take(uint64_t id, const protocol::Failed& failed);
  void begin_anew();
  void signal();
  void conclude(Code refusal);
  void end(const Error& why);

  engine::RemoteLog& log_;
  const AppenderOptions options_;
  const std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
  std::vector<Apology> apologies_;  // only the application's thread uses it

  mutable std::mutex mutex_;  // guards the rest
  const std::unique_ptr<LeaderLink> link_;
  uint64_t connection_ = 0;
  uint64_t reopened_on_ = 0;  // a second new incarnation on one connection would settle nothing
  protocol::LogOpened limits_;
  uint64_t client_;
  uint32_t incarnation_ = 0;
  uint64_t resumed_after_ = 0;
  // The window's numbers are so much higher than those of the stream, after begin_anew().
  uint64_t skipped_ = 0;
  OnFailedAttempt on_failed_attempt_;
  std::optional<Opening> opening_;
  AppendWindow window_;
  Token confirmed_;              // by make_durable()
  Error refused_{Code::ok, {}};  // the last refusal, in the node's words
  Code ended_ = Code::ok;        // not ok: the stream takes no more appends
  uint64_t added_ = 0;           // entries, to the window
  bool dropped_ = false;         // pending appends, by a close
  bool ending_ = false;          // the destructor runs
  bool pumped_ = false;
  bool driven_ = false;  // by the application, since the last pump()
};

}  // namespace caisson::client
