// SPDX-License-Identifier: BSD-3-Clause
// A call of an inline engine does not return until its peers have answered, but a test has only one
// thread for all engines. So whenever one of them looks for frames, this serves the frames of all,
// as RDMA adapters would. A peer that is awake also gets a whole turn, because its copy counts only
// once it has validated it.
#pragma once

#include <list>

#include "core/engine/engine_impl.hpp"
#include "core/engine/fault_hooks.hpp"
#include "transport/message/carrier.hpp"

namespace caisson::engine_test {

class ServedPeers final : private engine::FaultHooks {
 public:
  using Engines = std::vector<std::unique_ptr<Engine>>;
  ServedPeers(const Engines& engines, const std::vector<bool>& awake)
      : engines_(engines), awake_(awake) {}

  Result<std::unique_ptr<Engine>> open(const EngineOptions& options) {
    engine::FaultHooks& before = engine::fault_hooks();
    engine::set_fault_hooks(*this);
    auto opened = Engine::open(options);
    engine::set_fault_hooks(before);
    if (opened && !carriers_.empty() && carriers_.back().owner == nullptr)
      carriers_.back().owner = opened->get();
    return opened;
  }

 private:
  using Carrier = transport::message::Carrier;
  struct Serving final : Carrier {
    Serving(ServedPeers& all, Carrier& made) : peers(all), inner(made) {}
    uint64_t address() const override { return inner.address(); }
    size_t frame_bytes_max() const override { return inner.frame_bytes_max(); }
    std::byte* reserve(transport::message::Destination to, size_t bytes) override {
      return inner.reserve(to, bytes);
    }
    void flush() override { inner.flush(); }
    size_t receive(
        std::span<transport::message::Bytes, transport::message::kBurstFrames> out) override {
      peers.serve_all_but(*this);
      return inner.receive(out);
    }
    bool ordered() const override { return inner.ordered(); }
    void connect(transport::message::Destination to) override { inner.connect(to); }
    transport::message::Stream stream(transport::message::Destination to) const override {
      return inner.stream(to);
    }
    uint64_t changes() const override { return inner.changes(); }
    ServedPeers& peers;
    Carrier& inner;
    const Engine* owner = nullptr;
  };

  Carrier& carrier(Carrier& made) override { return carriers_.emplace_back(*this, made); }
  void serve_all_but(const Serving& own) {
    if (std::exchange(serving_, true)) return;
    for (size_t i = 0; i < engines_.size(); ++i) {
      if (engines_[i] == nullptr || engines_[i].get() == own.owner) continue;
      auto& other = engine::EngineAccess::of(*engines_[i]);
      if (other.closed()) continue;
      other.fabric().serve(0);
      if (awake_[i]) other.poll();
    }
    serving_ = false;
  }

  const Engines& engines_;
  const std::vector<bool>& awake_;
  std::list<Serving> carriers_;
  bool serving_ = false;
};

}  // namespace caisson::engine_test
