// SPDX-License-Identifier: BSD-3-Clause
// Simulated mirrors, with members to which a test appends numbered entries.
#pragma once

#include <gtest/gtest.h>

#include "bench/mirrors/mirror_model.hpp"
#include "tests/support/must.hpp"

namespace caisson::feed_test {

using Life = bench::MirrorModel::Life;
using Texts = std::vector<std::string>;

inline constexpr uint64_t kMs = 1'000'000;

class Simulated {
 public:
  explicit Simulated(const bench::ModelOptions& options)
      : members_(options.members), model_(test::must(bench::MirrorModel::make(options))) {}
  bench::MirrorModel* operator->() const { return model_.get(); }

  void append(size_t member, uint64_t term, const std::string& text, bool ends_batch = true) const {
    model_->member(member).append(Term{term}, std::as_bytes(std::span(text)), ends_batch);
  }
  // At all members.
  void commit(uint64_t term, const std::string& text) {
    committed.push_back(text);
    for (size_t member = 0; member < members_; ++member) {
      append(member, term, text);
      model_->member(member).commit();
    }
  }
  // One entry in each millisecond.
  void load_for(uint64_t ms, size_t bytes = 100) {
    for (uint64_t i = 0; i < ms; ++i) {
      commit(1, std::to_string(committed.size()) + std::string(bytes, '.'));
      model_->run_for(kMs);
    }
  }
  // The entries that its readers get.
  Texts held_by(size_t mirror) const {
    const log::LogState& state = model_->store(mirror).state();
    Texts texts;
    for (Position p = state.trimmed() + 1; p <= state.committed(); p = p + 1) {
      log::EntryView entry;
      EXPECT_EQ(state.read(p, entry), Code::ok) << p.value;
      texts.emplace_back(reinterpret_cast<const char*>(entry.payload.data()), entry.payload.size());
    }
    return texts;
  }
  std::string source_of(size_t mirror) const {
    for (const auto& source : model_->status(mirror).sources) {
      if (source.followed) return source.address;
    }
    return "";
  }

  Texts committed;

 private:
  const size_t members_;
  const std::unique_ptr<bench::MirrorModel> model_;
};

}  // namespace caisson::feed_test
