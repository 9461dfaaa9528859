// SPDX-License-Identifier: BSD-3-Clause
// Writes the status of a node for its clients. With many logs that takes long, so it is a task of
// its own, and all requests that wait share one text. Any thread.
#pragma once

#include <future>
#include <optional>
#include <string>

#include "base/crew.hpp"

namespace caisson::server {

class StatusWriter {
 public:
  // `written` is called when a text is ready.
  StatusWriter(Crew& crew, std::function<std::string()> write, std::function<void()> written);

  // A text that is begun after this call.
  std::shared_future<std::string> ask();

 private:
  struct Text {
    std::promise<std::string> promise;
    std::shared_future<std::string> future = promise.get_future();
  };
  void run();

  const std::function<std::string()> write_;
  const std::function<void()> written_;
  std::mutex mutex_;
  std::optional<Text> next_;  // guarded by mutex_
  Crew::Task task_;
};

}  // namespace caisson::server
