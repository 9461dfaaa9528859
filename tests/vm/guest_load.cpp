// SPDX-License-Identifier: BSD-3-Clause
#include "tests/vm/guest_load.hpp"

#include <gtest/gtest.h>

#include <cinttypes>
#include <csignal>
#include <sstream>
#include <utility>

namespace caisson::test {

namespace {

// 200 lines in a second: a ring of 128 MiB holds those of an hour.
constexpr int kLinesAtOnce = 5;

std::string from_line(const std::string& text, uint64_t line) {
  size_t at = 0;
  for (; line > 1; --line) at = text.find('\n', at) + 1;
  return text.substr(at);
}

}  // namespace

GuestReader::GuestReader(const GuestCluster& cluster, std::string history)
    : cluster_(cluster), history_(std::move(history)), thread_([this] { run(); }) {}

void GuestReader::stop() {
  stop_ = true;
  if (thread_.joinable()) thread_.join();
}

LineAt GuestReader::reached() const {
  const std::lock_guard lock(mutex_);
  return reached_;
}

void GuestReader::run() {
  for (int n = 1; !stop_; n = n % kGuests + 1) {
    const Outcome read = cluster_({"read", "--replica", std::to_string(n), "--linearizable",
                                   "proof", "--from", std::to_string(reached().position),
                                   "--positions", "--timeout", "5", "--history", history_});
    pause_ms(300);
    if (read.exit != 0) continue;  // it is off, or cut off
    ++reads_;
    const size_t end_before = read.output.rfind('\n', read.output.size() - 2);
    std::istringstream last(read.output.substr(end_before + 1));
    if (LineAt at; last >> at.position >> at.line) {
      const std::lock_guard lock(mutex_);
      reached_ = at;
    }
  }
}

GuestLoad::GuestLoad(const GuestCluster& cluster)
    : cluster_(cluster),
      pipe_(scratch_.path() / "pipe"),
      feeder_(pipe_, kLinesAtOnce),
      appends_(scratch_.path() / "appends.jsonl"),
      append_({"append", "--json", "--dir", cluster.directory().string(), "--timeout", "300",
               "--history", appends_},
              pipe_, scratch_.path() / "out"),
      reads_(scratch_.path() / "reads-meanwhile.jsonl"),
      reader_(cluster, reads_) {}

void GuestLoad::await_progress() {
  const uint64_t before = cluster_.committed();
  const auto settled = [&] {
    if (makes_room_) make_room();
    return !append_.runs() || cluster_.committed() > before + 20;
  };
  EXPECT_TRUE(eventually(settled, kGuestPatienceMs)) << cluster_.status().dump(2);
  EXPECT_TRUE(append_.runs()) << "the appender has given up";
}

void GuestLoad::rest_during(const std::function<void()>& work) {
  append_.signal(SIGSTOP);
  work();
  append_.signal(SIGCONT);
}

uint64_t GuestLoad::release_entries() {
  first_needed_ = reader_.reached();
  return first_needed_.position - 1;
}

void GuestLoad::make_room() {
  makes_room_ = true;
  cluster_({"trim", "--through", std::to_string(release_entries()), "--timeout", "5"});
  pause_ms(300);
}

void GuestLoad::judge() {
  // The feeder may be waiting for the appender, and the appender for room.
  std::thread stopping([this] { feeder_.stop(); });
  while (makes_room_ && append_.runs()) make_room();
  const int appended = append_.wait();
  stopping.join();
  reader_.stop();
  EXPECT_GT(reader_.reads(), 0u) << "nothing could be read meanwhile";
  EXPECT_EQ(appended, 0) << read_file(scratch_.path() / "out.err");
  const std::string reads = scratch_.path() / "reads.jsonl";
  if (appended == 0) {
    expect_lines_on_each_replica(reads);
  } else {
    // The checker names the entries that are lost, if the history shows what the log still holds.
    cluster_({"read", "--linearizable", "log", "--history", reads});
  }
  const Outcome verdict = check({"--json", appends_, reads_, reads});
  ASSERT_EQ(verdict.exit, 0) << verdict.output << verdict.errors;
  EXPECT_EQ(verdict.json()["acknowledged"], feeder_.lines());
  if (testing::Test::HasFailure()) return;
  std::printf("%" PRIu64 " lines appended, all acknowledged, all there once; %" PRIu64
              " linearizable reads meanwhile\n",
              feeder_.lines(), reader_.reads());
}

void GuestLoad::expect_lines_on_each_replica(const std::string& history) {
  const Json result = Json::parse(read_file(scratch_.path() / "out"));
  EXPECT_EQ(result["entries"], feeder_.lines());
  const std::string last = std::to_string(result["last_position"].get<uint64_t>());
  const std::string text = from_line(feeder_.text(), first_needed_.line);
  for (int n = 1; n <= kGuests; ++n) {
    Outcome read;
    const auto reading = [&] {
      read = cluster_({"read", "--replica", std::to_string(n), "--from",
                       std::to_string(first_needed_.position), "--wait-for", last, "--to", last,
                       "--linearizable", "proof", "--history", history});
      return read.exit == 0;
    };
    EXPECT_TRUE(eventually(reading, kGuestPatienceMs)) << "replica " << n << ": " << read.errors;
    EXPECT_TRUE(read.output == text) << "replica " << n << " holds something else; " << result;
  }
}

}  // namespace caisson::test
