// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirror_impl.hpp"

#include "base/deadline.hpp"
#include "base/name_hash.hpp"
#include "base/text.hpp"
#include "caisson/caisson.hpp"
#include "core/config/client_config.hpp"
#include "core/config/mirror_config.hpp"
#include "core/mirror/mirror_session.hpp"

namespace caisson::engine {

namespace {

// New certificate files are in force within five seconds.
constexpr uint64_t kMirrorCertificatesEveryNs = 4'000'000'000;
// The thread turns at least so often, and hangs after several such times without a turn.
constexpr uint64_t kMirrorTurnEveryNs = 1'000'000'000;
constexpr uint64_t kMirrorHangsAfterNs = 10 * kMirrorTurnEveryNs;

}  // namespace

MirrorImpl::MirrorImpl(MirrorOptions options)
    : options_(std::move(options)),
      adapter_(options_.verbs),
      dials_([this](const std::string& source, links::Links::OnSource done) {
        const config::NodeAddress address =
            config::parse_address(source).value_or(config::NodeAddress{});
        links_->dial_source(address.host, address.port, std::move(done));
      }),
      cluster_(options_.sources, [this](const config::Bans& bans) { links_->set_bans(bans); }),
      lookout_(cluster_, dials_, [this] { feeder_.wake(); }),
      server_(std::make_shared<server::Server>(server::Server::Host{crew_})),
      feeder_([this](uint64_t log) { return source(log); },
              {[this] { return cluster_.news(); }, {hash_of_name(options_.name)}}, this) {}

Result<std::unique_ptr<MirrorImpl>> MirrorImpl::open(const MirrorOptions& options) {
  if (const auto found = config::find_violation(options))
    return fail(found->code, "configuration: " + found->key + ": " + found->sentence);
  auto mirror = std::make_unique<MirrorImpl>(options);
  return mirror->start().map([&] { return std::move(mirror); });
}

Result<void> MirrorImpl::start() {
  const EngineOptions node = config::as_node(options_);
  auto housekeeper = Housekeeper::start(node, "mirror " + options_.name);
  if (!housekeeper) return tl::unexpected(housekeeper.error());
  housekeeper_ = std::move(*housekeeper);
  if (adapter_.configured()) {
    if (const auto device = adapter_.device(); !device) return tl::unexpected(device.error());
  }
  const auto say = [keeper = housekeeper_.get()](bool warning, const std::string& text) {
    keeper->say(warning, text);
  };
  for (const LogOptions& log : node.logs) {
    auto opened = mirror::MirroredLog::open(
        log, {options_, adapter_, dials_, cluster_, [this] { feeder_.wake(); }, say, crew_});
    if (!opened) return tl::unexpected(opened.error());
    logs_.push_back(std::move(*opened));
  }
  // The links report a certificate that cannot be read.
  if (options_.tls.enabled)
    key_ = links::inspect_certificate(options_.tls.certificate_file)
               .value_or(links::CertificateInfo{})
               .key;
  if (const auto linked = start_links(node); !linked) return linked;
  certificates_ = std::make_unique<links::CertificateKeeper>(links::links_options(node).tls, say);
  housekeeper_->set_chore(
      [this] {
        if (closed_ || monotonic_ns() < certificates_at_ns_) return;
        certificates_at_ns_ = monotonic_ns() + kMirrorCertificatesEveryNs;
        certificates_->look(*links_, std::chrono::system_clock::now());
      },
      [] { return std::vector<std::string>(); });
  turned_ns_ = monotonic_ns();
  return feeder_.start();
}

Result<void> MirrorImpl::start_links(const EngineOptions& node) {
  links::LinksOptions links = links::links_options(node);
  links.self = {};
  links.crew = &crew_;
  links.mirror = options_.name;
  links.listens = options_.listen_port != 0;
  // The feeder must not run before this mirror is whole. Early callers try again.
  links.on_mirror = [this](std::unique_ptr<transport::OpenSocket> socket) {
    if (turned_ns_ == 0) return;
    if (const auto taken = feeder_.take(std::move(socket)); !taken) on_problem(taken.error());
  };
  return links::Links::start(links, *this).map([&](auto started) { links_ = std::move(started); });
}

std::shared_ptr<links::ClientHandler> MirrorImpl::on_client(
    const std::string& name, std::shared_ptr<links::ClientChannel> channel) {
  return server_->add(std::make_shared<mirror::MirrorSession>(
      *this, server_, std::make_shared<server::Caller>(name, std::move(channel))));
}

void MirrorImpl::close() {
  const std::lock_guard lock(closing_);
  if (closed_.exchange(true)) return;
  feeder_.stop();
  server_->stop();
  if (links_ != nullptr) links_->stop();
  for (const auto& log : logs_) log->close();
  lookout_.rest();
  crew_.stop();
  housekeeper_.reset();
}

void MirrorImpl::reopen_log() {
  const std::lock_guard lock(closing_);
  if (housekeeper_ != nullptr) housekeeper_->reopen_log();
}

// ---- The thread of the feeder ----

uint64_t MirrorImpl::turn(std::span<const pollfd> polled, uint64_t now_ns) {
  turned_ns_.store(now_ns, std::memory_order_relaxed);
  uint64_t due_ns = now_ns + kMirrorTurnEveryNs;
  const uint64_t changes = cluster_.changes();
  const mirror::MirroredLog* deaf = nullptr;
  for (const auto& log : logs_) {
    const size_t count = std::min(polled.size(), log->descriptors());
    const mirror::MirroredLog::Turn done = log->turn(polled.first(count), now_ns);
    polled = polled.subspan(count);
    due_ns = std::min(due_ns, done.due_ns);
    if (done.news) server_->on_news();
    if (log->is_deaf(now_ns)) deaf = log.get();
  }
  if (deaf != nullptr) {
    due_ns = std::min(due_ns, lookout_.turn(deaf->options(), polled, now_ns));
  } else {
    lookout_.rest();
  }
  return cluster_.changes() != changes ? now_ns : due_ns;  // the news concern every log
}

void MirrorImpl::await(std::vector<pollfd>& polled) {
  for (const auto& log : logs_) log->await(polled);
  lookout_.await(polled);
}

Result<std::shared_ptr<const feed::Source>> MirrorImpl::source(uint64_t log) const {
  for (const auto& each : logs_) {
    if (each->options().id != log) continue;
    if (const auto known = each->expect_present_rights(); !known)
      return tl::unexpected(known.error());
    return each;
  }
  return fail(Code::not_found,
              formatted("it copies no log with the id {}: add that [[log]] to its file", log));
}

// ---- For others ----

Result<mirror::MirroredLog*> MirrorImpl::log(std::string_view name) const {
  std::string names;
  for (const auto& each : logs_) {
    if (each->name() == name) return each.get();
    names += (names.empty() ? "" : ", ") + each->name();
  }
  return fail(Code::not_found, formatted("there is no log '{}'; this mirror has: {}", name, names));
}

Code MirrorImpl::wait_ready(uint64_t timeout_ns) const {
  const uint64_t deadline_ns = threads::FastClock::instance().deadline_ns(timeout_ns);
  for (const auto& log : logs_) {
    threads::Waiter waiter(log->waiting_room(), deadline_ns);
    while (log->news().depth == 0 || !log->serves()) {
      if (const auto serving = log->serves(); !serving) {
        if (serving.error().code == Code::not_found) return Code::closed;
        return log->readable() != Code::ok ? log->readable() : Code::too_large;
      }
      if (interrupted() || !waiter.step()) return Code::timed_out;
    }
  }
  return Code::ok;
}

monitoring::MirrorStatus MirrorImpl::status() const {
  monitoring::MirrorStatus status{std::string(version()), config::to_hex(options_.cluster),
                                  options_.name,          options_.listen_port,
                                  std::nullopt,           {}};
  if (turned_ns_ != 0) status.certificates = certificates_->status(*links_);
  for (const auto& log : logs_) status.logs.push_back(log->status());
  // A status has to fit into one reply.
  size_t room = 2 * feed::kMirrorsListedMax;
  for (monitoring::MirroredLogStatus& log : status.logs) {
    log.mirrors.resize(std::min(log.mirrors.size(), room));
    room -= log.mirrors.size();
  }
  return status;
}

std::string MirrorImpl::hang() const {
  const uint64_t turned_ns = turned_ns_;
  const uint64_t still_ns = monotonic_ns() - turned_ns;
  if (still_ns < kMirrorHangsAfterNs) return "";
  return formatted("its thread has taken no turn for {} ms", still_ns / 1'000'000);
}

}  // namespace caisson::engine
