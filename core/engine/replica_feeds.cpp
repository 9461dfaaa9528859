// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/replica_feeds.hpp"

#include "base/text.hpp"
#include "core/engine/archivist.hpp"

namespace caisson::engine {

namespace {

class ReplicaSource final : public feed::Source {
 public:
  ReplicaSource(const LogImpl& log, const HealthKeeper& health, FeedAdapter& adapter)
      : log_(log), health_(health), adapter_(adapter) {}

  const std::string& name() const override { return log_.name(); }
  const log::LogState& state() const override { return log_.state(); }
  const archive::Catalog* archive() const override {
    return log_.options().archive.empty() ? nullptr : &log_.parts().archivist->catalog();
  }
  Position trimmed() const override { return log_.trimmed(); }
  Result<void> serves() const override {
    if (log_.closed()) return fail(Code::closed, "its replica is closed");
    if (log_.poisoned()) return fail(Code::damaged, "its region, or a page of it, is gone");
    if (log_.conditions().present().leader == ReplicaId{} && log_.published().given_up)
      return fail(Code::wrong_view, "its replica was given up by a takeover or a recovery");
    return {};
  }
  feed::News news() const override {
    const ReplicaId leader =
        health_.standing(name()).still ? ReplicaId{} : log_.conditions().present().leader;
    const LogRights& rights = log_.options().rights;
    std::vector<std::string> readers = rights.readers;
    readers.insert(readers.end(), rights.operators.begin(), rights.operators.end());
    if (rights == LogRights{}) readers = {"*"};
    return {leader != ReplicaId{} ? 1U : 0U, leader, state().committed(), state().committed_end(),
            std::move(readers)};
  }
  uint64_t news_mark() const override { return log_.conditions().latest(); }
  bool leads() const override { return log_.leading() != Term{}; }
  feed::Roster& roster() const override { return *log_.parts().mirrors; }
  bool exposable() const override { return adapter_.configured(); }
  Result<std::unique_ptr<feed::Exposure>> expose(const std::string& reader) const override {
    return adapter_.expose(state(), reader);
  }

 private:
  const LogImpl& log_;
  const HealthKeeper& health_;
  FeedAdapter& adapter_;
};

}  // namespace

ReplicaFeeds::ReplicaFeeds(const EngineOptions& options, const LogTable& logs,
                           const HealthKeeper& health)
    : logs_(logs),
      health_(health),
      adapter_(options.verbs),
      feeder_([this](uint64_t log) { return find(log); }) {}

Result<std::shared_ptr<const feed::Source>> ReplicaFeeds::find(uint64_t log) {
  const HostedLog* const hosted = logs_.find(log);
  if (hosted == nullptr) {
    return fail(
        Code::not_found,
        formatted("it has no log with the id {}, only: {}; correct [[log]]", log, logs_.listed()));
  }
  auto& source = sources_[&hosted->log];
  if (source == nullptr) source = std::make_shared<ReplicaSource>(hosted->log, health_, adapter_);
  return source;
}

}  // namespace caisson::engine
