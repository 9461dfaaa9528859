// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/reports/patient_sink.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <spdlog/logger.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>

namespace caisson::engine {
namespace {

class Pipe {
 public:
  Pipe() { EXPECT_EQ(pipe2(ends_.data(), O_CLOEXEC), 0); }
  ~Pipe() {
    close(ends_[0]);
    close(ends_[1]);
  }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;
  int input() const { return ends_[1]; }
  // The bytes that wait in the pipe. Never blocks.
  std::string drain() const {
    fcntl(ends_[0], F_SETFL, O_NONBLOCK);
    std::string all;
    std::array<char, 4096> some;
    for (ssize_t n = 0; (n = read(ends_[0], some.data(), some.size())) > 0;) {
      all.append(some.data(), static_cast<size_t>(n));
    }
    return all;
  }

 private:
  std::array<int, 2> ends_{};
};

TEST(PatientSink, LogThatIsNotReadDropsLinesAndSaysHowMany) {
  const Pipe pipe;
  spdlog::logger logger("node", std::make_shared<PatientSink>(pipe.input()));
  logger.info("the first line");
  EXPECT_NE(pipe.drain().find("the first line\n"), std::string::npos);

  // More than any pipe holds: a writer that waited for a reader would stay here for ever.
  const std::string text(1000, 'x');
  for (int i = 0; i < 2000; ++i) logger.info("{}", text);
  const std::string held = pipe.drain();
  EXPECT_GT(held.size(), 1000U);
  EXPECT_LT(held.size(), 2'000'000U);

  logger.info("the next line");
  const std::string later = pipe.drain();
  EXPECT_NE(later.find("lines of the log were dropped"), std::string::npos) << later;
  EXPECT_NE(later.find("the next line\n"), std::string::npos) << later;
  logger.info("and one more");
  EXPECT_EQ(pipe.drain().find("dropped"), std::string::npos);
}

}  // namespace
}  // namespace caisson::engine
