// SPDX-License-Identifier: BSD-3-Clause
#include "transport/message/pacer.hpp"

#include <algorithm>

#include "transport/message/frame_format.hpp"

namespace caisson::transport::message {

namespace {

constexpr double kWindowMin = 0.125;
// The other half of the sequence numbers lets frames flow while a lost one is repeated.
constexpr double kWindowMax = kWindowFrames / 2.0;
constexpr double kDecreaseGain = 0.8;  // Swift's beta
constexpr double kDecreaseMost = 0.5;  // Swift's max_mdf
// Losses count as congestion above this share, measured over so many frames. Fewer come from a bad
// cable as well, against which a smaller window does not help.
constexpr double kLostShareMax = 0.04;
constexpr double kLossMemoryFrames = 256;
// The shortest round trip is forgotten after two such periods, because routes change.
constexpr uint64_t kPeriodRoundTrips = 1'000;
constexpr uint64_t kProbeAfterMinNs = 5'000;

}  // namespace

void Pacer::measure(uint64_t round_trip_ns, uint64_t now_ns) {
  latest_ns_ = round_trip_ns;
  // One pause of a process must not delay the probes for many round trips.
  smooth_ns_ = smooth_ns_ == 0 ? round_trip_ns
                               : (7 * smooth_ns_ + std::min(round_trip_ns, 4 * smooth_ns_) + 7) / 8;
  if (now_ns >= period_end_ns_) {
    period_end_ns_ = now_ns + kPeriodRoundTrips * limit_ns_;
    least_ns_ = next_least_ns_;
    next_least_ns_ = UINT64_MAX;
  }
  next_least_ns_ = std::min(next_least_ns_, round_trip_ns);
  least_ns_ = std::min(least_ns_, round_trip_ns);
}

void Pacer::on_answer(uint32_t frames, uint64_t round_trip_ns, uint64_t now_ns) {
  measure(round_trip_ns, now_ns);
  lost_share_ *= std::max(0.0, 1 - frames / kLossMemoryFrames);
  if (lost_share_ < 1e-6) lost_share_ = 0;  // subnormal numbers are slow
  const auto delay_ns = static_cast<double>(round_trip_ns);
  const double target_ns = 2 * static_cast<double>(least_ns_) + static_cast<double>(limit_ns_) / 10;
  if (delay_ns <= target_ns) {
    window_ = std::min(kWindowMax, window_ + frames / std::max(window_, 1.0));
  } else {
    shrink(std::max(1 - kDecreaseGain * (delay_ns - target_ns) / delay_ns, 1 - kDecreaseMost),
           now_ns);
  }
  if (window_ < 1) {
    resume_at_ns_ =
        now_ns + static_cast<uint64_t>(std::min(delay_ns, target_ns) * (1 / window_ - 1));
  }
}

void Pacer::on_loss(uint64_t now_ns) {
  lost_share_ += (1 - lost_share_) / kLossMemoryFrames;
  if (lost_share_ > kLostShareMax) shrink(1 - kDecreaseMost, now_ns);
}

// Acts once in a round trip at most, because the effect shows no sooner.
void Pacer::shrink(double factor, uint64_t now_ns) {
  if (now_ns - shrunk_ns_ < latest_ns_) return;
  shrunk_ns_ = now_ns;
  window_ = std::max(kWindowMin, window_ * factor);
}

// The pause doubles only from the third probe on, because two losses in a row are not rare.
uint64_t Pacer::probe_after_ns(uint32_t probes) const {
  const uint64_t first_ns =
      smooth_ns_ == 0 ? limit_ns_ / 4 : std::max(2 * smooth_ns_, kProbeAfterMinNs);
  return std::min(first_ns << (std::clamp(probes, 2u, 18u) - 2), limit_ns_);
}

}  // namespace caisson::transport::message
