// SPDX-License-Identifier: BSD-3-Clause
#include "core/server/status_writer.hpp"

#include <utility>

namespace caisson::server {

StatusWriter::StatusWriter(Crew& crew, std::function<std::string()> write,
                           std::function<void()> written)
    : write_(std::move(write)),
      written_(std::move(written)),
      task_(crew, Crew::Kind::old_read, [this](SocketEvents) {
        run();
        return Crew::kUntilRung;
      }) {}

std::shared_future<std::string> StatusWriter::ask() {
  const std::lock_guard lock(mutex_);
  if (!next_) next_ = Text{};
  task_.ring();
  return next_->future;
}

void StatusWriter::run() {
  std::unique_lock lock(mutex_);
  auto text = std::exchange(next_, std::nullopt);
  lock.unlock();
  if (!text) return;
  text->promise.set_value(write_());
  written_();
}

}  // namespace caisson::server
