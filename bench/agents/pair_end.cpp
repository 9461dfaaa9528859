// SPDX-License-Identifier: BSD-3-Clause
#include "bench/agents/pair_end.hpp"

#include <random>

#include "base/clock.hpp"
#include "bench/agents/pair_checks.hpp"
#include "bench/harness/samples.hpp"
#include "bench/verbs/command_times.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "core/engine/files/engine_directory.hpp"
#include "core/log/crc32c.hpp"
#include "core/threads/waiting.hpp"
#include "pmem/disk_file.hpp"
#include "tools/shared/encoding.hpp"

namespace caisson::bench::agents {

namespace {

namespace verbs = transport::verbs;

constexpr uint64_t kWord = sizeof(uint64_t);
constexpr uint64_t kLeastEntryBytes = 128;
// No power of two, so that batches straddle packets, pages and the end of the ring.
constexpr uint64_t kStreamBatchBytes = 1025 * kCacheLineBytes;
constexpr uint64_t kSpinNs = 50'000;  // then a software adapter may need this core
constexpr uint64_t kRacingPauseNs = 20'000;
constexpr uint64_t kLongPauseEvery = 8;
constexpr Term kTerm{1};
constexpr std::string_view kNoBatch = "a batch does not arrive";

// Both ends draw the same sizes.
std::vector<uint64_t> sizes_of_steps(const Json& question) {
  std::minstd_rand chance;
  const uint64_t choices =
      (question.at("bytes_max").get<uint64_t>() - kLeastEntryBytes) / kCacheLineBytes + 1;
  std::vector<uint64_t> sizes(question.at("count").get<size_t>());
  for (uint64_t& bytes : sizes) bytes = kLeastEntryBytes + chance() % choices * kCacheLineBytes;
  return sizes;
}

}  // namespace

PairEnd::PairEnd(EngineOptions node)
    : node_(std::move(node)),
      ring_bytes_(node_.logs.front().ring_bytes),
      path_(engine::region_path(node_.directory, node_.logs.front().name)),
      device_(value_of(verbs::Device::open(engine::device_options(node_.verbs)))) {
  if (node_.persistence == PersistenceMode::disk) {
    auto file = value_of(pmem::DiskFile::open(path_, {}, {}));
    const pmem::DiskLayout layout = file->layout();
    region_ = value_of(pmem::DiskRegion::open(std::move(file), layout, path_));
  } else {
    const auto choice = node_.persistence == PersistenceMode::real
                            ? pmem::PersistenceChoice::real
                            : pmem::PersistenceChoice::emulated;
    region_ =
        value_of(pmem::FileRegion::open(path_, {choice, 0, pmem::UnsafeShutdown::refused, {}}));
  }
}

Json PairEnd::answer(const Json& question) {
  const std::string step = question.at("ask");
  if (step == "open") return open(question);
  if (step == "finish") return finish(question.value("grace_ns", uint64_t{0}));
  require(endpoint_ != nullptr && !writing_.valid(), "the endpoint is not free for a step");
  if (step == "meet") return meet(question);
  if (step == "grant") return grant();
  if (step == "attach") return attach(question);
  if (step == "revoke") return revoke(question);
  if (step == "inspect") return inspect(question);
  if (step == "take_steps") return take_steps(question);
  if (step == "commands") return value_of(verbs::time_commands(*device_));
  if (step == "stream") {
    fill(kStreamBatchBytes);
    post();
    writing_ = std::async(std::launch::async, [this] { return stream(); });
  } else if (step == "send_steps") {
    writing_ = std::async(std::launch::async, [this, question] { return send_steps(question); });
  } else {
    require(step == "ping", "unknown step: all hosts need one release of caisson");
  }
  return Json::object();
}

template <class Done>
void PairEnd::await(std::string_view otherwise, const Done& done) {
  const uint64_t since_ns = monotonic_ns();
  for (uint64_t waited_ns = 0; !done(); waited_ns = monotonic_ns() - since_ns) {
    require(!stop_ && waited_ns < patience_ns(node_.round_trip_us), otherwise);
    if (waited_ns > kSpinNs) threads::give_way();
  }
}

Json PairEnd::open(const Json& question) {
  stop_ = true;
  writing_ = {};
  stop_ = false;
  endpoint_.reset();
  peer_ = ReplicaId{question.at("peer").get<uint8_t>()};
  verbs::VerbsOptions options = engine::endpoint_options(node_);
  options.peers = just(peer_);
  options.device = device_;
  options.wake_channel = wakes_ = value_of(verbs::WakeChannel::open(device_));
  options.post_singly = question.value("post_singly", options.post_singly);
  options.relaxed_ordering = question.value("relaxed_ordering", options.relaxed_ordering);
  if (question.value("marks", false)) options.method = verbs::Method::target_flush;
  endpoint_ = value_of(verbs::VerbsEndpoint::create(*region_, path_, options));
  revoke(question);
  return {{"persists_by", endpoint_->persists_by()}};
}

Json PairEnd::meet(const Json& question) {
  const auto heard = value_of(tools::from_base64(question.value("said", "")));
  require(heard.empty() || endpoint_->meet(peer_, heard) == Code::ok,
          "the adapter cannot connect to that of its peer");
  const auto said = endpoint_->introduction(peer_, monotonic_ns());
  return {{"said", tools::to_base64(said)},
          {"connected", said.empty() && endpoint_->reachable(peer_)}};
}

// ---- As the writer ----

Json PairEnd::attach(const Json& question) {
  const transport::Grant grant{kTerm, question.at("generation"),
                               value_of(tools::from_base64(question.value("blob", "")))};
  end_ = question.at("from");
  counted_ = {peer_, Code::ok, Offset{end_}, Offset{end_}};
  const uint64_t since_ns = monotonic_ns();
  await("a grant cannot be used",
        [&] { return endpoint_->attach(peer_, grant, Offset{end_}) == Code::ok; });
  return {{"ns", monotonic_ns() - since_ns}};
}

void PairEnd::fill(uint64_t bytes) {
  words_.resize(bytes / kWord);
  for (uint64_t offset = end_; uint64_t & word : words_)
    word = std::exchange(offset, offset + kWord);
  endpoint_->fan_out(just(peer_), Offset{end_}, words_.data(), bytes);
  end_ += bytes;
}

void PairEnd::post() { endpoint_->complete_through(just(peer_), false, Offset{end_}); }

void PairEnd::poll() {
  if (transport::Completion news; endpoint_->poll({&news, 1}) != 0) counted_ = news;
}

Json PairEnd::stream() {
  const uint64_t since_ns = monotonic_ns();
  for (poll(); !stop_ && counted_.code == Code::ok; poll()) {
    if (end_ + kStreamBatchBytes > counted_.persisted_through.value + kStreamWindowBytes) {
      threads::give_way();
      continue;
    }
    fill(kStreamBatchBytes);
    post();
  }
  return {{"ns", monotonic_ns() - since_ns}};
}

// One batch at a time. The commit cell says that it has counted, and the target's cell asks for the
// next one.
Json PairEnd::send_steps(const Json& question) {
  const bool pauses = question.at("sleeps");
  std::minstd_rand chance(node_.replica.value);
  std::vector<uint64_t> times_ns;
  const auto await_polling = [&](const auto& done) {
    await(kNoBatch, [&] {
      poll();
      require(counted_.code == Code::ok, "the connection breaks");
      return done();
    });
  };
  for (const uint64_t bytes : sizes_of_steps(question)) {
    if (pauses) {
      const uint64_t most_ns =
          times_ns.size() % kLongPauseEvery == 0 ? node_.round_trip_us * 1000 : kRacingPauseNs;
      await_polling(
          [due_ns = monotonic_ns() + chance() % most_ns] { return monotonic_ns() >= due_ns; });
    }
    fill(bytes);
    const uint64_t since_ns = monotonic_ns();
    post();
    await_polling([&] { return counted_.persisted_through.value == end_; });
    times_ns.push_back(monotonic_ns() - since_ns);
    endpoint_->write_commit_cell(just(peer_), {kTerm, Position{end_}, 0, {}});
    await_polling([&] { return endpoint_->target_cell(peer_).validated_end.value == end_; });
  }
  return latency_json(percentiles_of(std::move(times_ns)));
}

Json PairEnd::finish(uint64_t grace_ns) {
  require(writing_.valid(), "nothing is being written");
  stop_ = writing_.wait_for(std::chrono::nanoseconds(grace_ns)) != std::future_status::ready;
  Json result = writing_.get();
  stop_ = false;
  endpoint_->detach(peer_);
  result.update({{"end", end_},
                 {"counted", counted_.placed_through.value},
                 {"fenced", counted_.code == Code::fenced}});
  return result;
}

// ---- As the target ----

Json PairEnd::grant() {
  endpoint_->prepare_grants();
  const uint64_t since_ns = monotonic_ns();
  Result<transport::Grant> made;
  await("the peer's adapter is not found on the network", [&] {
    made = endpoint_->grant(peer_, kTerm);
    return made || made.error().code != Code::not_yet;
  });
  const transport::Grant grant = value_of(std::move(made));
  return {{"ns", monotonic_ns() - since_ns},
          {"generation", grant.generation},
          {"blob", tools::to_base64(grant.blob)}};
}

// First waits for the bytes before `after`, and for `ns`.
Json PairEnd::revoke(const Json& question) {
  if (const uint64_t after = question.value("after", uint64_t{0}); after != 0) {
    await(kNoBatch, [&, due_ns = monotonic_ns() + question.value("ns", uint64_t{0})] {
      endpoint_->attend();
      return holds(after - kWord, after) && monotonic_ns() >= due_ns;
    });
  }
  const uint64_t since_ns = monotonic_ns();
  require(endpoint_->revoke_all() == Code::ok, "the adapter fails to revoke a grant");
  const uint64_t ns = monotonic_ns() - since_ns;
  at_revocation_ = picture();
  return {{"ns", ns}};
}

// The second revocation drains the adapter once more.
Json PairEnd::inspect(const Json& question) {
  const Picture before = at_revocation_;
  revoke(Json::object());
  const uint64_t counted = question.at("counted");
  return {{"changed", at_revocation_ != before},
          {"whole",
           holds(std::max(question.at("from").get<uint64_t>(), counted - ring_bytes_), counted)}};
}

Json PairEnd::take_steps(const Json& question) try {
  const bool sleeps = question.at("sleeps"),
             marks = endpoint_->method() == verbs::Method::target_flush;
  std::minstd_rand chance(node_.replica.value);
  uint64_t from = question.at("from"), woken = 0, gap_ns = 0;
  for (const uint64_t bytes : sizes_of_steps(question)) {
    const uint64_t end = from + bytes, since_ns = monotonic_ns();
    if (sleeps) {
      // Aims at the moment in which the batch arrives, where a sleep races with it.
      const uint64_t due_ns =
          since_ns + chance() % (std::min(gap_ns, node_.round_trip_us * 100) + kRacingPauseNs);
      await(kNoBatch, [&] { return monotonic_ns() >= due_ns; });
      woken += sleep_until(end) ? 1U : 0U;
      gap_ns = monotonic_ns() - since_ns;
    }
    await(kNoBatch, [&] {
      if (endpoint_->attend() != 0 && marks)
        expect(holds(from, end), "a mark has overtaken the bytes before it");
      return endpoint_->commit_cell(peer_).committed.value == end;
    });
    expect(holds(from, end), "a batch has counted before all its bytes were in the ring");
    transport::TargetCell cell;
    cell.term = kTerm;
    cell.validated_end = Offset{end};
    endpoint_->publish(cell);
    from = end;
  }
  return {{"woken", woken}};
} catch (const Finding& fault) {
  return {{"found", fault.what()}};
}

// Sleeps as a poller does. False: the batch came before the sleep.
bool PairEnd::sleep_until(uint64_t end) {
  bool slept = false;
  await(kNoBatch, [&] {
    expect(wakes_->announce_sleep(), "the adapter gives no events");
    endpoint_->attend();
    if (holds(end - kWord, end)) return true;
    wakes_->await(-1, patience_ns(node_.round_trip_us));
    slept = holds(end - kWord, end);
    expect(!slept || !wakes_->sleep_announced(), "a batch has left its target asleep");
    return slept;
  });
  wakes_->end_sleep();
  return slept;
}

uint64_t PairEnd::word_at(uint64_t offset) const {
  return transport::load_word(
      *reinterpret_cast<const uint64_t*>(region_->ring_data() + (offset & (ring_bytes_ - 1))));
}

// A word of a later lap counts, too. It looks at the newest bytes first, which may still be on
// their way.
bool PairEnd::holds(uint64_t from, uint64_t end) const {
  while (end > from) {
    end -= kWord;
    const uint64_t word = word_at(end);
    if (word < end || ((word - end) & (ring_bytes_ - 1)) != 0) return false;
  }
  return true;
}

// Each grant begins a lap. A search finds the end of its bytes within microseconds, before a late
// write could hide from the slower checksum.
PairEnd::Picture PairEnd::picture() const {
  Picture found{word_at(0) & ~(ring_bytes_ - 1)};
  for (uint64_t step = ring_bytes_ / 2; step >= kWord; step /= 2) {
    if (word_at(found.end + step) == found.end + step) found.end += step;
  }
  // The ring is mapped twice in a row.
  found.checksum =
      log::crc32c(0, region_->ring_data() + ((found.end - kStreamWindowBytes) & (ring_bytes_ - 1)),
                  2 * kStreamWindowBytes);
  found.checksum = log::crc32c(found.checksum, region_->ring_data(), kStreamWindowBytes);
  return found;
}

}  // namespace caisson::bench::agents
