// SPDX-License-Identifier: BSD-3-Clause
// The inside of links.hpp: the thread, the port, and a session for each connection. Everything runs
// on the links thread, unless a comment says otherwise.
#pragma once

#include <array>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>

#include "base/chance.hpp"
#include "core/links/client_session.hpp"
#include "core/links/frame_stream.hpp"
#include "core/links/link_dialer.hpp"
#include "core/links/links.hpp"
#include "core/links/refusals.hpp"
#include "core/links/socket_dialer.hpp"
#include "core/links/twins.hpp"

namespace caisson::links {

// The sending half of the link to one peer. It is dialled again and again until it is up.
class PeerLink : public FrameStream::Owner, public std::enable_shared_from_this<PeerLink> {
 public:
  PeerLink(Links::Impl& links, LinkPeer peer);

  void send(std::string frame);                                    // any thread
  bool up() const { return up_.load(std::memory_order_acquire); }  // any thread
  // As the peer told it when the link last came up. Any thread.
  uint32_t reads_level() const { return reads_level_.load(std::memory_order_acquire); }
  std::string problem() const;  // any thread
  std::string twin() const;     // any thread

  // False: that process is a twin of the peer, and has to be refused.
  bool admit(uint64_t process, const std::string& host);
  void dial();
  void move_to(const LinkPeer& peer);
  void dial_now();  // if it is waiting for its back-off to pass
  void hang_up();
  void end_if_banned();
  void retire();  // until move_to()
  void stop();
  SocketDialer& sockets() { return sockets_; }

 private:
  DialOptions dial_options() const;
  void on_dialled(Result<Dialled> dialled);
  void on_stream_frame(std::string frame) override;
  void on_stream_closed(const Error& why) override;
  void lost(const Error& why);
  bool note_problem(const std::string& problem);
  void tell_down();

  Links::Impl& links_;
  LinkPeer peer_;
  asio::steady_timer backoff_;
  uint32_t backoff_ms_;
  bool waiting_ = false;
  std::shared_ptr<Dial> dial_;
  std::shared_ptr<FrameStream> stream_;
  std::shared_ptr<FrameQueue> queue_;
  uint64_t process_ = 0;   // that the link has last reached
  config::Holder holder_;  // likewise
  mutable std::mutex mutex_;
  std::string last_problem_;  // guarded by mutex_
  Twins twins_;               // guarded by mutex_
  SocketDialer sockets_;
  std::atomic<bool> up_{false};
  std::atomic<uint32_t> reads_level_{0};
};

// An accepted connection whose other end has not yet said, or not proven, who it is.
class Incoming : public FrameStream::Owner, public std::enable_shared_from_this<Incoming> {
 public:
  Incoming(Links::Impl& links, std::shared_ptr<FrameStream> stream);
  void start();
  void on_first_bytes();
  void stop();

 private:
  void await_greeting(int periods_left);
  void refuse_other_kind();
  void on_shaken(Result<void> shaken);
  Welcome answer(const Greeting& greeting);
  void answer_node(const Greeting& greeting, Welcome& welcome);
  void answer_client(const Greeting& greeting, Welcome& welcome);
  bool take_client(const std::string& name, bool of_node, Seat seat, const Welcome& welcome);
  void on_stream_frame(std::string frame) override;
  void on_stream_closed(const Error& why) override;
  void refuse(const Error& why);
  std::unique_ptr<transport::OpenSocket> release();

  Links::Impl& links_;
  const std::string who_;
  asio::steady_timer timer_;
  std::shared_ptr<FrameStream> stream_;
  std::shared_ptr<FrameQueue> queue_;
  std::optional<Proven> certificate_;
  config::Holder holder_;  // from the greeting on
};

// The receiving half of the link from one peer.
class PeerInput : public FrameStream::Owner {
 public:
  PeerInput(Links::Impl& links, ReplicaId peer, config::Holder holder,
            std::shared_ptr<FrameStream> stream)
      : links_(links), peer_(peer), holder_(std::move(holder)), stream_(std::move(stream)) {}
  void stop() { stream_->close(); }
  const config::Holder& holder() const { return holder_; }

 private:
  void on_stream_frame(std::string frame) override;
  void on_stream_closed(const Error& why) override;
  void take_settings(const std::string& frame);
  void admit();  // from now on, the frames and direct messages of the peer count

