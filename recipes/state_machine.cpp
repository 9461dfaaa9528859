// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/state_machine.hpp"

#include "recipes/driver.hpp"

namespace caisson::recipes {

Handle::Handle(std::shared_ptr<Machine> machine, std::unique_ptr<Driver> driver)
    : machine_(std::move(machine)), driver_(std::move(driver)) {}
Handle::Handle(Handle&&) noexcept = default;
Handle& Handle::operator=(Handle&&) noexcept = default;
Handle::~Handle() = default;

Result<Handle> Handle::open(Log& log, std::string_view kind, std::shared_ptr<Machine> machine,
                            const Options& options) {
  if (machine == nullptr || kind.empty() || kind.size() > 128) {
    return of_log(log, {Code::invalid, "a recipe needs its rules, and a kind of 1 to 128 bytes"});
  }
  const Code marked = log.mark_applied(Position{0});
  if (marked == Code::closed) {
    return of_log(
        log, {marked, "its engine is closed, or this process has inherited it through fork()"});
  }
  if (marked == Code::ok) {
    return of_log(log, {Code::invalid,
                        "a recipe keeps its snapshots in the log, and marks nothing as applied: "
                        "set auto_apply = true"});
  }
  const auto limits = limits_of(log);
  if (!limits) return tl::unexpected(limits.error());
  auto driver = std::make_unique<Driver>(log, kind, *machine, options, *limits);
  if (auto started = driver->start(); !started) return tl::unexpected(started.error());
  return Handle(std::move(machine), std::move(driver));
}

Result<void> Handle::sync() { return driver_->sync(); }
Result<void> Handle::poll(uint64_t timeout_ns) { return driver_->poll(timeout_ns); }
Result<void> Handle::flush() { return driver_->flush(); }
Result<Answer> Handle::last_answer() { return driver_->last_answer(); }
Result<void> Handle::snapshot() { return driver_->snapshot(); }
Position Handle::applied() const { return driver_->applied(); }
uint64_t Handle::commands() const { return driver_->commands(); }
size_t Handle::command_bytes_max() const { return driver_->command_bytes_max(); }
Log& Handle::log() const { return driver_->log(); }
Result<Answer> Handle::submit(std::string_view command) { return driver_->submit(command); }
Result<void> Handle::send(std::string_view command) { return driver_->send(command); }
Result<void> Handle::post(std::string_view command) { return driver_->post(command); }

Result<bool> Handle::poll_until(const std::function<bool()>& done, uint64_t timeout_ns) {
  for (Deadline deadline(timeout_ns); !done();) {
    const uint64_t left_ns = deadline.left_ns();
    if (auto polled = poll(left_ns); !polled) return tl::unexpected(polled.error());
    if (left_ns == 0) return done();
  }
  return true;
}

tl::unexpected<Error> Handle::nothing_came(const std::string& news) const {
  const auto contact = driver_->contact();
  return fail(Code::timed_out, contact ? news : contact.error().message);
}

Result<StateMachine> StateMachine::open(Log& log, std::string_view kind,
                                        std::shared_ptr<Machine> machine, const Options& options) {
  return Handle::open(log, kind, std::move(machine), options).map([](Handle handle) {
    return StateMachine(std::move(handle));
  });
}

}  // namespace caisson::recipes
