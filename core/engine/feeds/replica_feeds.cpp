// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/feeds/replica_feeds.hpp"

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/engine/archive/archivist.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/logs/hosted_log.hpp"

namespace caisson::engine {

namespace {

std::vector<std::string> readers_by(const LogRights& rights) {
  std::vector<std::string> readers = rights.readers;
  readers.insert(readers.end(), rights.operators.begin(), rights.operators.end());
  return readers;
}

}  // namespace

class ReplicaFeeds::ReplicaSource final : public feed::Source {
 public:
  ReplicaSource(SharedLog hosted, ReplicaFeeds& feeds)
      : hosted_(std::move(hosted)), feeds_(feeds) {}

  const std::string& name() const override { return log_.name(); }
  const log::LogState& state() const override { return log_.state(); }
  const archive::Catalog* archive() const override {
    return log_.options().archive.empty() ? nullptr : &log_.parts().archivist->catalog();
  }
  Position trimmed() const override { return log_.trimmed(); }
  Result<void> serves() const override {
    if (log_.closed()) return fail(Code::closed, "its replica is closed");
    if (feeds_.steward_.misses_catalogue())
      return fail(Code::closed, "its node has lost the catalogue, and waits for that of a peer");
    if (log_.poisoned()) return fail(Code::damaged, "its region, or a page of it, is gone");
    if (log_.conditions().present().leader == ReplicaId{} && log_.published().given_up)
      return fail(Code::wrong_view, "its replica was given up by a takeover or a recovery");
    return {};
  }
  feed::News news() const override {
    const ReplicaId leader =
        health_.standing(name()).still ? ReplicaId{} : log_.conditions().present().leader;
    return {.depth = leader != ReplicaId{} ? 1U : 0U,
            .leader = leader,
            .committed = state().committed(),
            .committed_end = state().committed_end(),
            .readers = readers_by(feeds_.steward_.rights(log_.options())),
            .dropped = log_.dropped()};
  }
  uint64_t news_mark() const override {
    return log_.conditions().latest() + feeds_.steward_.changes();
  }
  bool leads() const override { return log_.leading() != Term{}; }
  feed::Roster& roster() const override { return *log_.parts().mirrors; }
  bool exposable() const override { return adapter_.configured(); }
  Result<std::unique_ptr<feed::Exposure>> expose(const std::string& reader) const override {
    return adapter_.expose(state(), reader);
  }

 private:
  const SharedLog hosted_;
  ReplicaFeeds& feeds_;
  const LogImpl& log_ = hosted_->log;
  const HealthKeeper& health_ = feeds_.health_;
  FeedAdapter& adapter_ = feeds_.adapter_;
};

ReplicaFeeds::ReplicaFeeds(const EngineOptions& options, const LogTable& logs,
                           const HealthKeeper& health, const Steward& steward)
    : logs_(logs),
      health_(health),
      steward_(steward),
      adapter_(options.verbs),
      feeder_([this](uint64_t log) { return find(log); }, {[this] { return cluster_news(); }}) {}

Result<std::shared_ptr<const feed::Source>> ReplicaFeeds::find(uint64_t log) {
  const SharedLog hosted = logs_.find(log);
  if (hosted == nullptr) {
    const auto known = steward_.catalogue();
    const catalogue::Log* const listed = known->log(log);
    if (known->is_deleted(log) || (listed != nullptr && listed->phase == LogPhase::removed)) {
      return fail(
          Code::not_found,
          formatted("the log with the id {} was removed: drop its [[log]]. For a new log of that "
                    "name, write its id (caisson log list), and move the mirror's archive away",
                    log));
    }
    return fail(
        Code::not_found,
        formatted("it has no log with the id {}, only: {}; correct [[log]]", log, logs_.listed()));
  }
  return std::make_shared<ReplicaSource>(hosted, *this);
}

std::shared_ptr<const feed::ClusterNews> ReplicaFeeds::cluster_news() {
  if (const uint64_t now = steward_.changes(); std::exchange(changes_seen_, now) == now)
    return news_;
  const auto known = steward_.catalogue();
  if (known->version == 0 && steward_.misses_catalogue()) return nullptr;
  feed::ClusterNews news{known->version, known->bans(), {}, {}, known->administrators};
  for (const catalogue::Log& log : known->logs) {
    if (log.phase != LogPhase::removed) news.logs.push_back({log.id, readers_by(log.rights)});
  }
  if (known->version == 0) return news_ = std::make_shared<feed::ClusterNews>(std::move(news));
  news.next_log = known->next_id;
  for (const catalogue::Node& node : known->nodes) {
    if (node.part != catalogue::Part::removed)
      news.addresses.push_back(config::address_text(node.host, node.port));
  }
  return news_ = std::make_shared<feed::ClusterNews>(std::move(news));
}

}  // namespace caisson::engine
