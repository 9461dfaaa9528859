// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/client_context.hpp"

#include "base/deadline.hpp"
#include "base/own_thread.hpp"
#include "core/links/link_tls.hpp"
#include "transport/openssl_use.hpp"

namespace caisson::client {

namespace {

constexpr size_t kKnownNodesMax = 4 * config::kAddressesMax;
// The clients of a slow cluster would otherwise take the cores of their machine.
constexpr int kPumpRestsAfterRounds = 16;
constexpr std::chrono::milliseconds kPumpRound{1}, kPumpRest{20};

}  // namespace

ClientContext::ClientContext(ClientOptions options, std::function<void()> meanwhile)
    : options_(std::move(options)), meanwhile_(std::move(meanwhile)) {
  options_.tls = links::with_absolute_paths(options_.tls);
  for (const std::string& text : options_.addresses) {
    if (const auto address = config::parse_address(text)) learn({*address, {}});
  }
}

ClientContext::~ClientContext() {
  {
    const std::lock_guard lock(pump_mutex_);
    ending_ = true;
  }
  pump_wanted_.notify_one();
  if (pump_.joinable()) pump_.join();
}

bool ClientContext::closed() const {
  return closed_.load() || (options_.tls.enabled && transport::OpenSslUse::ended());
}

void ClientContext::await_pending(uint64_t timeout_ns) {
  pending_.await_close(deadline_in(timeout_ns), meanwhile_);
}

Result<ClientContext::Credentials> ClientContext::read_credentials() const {
  const auto tls = links::make_tls_context(options_.tls);
  if (!tls) return tl::unexpected(tls.error());
  if (!*tls)
    return Credentials{nullptr, links::Identity::of_client(options_.cluster, options_.name)};
  const auto own = links::own_identity(options_.tls, **tls);
  if (!own) return tl::unexpected(own.error());
  // A renewed certificate must not lead open streams to another cluster.
  const config::ClusterUuid cluster = credentials_ ? credentials_->self.cluster : options_.cluster;
  if (cluster != config::ClusterUuid{} && cluster != own->cluster) {
    return fail(Code::wrong_cluster, options_.tls.certificate_file + ": made for cluster " +
                                         config::to_hex(own->cluster) + ", not for " +
                                         config::to_hex(cluster) +
                                         ": correct cluster.uuid, or the certificate");
  }
  return Credentials{
      *tls, own->role == links::PeerRole::client ? *own : links::Identity::of_command_at(*own)};
}

Result<ClientContext::Credentials> ClientContext::credentials() {
  const std::lock_guard lock(mutex_);
  std::vector<std::filesystem::file_time_type> written;
  for (const std::string* const file :
       {&options_.tls.ca_file, &options_.tls.certificate_file, &options_.tls.key_file}) {
    std::error_code ignored;  // reading the file reports it
    written.push_back(std::filesystem::last_write_time(*file, ignored));
  }
  if (credentials_ && written == written_) return *credentials_;
  auto read = read_credentials();
  if (read) {
    credentials_ = *read;
    written_ = written;
  }
  return credentials_ ? *credentials_ : read;
}

std::vector<ClientContext::KnownNode> ClientContext::nodes() const {
  const std::lock_guard lock(mutex_);
  return nodes_;
}

void ClientContext::learn(const KnownNode& node) {
  const std::lock_guard lock(mutex_);
  const auto known = std::ranges::find(nodes_, node.address, &KnownNode::address);
  if (known != nodes_.end()) {
    if (!known->fixed) *known = node;
  } else if (nodes_.size() < kKnownNodesMax) {
    nodes_.push_back(node);
  }
}

void ClientContext::note_handshake(uint64_t took_ns, uint64_t now_ns) {
  handshake_ns_.store(took_ns);
  handshake_counts_until_ns_.store(now_ns + 4 * took_ns);
}

uint64_t ClientContext::recent_handshake_ns(uint64_t now_ns) const {
  return now_ns < handshake_counts_until_ns_.load() ? handshake_ns_.load() : 0;
}

void ClientContext::start_pumping(Pumped& pumped) {
  const std::lock_guard lock(pump_mutex_);
  if (!pump_.joinable()) pump_ = own_thread("caisson-client", [this] { pump_all(); });
  pumped_.push_back(&pumped);
  pump_wanted_.notify_one();
}

void ClientContext::stop_pumping(Pumped& pumped) {
  const std::lock_guard lock(pump_mutex_);
  std::erase(pumped_, &pumped);
}

void ClientContext::wake_pump() {
  if (pump_state_.exchange(Pump::stirred) != Pump::rests) return;
  const std::lock_guard lock(pump_mutex_);
  pump_wanted_.notify_one();
}

void ClientContext::pump_all() {
  std::unique_lock lock(pump_mutex_);
  for (int still_rounds = 0; !ending_;) {
    pump_wanted_.wait(lock, [this] { return ending_ || !pumped_.empty(); });
    Pump still = Pump::still;
    if (still_rounds == kPumpRestsAfterRounds &&
        pump_state_.compare_exchange_strong(still, Pump::rests)) {
      pump_wanted_.wait_for(lock, kPumpRest,
                            [this] { return ending_ || pump_state_.load() != Pump::rests; });
    } else {
      pump_wanted_.wait_for(lock, kPumpRound, [this] { return ending_; });
    }
    const bool stirred = pump_state_.exchange(Pump::still) == Pump::stirred;
    still_rounds = stirred ? 0 : std::min(still_rounds + 1, kPumpRestsAfterRounds);
    std::erase_if(pumped_, [](Pumped* each) { return !each->pump(); });
  }
}

}  // namespace caisson::client
