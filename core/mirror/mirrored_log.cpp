// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/mirrored_log.hpp"

#include "base/clock.hpp"
#include "base/text.hpp"
#include "core/config/mirror_config.hpp"
#include "core/feed/copies.hpp"
#include "core/mirror/log_access.hpp"

namespace caisson::mirror {

namespace {

// After a hold, old frames still wait in the connection.
constexpr uint64_t kDeafAfterHoldNs = 3'000'000'000;

}  // namespace

Result<std::unique_ptr<MirroredLog>> MirroredLog::open(const LogOptions& log,
                                                       const Surroundings& with) {
  auto ring = MemoryRing::make(log.ring_bytes);
  if (!ring) return fail(ring.error().code, "log '" + log.name + "': " + ring.error().message);
  const auto to_no_peer = [](ReplicaId, const std::string&) { return false; };
  auto archivist = engine::Archivist::open(config::as_node(with.mirror), log,
                                           {to_no_peer, with.say, with.crew}, true);
  if (!archivist) return tl::unexpected(archivist.error());
  auto opened = std::make_unique<MirroredLog>(log, with, std::move(*ring), std::move(*archivist));
  return opened->start().map([&] { return std::move(opened); });
}

MirroredLog::MirroredLog(LogOptions log, const Surroundings& with, std::unique_ptr<MemoryRing> ring,
                         std::unique_ptr<engine::Archivist> archivist)
    : options_(std::move(log)),
      cluster_(with.cluster),
      adapter_(with.adapter),
      wake_([this, wake = with.wake] {
        woken_ = true;
        wake();
      }),
      ring_(std::move(ring)),
      store_({with.mirror.cluster, options_.id}, ring_->data(), options_.ring_bytes),
      archivist_(std::move(archivist)),
      past_(store_.state(), archivist_ != nullptr ? &archivist_->catalog() : nullptr),
      wires_(with.mirror.sources, with.dials, wake_),
      reader_(adapter_.reader()),
      upstream_(upstream_options(with), store_, roster_, wires_, reader_.get()) {
  waiting_room_.promise_calls();
}

feed::UpstreamOptions MirroredLog::upstream_options(const Surroundings& with) {
  return {.mirror = with.mirror.name,
          .log = options_.id,
          .log_name = options_.name,
          .sources = with.mirror.sources,
          .suspect_after_ns = with.mirror.suspect_after_us * 1000,
          .keeps_past = archivist_ != nullptr,
          .say =
              [say = with.say, this](bool warning, const std::string& text) {
                say(warning, formatted("log {}: {}", name(), text));
              },
          .before_rebase = [this](Position base) { drop_through(base); },
          .on_cluster_news = [this](const feed::ClusterNews& news,
                                    bool from_node) { cluster_.take(news, from_node); }};
}

Result<void> MirroredLog::start() {
  if (archivist_ == nullptr) return {};
  const archive::Segments& found = archivist_->found();
  past_.drop_through(found.empty() ? Position{} : found.front().before());
  if (!found.empty()) store_.resume_after(found.back().end);
  awaits_rights_ = !found.empty();
  return archivist_->start(state(), wake_).map([&] { drop_through(past_.trimmed()); });
}

void MirroredLog::close() {
  if (archivist_ != nullptr) archivist_->stop();
  serving_ = false;
  readable_ = Code::closed;
  waiting_room_.wake_all();
  const std::lock_guard lock(mutex_);
  if (reader_ != nullptr) reader_->end();
  for (size_t source = 0; source < wires_.addresses().size(); ++source) wires_.hang_up(source);
}

// ---- Copying ----

void MirroredLog::drop_through(Position p) {
  if (archivist_ == nullptr) return;
  past_.drop_through(std::max(p, past_.trimmed()));
  archivist_->tell({past_.trimmed(), true}, state().committed());
}

void MirroredLog::await(std::vector<pollfd>& polled) const {
  wires_.await(polled);
  polled.push_back({reader_ != nullptr ? reader_->descriptor() : -1, POLLIN, 0});
}

MirroredLog::Turn MirroredLog::turn(std::span<const pollfd> polled, uint64_t now_ns) {
  const bool woken = woken_.load() && woken_.exchange(false);
  if (!woken && now_ns < due_ns_ && cluster_changes_ == cluster_.changes() &&
      std::ranges::none_of(polled, &pollfd::revents))
    return {due_ns_, false};
  const std::lock_guard lock(mutex_);
  const Position before = state().committed();
  store_.set_hold(archivist_ != nullptr ? archivist_->hold()
                                        : holds_.lowest(now_ns, state().trimmed()).anywhere);
  wires_.turn(upstream_, polled, now_ns);
  if (cluster_.sources() != wires_.addresses()) {
    upstream_.set_sources(cluster_.sources());
    wires_.set_addresses(cluster_.sources());
  }
  due_ns_ = upstream_.poll(now_ns);
  if (archivist_ != nullptr) drop_through(archivist_->expired());
  const std::optional<Error>& stopped = upstream_.stopped();
  if (upstream_.held()) deaf_until_ns_ = now_ns + kDeafAfterHoldNs;
  if (stopped) deaf_until_ns_ = UINT64_MAX;
  const uint64_t mark = upstream_.news_mark();
  const uint64_t mark_before = news_mark_.exchange(mark);
  const uint64_t changes = cluster_.changes();
  if (std::exchange(cluster_changes_, changes) != changes || mark != mark_before)
    take_rights(mark != mark_before, now_ns);
  serving_ = !stopped && !removed_;
  readable_ = removed_                                     ? Code::not_found
              : stopped && stopped->code == Code::set_back ? Code::set_back
                                                           : Code::ok;
  const bool news = state().committed() != before || mark_before % 2 != mark % 2 || !serving_;
  if (news) waiting_room_.wake_all();
  return {due_ns_, news};
}

// Only the source grants a right. Its end counts wherever the mirror hears of it first.
void MirroredLog::take_rights(bool from_source, uint64_t now_ns) {
  const feed::News told = upstream_.news();
  if (from_source) readers_ = told.readers;
  if (upstream_.has_heard_of_leader()) awaits_rights_ = false;
  const feed::ClusterNews* const cluster = cluster_.news().get();
  if (cluster == nullptr || cluster->logs.empty()) return;
  removed_ = is_removed(*cluster, options_.id);
  // The files of the nodes have no versions, so that of a source that is heard counts alone.
  const bool counts = cluster->version != 0 || !upstream_.connected() || is_deaf(now_ns);
  if (counts && readers_ && !told.readers_of_mirror)
    narrow_readers(*readers_, *cluster, options_.id);
}

Result<void> MirroredLog::expect_present_rights() const {
  if (!awaits_rights_ || readable_ != Code::ok) return {};
  return fail(Code::no_quorum,
              formatted("since its start this mirror has reached no source that hears of a leader, "
                        "so it does not know who may still have log '{}': start the members",
                        name()));
}

std::string MirroredLog::why_removed() const {
  return formatted(
      "the cluster has no log '{}' with the id {}. If it was removed, restore it (caisson log "
      "restore), or drop its [[log]] from the mirror's file; else correct the id",
      name(), options_.id);
}

Result<void> MirroredLog::serves() const {
  if (serving_) return {};
  const std::lock_guard lock(mutex_);
  if (readable_ == Code::not_found) return fail(Code::not_found, why_removed());
  const auto& why = upstream_.stopped();
  if (!why && readable_ == Code::ok) return {};  // the log was restored just now
  if (!why || readable_ == Code::closed) return fail(Code::closed, "the mirror is closed");
  // A follower must not take this for the verdict on its own history.
  return fail(Code::closed, "the mirror has stopped: " + why->message);
}

feed::News MirroredLog::news() const {
  const std::lock_guard lock(mutex_);
  feed::News news = upstream_.news();
  news.readers = readers_;
  if (options_.rights.readers.empty()) return news;
  news.readers = options_.rights.readers;
  news.readers_of_mirror = true;
  return news;
}

// ---- Readers ----

Term MirroredLog::term() const { return feed::newest_of(state()).term; }

Position MirroredLog::dropped() const {
  const Position own = trimmed();
  return std::min(own, news().dropped.value_or(own));
}

std::string MirroredLog::why_unreadable(Position position) const {
  if (const auto serving = serves(); !serving && readable() != Code::ok)
    return serving.error().message;
  if (lacks(position)) {
    return formatted(
        "this mirror has the log only from position {} on: begin there, or read a member",
        trimmed() + 1);
  }
  return "this mirror's copy of the entry is corrupt or missing: read from another one, or a "
         "member";
}

Result<engine::ReaderHolds::Seat*> MirroredLog::take_seat(Position& from, std::string_view reader,
                                                          uint64_t expires_ns) {
  const std::lock_guard lock(mutex_);
  const Position gone = trimmed();
  if (from == Position{}) from = gone + 1;
  if (from <= gone) {
    return fail(Code::trimmed,
                formatted("this mirror holds log '{}' from position {} on: begin there, or later",
                          name(), gone + 1));
  }
  if (archivist_ != nullptr) return nullptr;
  if (auto* const seat = holds_.take(Position{from.value - 1}, reader, expires_ns)) return seat;
  return fail(Code::too_large,
              formatted("log '{}' has {} readers, the most there can be: end one first", name(),
                        engine::kReadersMax));
}

Result<Position> MirroredLog::position_at(int64_t wall_ns, bool ends_span) const {
  if (archivist_ == nullptr)
    return fail(Code::unsupported, "this mirror knows no times: give it an archive");
  return engine::position_by_time(state(), archivist_->catalog(), trimmed(), wall_ns, ends_span);
}

monitoring::MirroredLogStatus MirroredLog::status() const {
  const uint64_t now_ns = monotonic_ns();
  monitoring::MirroredLogStatus status;
  status.name = name();
  status.id = options_.id;
  status.ring_bytes = options_.ring_bytes;
  status.trimmed = trimmed();
  status.mirrors = roster_.rows(now_ns);
  for (const engine::ReaderHolds::Reader& reader : holds_.readers()) {
    status.readers.push_back({reader.name, reader.nothing_above + 1, std::nullopt});
    if (reader.expires_ns == engine::ReaderHolds::kNone) continue;
    status.readers.back().expires_in_ms =
        (reader.expires_ns - std::min(reader.expires_ns, now_ns)) / 1'000'000;
  }
  if (archivist_ != nullptr) {
    monitoring::LogStatus past;
    archivist_->describe(past);
    status.archive = std::move(past.archive);
    status.retention = std::move(past.retention);
  }
  const std::lock_guard lock(mutex_);
  upstream_.describe(status);
  if (readable_ == Code::not_found) {
    status.state = "stopped";
    status.fault = why_removed();
  }
  const bool lacks_marks = options_.retention_age_ms != 0 &&
                           store_.copied_bytes() > options_.ring_bytes &&
                           state().time_marks().committed().position == Position{};
  if (lacks_marks && status.retention) {
    status.retention->refused =
        "retention_age drops nothing, because the log has no time marks: give its voters an "
        "archive or a retention, or set retention_bytes here";
  }
  return status;
}

}  // namespace caisson::mirror
