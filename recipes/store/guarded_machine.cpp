// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/store/guarded_machine.hpp"

#include <algorithm>
#include <system_error>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "recipes/store/waiting.hpp"

namespace caisson::recipes::store {

const void*& InApplication::current() {
  thread_local const void* owner = nullptr;
  return owner;
}

tl::unexpected<Error> thrown_by(const std::string& call) {
  constexpr size_t kTextBytesMax = 300;
  Error why{Code::io, "an object that is no std::exception"};
  try {
    throw;
  } catch (const std::system_error& error) {
    why = {error.code() == std::errc::no_space_on_device ? Code::no_space : Code::io, error.what()};
  } catch (const std::exception& error) {
    why.message = error.what();
  } catch (...) {
  }
  return fail(why.code, formatted("{} has thrown: {}. The replica tries again; remove the cause, "
                                  "or restart it with a corrected program",
                                  call, plain_text(why.message, kTextBytesMax)));
}

GuardedMachine::Turn::Turn(GuardedMachine& of, Position at_least, uint64_t deadline_ns)
    : of_(of), at_least_(at_least) {
  std::unique_lock lock(of.mutex_);
  const auto place = of.waiting_.insert(of.waiting_.end(), this);
  const auto may_run = [&](const Turn* each) {
    return each->at_least_ <= of.progress_.applied.position;
  };
  const auto is_closed = [&] { return of.closed_ && at_least != Position{}; };
  const bool in_time = await(of.changed_, lock, deadline_ns, [&] {
    return is_closed() || (!of.taken_ && std::ranges::find_if(of.waiting_, may_run) == place);
  });
  of.waiting_.erase(place);
  code_ = is_closed() ? Code::closed : in_time ? Code::ok : Code::timed_out;
  if (code_ != Code::ok) return;
  of.taken_ = true;
  of.taken_ns_ = monotonic_ns();
}

GuardedMachine::Turn::~Turn() {
  const std::lock_guard lock(of_.mutex_);
  if (code_ == Code::ok) of_.taken_ = false;
  of_.changed_.notify_all();
}

void GuardedMachine::Turn::publish(const Progress& progress) {
  const std::lock_guard lock(of_.mutex_);
  of_.progress_ = progress;
}

GuardedMachine::Progress GuardedMachine::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

bool GuardedMachine::hangs() const {
  constexpr uint64_t kHangsAfterNs = 5 * kSecondNs;
  const std::lock_guard lock(mutex_);
  return taken_ && monotonic_ns() - taken_ns_ >= kHangsAfterNs;
}

void GuardedMachine::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  changed_.notify_all();
}

}  // namespace caisson::recipes::store
