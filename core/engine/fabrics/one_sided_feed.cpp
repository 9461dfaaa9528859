// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/one_sided_feed.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

#include "base/text.hpp"
#include "core/engine/fabrics/verbs_fabric.hpp"
#include "transport/verbs/ring_reading.hpp"

namespace caisson::engine {

namespace {

using transport::verbs::ExposedRing;
using transport::verbs::ReadableRing;
using transport::verbs::RingReading;

// The words of log::LogState::Bounds. An adapter reads an aligned word in one piece.
struct BoundsCell {
  uint64_t committed_end = 0;
  uint64_t based_end = 0;
};
static_assert(sizeof(BoundsCell) == sizeof(log::LogState::Bounds));

class RingExposure final : public feed::Exposure {
 public:
  explicit RingExposure(ExposedRing ring) : ring_(std::move(ring)) {}
  Result<std::string> connect() override { return ring_.connect(); }

 private:
  ExposedRing ring_;
};

// Each step reads the bytes that the cell of the step before has named, and the cell again.
class OneSidedReader final : public AwaitedRingReader {
 public:
  explicit OneSidedReader(FeedAdapter& adapter) : adapter_(adapter) {}

  Result<std::string> prepare() override {
    end();
    return adapter_.device()
        .and_then([](auto device) {
          return RingReading::open(std::move(device), sizeof(BoundsCell), feed::kBodyBytesMax);
        })
        .map([&](RingReading made) { return reading_.emplace(std::move(made)).words(); });
  }
  Result<void> begin(const std::string& exposure) override {
    owner_ = exposure;
    return {};
  }
  void end() override {
    reading_.reset();
    step_ = Step::connects;
    cell_ = {};
  }
  int descriptor() const override { return step_ == Step::reads ? reading_->descriptor() : -1; }

  Result<uint64_t> poll(feed::MirrorRing& store, uint64_t now_ns) override {
    if (step_ == Step::connects) {
      const auto connected = reading_->connect(owner_);
      if (!connected && connected.error().code == Code::again) return now_ns + kLookMinNs;
      if (!connected) return tl::unexpected(connected.error());
      step_ = Step::rests;
    }
    if (step_ == Step::rests) return read_on(store, now_ns);
    if (step_ == Step::reads) {
      const auto ended = reading_->ended();
      if (!ended || !*ended) return ended.map([](bool) { return UINT64_MAX; });
      std::memcpy(&cell_, reading_->cell().data(), sizeof cell_);
      step_ = Step::stores;
    }
    return store_bytes(store).and_then([&] {
      step_ = Step::rests;
      if (bytes_ != 0) news_ns_ = now_ns;
      const bool more = cell_.committed_end > store.tail().end.value;
      read_at_ns_ = more ? 0 : now_ns + std::clamp((now_ns - news_ns_) / 8, kLookMinNs, kLookMaxNs);
      return read_on(store, now_ns);
    });
  }

 private:
  enum class Step : uint8_t { connects, rests, reads, stores };
  // The pauses between two looks at an idle source grow with its silence.
  static constexpr uint64_t kLookMinNs = 100'000;
  static constexpr uint64_t kLookMaxNs = 20'000'000;

  static tl::unexpected<Error> overtaken(const feed::MirrorRing& store) {
    return fail(Code::trimmed, formatted("the ring of its source no longer has entry {}",
                                         store.tail().position + 1));
  }

  Result<uint64_t> read_on(const feed::MirrorRing& store, uint64_t now_ns) {
    if (now_ns < read_at_ns_) return read_at_ns_;
    from_ = store.tail().end;
    const uint64_t missing = cell_.committed_end - std::min(cell_.committed_end, from_.value);
    if (missing > reading_->ring_bytes()) return overtaken(store);
    bytes_ = std::min<uint64_t>(missing, feed::kBodyBytesMax);
    step_ = Step::reads;
    // The next call asks for the event.
    return reading_->begin(from_, bytes_).map([&] { return now_ns; });
  }

  Result<void> store_bytes(feed::MirrorRing& store) {
    if (bytes_ == 0) return {};
    // Below its base, a ring may hold orphans that continue the mirror's chain.
    if (from_.value < cell_.based_end) return overtaken(store);
    const Code code = store.take({from_, reading_->bytes().first(bytes_)});
    if (code == Code::held || code == Code::too_large) return fail(code, {});
    if (store.tail().end == from_) return overtaken(store);
    return {};
  }

  FeedAdapter& adapter_;
  std::optional<RingReading> reading_;
  std::string owner_;
  Step step_ = Step::connects;
  BoundsCell cell_;
  Offset from_;  // these two of the last read
  size_t bytes_ = 0;
  uint64_t news_ns_ = 0;
  uint64_t read_at_ns_ = 0;
};

}  // namespace

Result<std::shared_ptr<transport::verbs::Device>> FeedAdapter::device() {
  auto open = device_.lock();
  if (open && std::ranges::none_of(open->take_reports(), &transport::verbs::Report::fatal))
    return open;
  device_.reset();
  rings_.clear();
  auto opened = transport::verbs::Device::open(device_options(options_));
  if (opened) device_ = *opened;
  return opened;
}

Result<std::unique_ptr<feed::Exposure>> FeedAdapter::expose(const log::LogState& state,
                                                            const std::string& reader) {
  if (!configured()) return fail(Code::unsupported, "it has no RDMA adapter");
  return device()
      .and_then([&](auto open) -> Result<std::shared_ptr<ReadableRing>> {
        if (auto pinned = rings_[&state].lock()) return pinned;
        return ReadableRing::open(std::move(open),
                                  {state.ring().at(Offset{}), state.ring().bytes()},
                                  std::as_bytes(std::span(&state.bounds(), 1)));
      })
      .and_then([&](auto ring) {
        rings_[&state] = ring;
        return ExposedRing::open(std::move(ring), reader);
      })
      .map([](ExposedRing ring) -> std::unique_ptr<feed::Exposure> {
        return std::make_unique<RingExposure>(std::move(ring));
      });
}

std::unique_ptr<AwaitedRingReader> FeedAdapter::reader() {
  return configured() ? std::make_unique<OneSidedReader>(*this) : nullptr;
}

}  // namespace caisson::engine
