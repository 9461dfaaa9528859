// SPDX-License-Identifier: BSD-3-Clause
// A stream whose leader is reached over a connection: of a client, or of a replica that forwards.
// The calling thread sends and receives. While it stays away, the thread of the ClientContext does.
#pragma once

#include "core/client/append_window.hpp"
#include "core/client/remote_log.hpp"

namespace caisson::engine {

class RemoteAppender final : public AnyAppender, private Pumped {
 public:
  static Result<std::unique_ptr<AnyAppender>> open(RemoteLog& log, const AppenderOptions& options);
  RemoteAppender(RemoteLog& log, const AppenderOptions& options);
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
  Code flush(uint64_t timeout_ns) override;
  Code make_durable(uint64_t deadline_ns) override;
  EntryIdentity last_identity() const override;
  EntryIdentity acknowledged() const override;
  const std::vector<Apology>& apologies() const override { return apologies_; }
  Code take_apologies(Position through, uint64_t timeout_ns) override;
  std::string explain(Code code) const override;
  bool closed() const override { return log_.context().closed(); }

 private:
  // An OpenStream that is sent until it is answered.
  struct Opening {
    client::OpenStream request;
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
  void take(const client::AppendResult& result);
  void take(const client::StreamOpened& opened);
  void take(uint64_t id, const client::Failed& failed);
  void conclude(Code refusal);
  void end(const Error& why);

  RemoteLog& log_;
  const uint64_t client_;
  const uint32_t outstanding_max_;
  const std::shared_ptr<Counts> counts_ = std::make_shared<Counts>();
  std::vector<Apology> apologies_;  // only the application's thread uses these two
  Token confirmed_;                 // by make_durable()

  mutable std::mutex mutex_;  // guards the rest
  const std::unique_ptr<LeaderLink> link_;
  uint64_t connection_ = 0;
  uint64_t reopened_on_ = 0;  // a second new incarnation on one connection would settle nothing
  client::LogOpened limits_;
  uint32_t incarnation_ = 0;
  std::optional<Opening> opening_;
  AppendWindow window_;
  Error refused_{Code::ok, {}};  // the last refusal, in the node's words
  Code ended_ = Code::ok;        // not ok: the stream takes no more appends
  uint64_t added_ = 0;           // entries, to the window
  bool dropped_ = false;         // pending appends, by a close
  bool ending_ = false;          // the destructor runs
  bool pumped_ = false;
  bool driven_ = false;  // by the application, since the last pump()
};

}  // namespace caisson::engine
