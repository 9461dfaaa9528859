// SPDX-License-Identifier: BSD-3-Clause
// A disk whose flushes take modelled time. The real one works while the core's clock stands still.
#pragma once

#include <algorithm>
#include <memory>

#include "bench/modelled/cores.hpp"
#include "pmem/disk.hpp"

namespace caisson::bench {

inline constexpr double kFlushNs = 100'000;
inline constexpr double kDiskThreadWakesNs = 20'000;  // assumed

class ModelledDisk final : public pmem::Disk {
 public:
  explicit ModelledDisk(std::unique_ptr<Disk> real) : real_(std::move(real)) {}

  int read(uint64_t at, std::span<std::byte> out) override {
    int error = 0;
    off_the_clock([&] { error = real_->read(at, out); });
    return error;
  }
  void keep_copy_of(std::span<const Write> memory) override { real_->keep_copy_of(memory); }
  void begin_flush(std::span<const Write> writes) override {
    off_the_clock([&] {
      real_->begin_flush(writes);
      real_->await_flush();
    });
    if (Cores* const cores = Cores::running())
      ends_ns_ = cores->now_ns() + kDiskThreadWakesNs + kFlushNs;
  }
  bool flush_ended() override {
    return Cores::running() == nullptr || Cores::running()->now_ns() >= ends_ns_;
  }
  void await_flush() override {
    if (Cores* const cores = Cores::running())
      cores->wait(std::max(0.0, ends_ns_ - cores->now_ns()));
  }
  bool hangs() const override { return false; }
  int error() const override { return real_->error(); }

 private:
  template <class Work>
  static void off_the_clock(const Work& work) {
    Cores* const cores = Cores::running();
    if (cores != nullptr) cores->enter();
    work();
    if (cores != nullptr) cores->leave(0);
  }

  const std::unique_ptr<Disk> real_;
  double ends_ns_ = 0;
};

}  // namespace caisson::bench