  Links::Impl& links_;
  ReplicaId peer_;
  const config::Holder holder_;
  std::shared_ptr<FrameStream> stream_;
  // A refused peer stays connected, so that the difference is known until that peer ends.
  enum class State : uint8_t { awaits_settings, admitted, refused } state_ = State::awaits_settings;
};

class Links::Impl {
 public:
  Impl(const LinksOptions& given, LinksHandler& told)
      : options(given), handler(told), bans(given.bans) {}

  Result<void> open();
  void stop();
  void set_peer(const LinkPeer& peer);
  void remove_peer(ReplicaId peer);  // any thread
  void end_banned();
  Result<void> load_certificates(bool acceptable);

  void later(uint64_t after_ns, std::function<void()> job) const;
  Crew& crew() { return options.crew != nullptr ? *options.crew : own_crew_; }
  TlsContext tls() const;  // any thread
  Identity self() const {
    return options.mirror.empty() ? Identity::of_node(options.cluster, options.self)
                                  : Identity::of_mirror(options.cluster, options.mirror);
  }
  transport::ReplicaSet peers() const;                   // any thread
  std::shared_ptr<PeerLink> link(ReplicaId peer) const;  // any thread
  bool on_links_thread() const { return io.get_executor().running_in_this_thread(); }

  void on_peer_connected(ReplicaId peer, const config::Holder& holder,
                         const std::shared_ptr<FrameStream>& stream);
  void set_differences(ReplicaId peer, std::vector<Difference> differences);
  std::vector<Difference> differences() const;  // any thread
  void on_peer_lost(const PeerInput* input, ReplicaId peer);
  void forget(const std::shared_ptr<Incoming>& incoming);
  // Handshakes begin one at a time, and the control links are served between them.
  void line_up(std::weak_ptr<Incoming> incoming);
  size_t incoming() const { return incoming_.size(); }
  // Reports a refused connection from `who`, or counts it.
  void on_refused(const std::string& who, const Error& why);
  // Warns if this certificate ends soon, once for each name and day.
  void warn_of_end(const Proven& client);
  // A free seat for a client; none: it has to be refused.
  std::optional<Seat> seat_for(bool of_node, bool brief);
  void add(const std::shared_ptr<ClientSession>& session);
  void forget(const std::shared_ptr<ClientSession>& session);
  void reseat(ClientSession& session, Seat seat);
  monitoring::ClientsStatus clients() const;  // any thread

  const LinksOptions options;
  LinksHandler& handler;
  BanList bans;
  mutable asio::io_context io{1};
  const uint64_t process = random_word();
  uint16_t port = 0;

 private:
  Result<void> listen();
  void warn_of_loopback(const asio::ip::address& address);
  Result<void> check_own_certificate(const TlsContext& context) const;
  void accept();
  void on_accepted(asio::ip::tcp::socket socket);
  void begin_handshake();
  void end_input(ReplicaId peer);
  void close_all();
  void sum_up_refusals();

  Crew own_crew_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io.get_executor()};
  asio::ip::tcp::acceptor acceptor_{io};
  asio::steady_timer accept_pause_{io};
  bool told_of_files_ = false;  // a lack of descriptors was reported since the last connection
  std::deque<std::shared_ptr<Incoming>> incoming_;
  std::deque<std::weak_ptr<Incoming>> lined_up_;
  std::set<std::shared_ptr<ClientSession>> sessions_;
  std::array<std::atomic<uint64_t>, 5> seated_{};  // by Seat
  std::atomic<uint64_t> clients_refused_{0};
  std::chrono::sys_days warned_on_{};
  std::set<std::string> warned_of_;  // on that day
  Refusals refusals_;
  asio::steady_timer refusals_timer_{io};
  bool refusals_counted_ = false;  // the timer runs
  std::array<std::shared_ptr<PeerInput>, kReplicaIdMax + 1> inputs_;

  mutable std::mutex mutex_;
  // Guarded by mutex_.
  TlsContext tls_;
  transport::ReplicaSet peers_;
  // The link to a removed peer stays, because its timers may still refer to it.
  std::array<std::shared_ptr<PeerLink>, kReplicaIdMax + 1> links_;
  std::map<ReplicaId, std::vector<Difference>> differences_;
  bool stopping_ = false;

  std::thread thread_;
};

}  // namespace caisson::links
