// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/logs_node.hpp"

#include <algorithm>
#include <future>

#include "base/chance.hpp"
#include "base/text.hpp"
#include "bench/harness/append_load.hpp"
#include "core/log/crc32c.hpp"
#include "tools/shared/options.hpp"

namespace caisson::bench::agents {

namespace {

constexpr uint64_t kRoundTripsPerTrickle = 5;
constexpr uint64_t kWarmUpNs = 100'000'000;
constexpr size_t kRawSamples = 4096;

Json measure_log(Log& log, const LoadOptions& shape, uint64_t run_ns, double offered_per_s) {
  Load load(shape, nullptr, log, value_of(log.appender()));
  value_of(load.run_for(kWarmUpNs, nullptr));
  Samples samples(kRawSamples);
  const VerifiedRate rate =
      value_of(offered_per_s > 0 ? load.run_offered(offered_per_s, run_ns, samples)
                                 : load.run_verified(run_ns, &samples));
  value_of(load.make_room());
  Json figures = latency_json(samples.percentiles());
  figures.update({{"log", log.name()}, {"per_s", rate.per_s()}});
  return figures;
}

}  // namespace

LogsNode::LogsNode(EngineOptions node)
    : node_(std::move(node)),
      engine_(value_of(Engine::open(node_))),
      served_(node_.logs.size()),
      receipts_path_(node_.directory + "/receipts"),
      receipts_(receipts_path_, std::ios::app) {
  for (const LogOptions& log : node_.logs) logs_.push_back(value_of(engine_->open_log(log.name)));
}

LogsNode::~LogsNode() {
  for (std::jthread& thread : tricklers_) thread.request_stop();
  engine_->close();
}

Json LogsNode::answer(const Json& question) {
  const std::string step = question.at("ask");
  if (step == "arrange") return arrange(question.at("leaders"));
  if (step == "measure") return measure(question);
  if (step == "serving") return serving();
  if (step == "ends") return ends();
  if (step == "compare") return compare(question.at("from"), question.at("through"));
  require(step == "trickle", "unknown step: all hosts need one release of caisson");
  for (size_t i = tricklers_.size(); i < logs_.size(); ++i)
    tricklers_.emplace_back([this, i](const std::stop_token& stop) { trickle(stop, i); });
  return Json::object();
}

// Hands over the logs that others should lead, and counts those that it rightly leads.
Json LogsNode::arrange(const Json& leaders) {
  size_t led = 0;
  for (size_t i = 0; i < logs_.size(); ++i) {
    const ReplicaId wanted{leaders.at(i).get<uint8_t>()};
    if (!logs_[i]->leadership().is_self) continue;
    if (wanted == node_.replica) {
      ++led;
    } else {
      (void)logs_[i]->hand_over(wanted, patience_ns(node_.round_trip_us));
    }
  }
  return {{"led", led}};
}

Json LogsNode::measure(const Json& question) {
  const LoadOptions shape{question.at("bytes"), question.at("inflight"), question.at("batch"),
                          value_of(tools::parse_durability(question.value("durability", ""))),
                          node_.logs.front().ring_bytes};
  const auto run_ns = static_cast<uint64_t>(question.at("seconds").get<double>() * 1e9);
  std::vector<std::future<Json>> loads;
  for (Log* const log : logs_) {
    if (log->leadership().is_self)
      loads.push_back(std::async(std::launch::async, measure_log, std::ref(*log), shape, run_ns,
                                 question.value("per_s", 0.0)));
  }
  Json logs = Json::array();
  for (auto& load : loads) logs.push_back(load.get());
  return {{"logs", logs}};
}

void LogsNode::trickle(const std::stop_token& stop, size_t index) {
  const std::chrono::microseconds pause(kRoundTripsPerTrickle * node_.round_trip_us);
  for (std::unique_ptr<Appender> appender; !stop.stop_requested();
       std::this_thread::sleep_for(pause)) {
    if (appender == nullptr)
      appender = logs_[index]->appender({.await_leadership = true}).value_or(nullptr);
    if (appender == nullptr) continue;
    const uint64_t word = random_word();
    const Completion done = appender->append(std::as_bytes(std::span(&word, 1)));
    if (done.code != Code::ok) {
      appender.reset();
      continue;
    }
    served_[index] = done.term.value;
    const std::lock_guard lock(receipts_mutex_);
    receipts_ << index << ' ' << done.position.value << ' ' << word << std::endl;
  }
}

std::vector<LogsNode::Receipt> LogsNode::receipts() {
  const std::lock_guard lock(receipts_mutex_);
  require(receipts_.good(), receipts_path_ + " cannot be written: free some space there");
  std::ifstream file(receipts_path_);
  std::vector<Receipt> all;
  for (Receipt one; file >> one.log >> one.position >> one.word;) all.push_back(one);
  return all;
}

// For each log the term in which this node leads it and has appended; else 0.
Json LogsNode::serving() const {
  std::vector<uint64_t> terms;
  for (size_t i = 0; i < logs_.size(); ++i) {
    const Leadership now = logs_[i]->leadership();
    terms.push_back(now.is_self && now.term.value == served_[i] ? now.term.value : 0);
  }
  return {{"terms", terms}};
}

// The last position that was acknowledged here, for each log.
Json LogsNode::ends() {
  std::vector<uint64_t> ends(logs_.size());
  for (const Receipt& one : receipts()) ends.at(one.log) = std::max(ends.at(one.log), one.position);
  return {{"ends", ends}};
}

// Looks at the entries after `from`. The earlier ones have been compared, and are trimmed.
Json LogsNode::compare(const Json& from, const Json& through) {
  std::vector<std::byte> payload;
  uint32_t checksum = 0;
  for (size_t i = 0; i < logs_.size(); ++i) {
    Log& log = *logs_[i];
    const Position compared{from.at(i).get<uint64_t>()}, last{through.at(i).get<uint64_t>()};
    require(log.wait_for(last, patience_ns(node_.round_trip_us)) == Code::ok,
            formatted("log '{}' does not catch up", log.name()));
    for (Position at = compared + 1; at <= last; at = at + 1) {
      Token token;
      const Code code = log.read(at, payload, &token);
      if (code == Code::not_found) continue;
      require(code == Code::ok, formatted("entry {} of log '{}': {}", at, log.name(), name(code)));
      checksum =
          log::crc32c(log::crc32c(checksum, &token, sizeof token), payload.data(), payload.size());
    }
    (void)log.trim(compared);
  }
  uint64_t kept = 0, lost = 0;
  for (const Receipt& one : receipts()) {
    if (one.position <= from.at(one.log) || one.position > through.at(one.log)) continue;
    const bool found = logs_[one.log]->read(Position{one.position}, payload) == Code::ok &&
                       std::ranges::equal(payload, std::as_bytes(std::span(&one.word, 1)));
    ++(found ? kept : lost);
  }
  return {{"checksum", checksum}, {"kept", kept}, {"lost", lost}};
}

}  // namespace caisson::bench::agents
