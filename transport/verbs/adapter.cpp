// SPDX-License-Identifier: BSD-3-Clause
#include "transport/verbs/adapter.hpp"

#include <algorithm>
#include <utility>

#include "base/clock.hpp"
#include "base/invariant.hpp"

namespace caisson::transport::verbs {

namespace {

constexpr uint64_t kReopenPauseNs = 200'000'000;
// An attempt to resume pins whole rings, and may wait a second for the adapter.
constexpr uint64_t kResumePauseNs = 1'000'000'000;

}  // namespace

Adapter::Adapter(DeviceOptions options, const std::shared_ptr<Device>& device, size_t pollers)
    : options_(std::move(options)), name_(device->name()), seats_(pollers), device_(device) {
  if (options_.address.empty()) options_.name = name_;
  if (!device->ethernet()) return;
  // After a reset the interface gets its addresses one by one, and peers reach only this one. It
  // may return at another index, because a deleted GID keeps its place while queue pairs use it.
  options_.gid = device->address().gid;
  options_.roce_v2 = device->routable();
  options_.gid_index = -1;
}

// ---- Pollers ----

Result<std::shared_ptr<Device>> Adapter::device_for(uint32_t poller) {
  const std::lock_guard lock(mutex_);
  if (device_ != nullptr && seats_.at(poller).settled) return device_;
  return fail(Code::not_yet, fault_with_lock());
}

void Adapter::add(uint32_t poller, DeviceUser& user) {
  Seat& seat = seats_.at(poller);
  const std::lock_guard lock(seat.users_mutex);
  seat.users.push_back(&user);
  ++seat.on_device;
}

void Adapter::remove(uint32_t poller, const DeviceUser& user) {
  Seat& seat = seats_.at(poller);
  const std::lock_guard lock(seat.users_mutex);
  const auto found = std::ranges::find(seat.users, &user);
  if (found == seat.users.end()) return;
  if (static_cast<size_t>(found - seat.users.begin()) < seat.on_device) --seat.on_device;
  seat.users.erase(found);
}

void Adapter::move_users(Seat& seat) {
  const std::lock_guard users_lock(seat.users_mutex);
  std::unique_lock lock(mutex_);
  seat.due.store(false, std::memory_order_relaxed);
  const std::shared_ptr<Device> device = device_;
  lock.unlock();
  CAISSON_INVARIANT(seat.on_device <= seat.users.size(), "only known users are on the device");
  Result<void> resumed;
  while (device == nullptr && seat.on_device > 0) seat.users[--seat.on_device]->leave_device();
  while (device != nullptr && resumed && seat.on_device < seat.users.size()) {
    DeviceUser& user = *seat.users[seat.on_device];
    resumed = user.resume_on(device);
    if (resumed) {
      ++seat.on_device;
    } else {
      user.leave_device();
    }
  }
  lock.lock();
  seat.settled = resumed && device == device_;
  seat.obstacle = resumed ? "" : resumed.error().message;
  seat.retry_ns = monotonic_ns() + kResumePauseNs;
}

// ---- Loss and return ----

std::vector<Error> Adapter::look(const std::function<void(uint32_t)>& wake) {
  std::vector<Error> news;
  const std::string adapter = "RDMA adapter " + name_ + ": ";
  if (device_ == nullptr) reopen();
  for (const Report& report : device_ ? device_->take_reports() : std::vector<Report>()) {
    if (!report.fatal) news.push_back({Code::io, adapter + report.text});
    if (!report.fatal || device_ == nullptr) continue;
    lose(report.text);
    news.push_back({Code::closed, adapter + report.text});
  }
  std::unique_lock lock(mutex_);
  if (!cause_.empty() && device_ != nullptr && all_settled()) {
    cause_.clear();
    news.push_back({Code::ok, adapter + "it is back, and this node uses it again"});
  }
  for (Seat& seat : seats_) {
    if (!seat.obstacle.empty() && monotonic_ns() >= seat.retry_ns) {
      seat.retry_ns = UINT64_MAX;
      seat.due.store(true, std::memory_order_relaxed);
    }
  }
  lock.unlock();
  for (uint32_t poller = 0; poller < seats_.size(); ++poller) {
    if (seats_[poller].due.load(std::memory_order_relaxed)) wake(poller);
  }
  return news;
}

void Adapter::lose(const std::string& cause) {
  const std::lock_guard lock(mutex_);
  lost_ = std::exchange(device_, nullptr);
  cause_ = cause;
  unsettle();
}

// The old device is closed first. That ends the connections which could not be closed one by one,
// and the kernel waits for it before it removes a software adapter.
void Adapter::reopen() {
  std::unique_lock lock(mutex_);
  if (!all_settled() || lost_.use_count() > 1 || monotonic_ns() < reopen_ns_) return;
  lock.unlock();
  lost_.reset();
  auto opened = Device::open(options_);
  reopen_ns_ = monotonic_ns() + kReopenPauseNs;
  lock.lock();
  obstacle_ = opened ? "" : opened.error().message;
  if (!opened) return;
  device_ = std::move(*opened);
  unsettle();
}

// With mutex_ held, like the next two functions.
void Adapter::unsettle() {
  for (Seat& seat : seats_) {
    seat.settled = false;
    seat.obstacle.clear();
    seat.due.store(true, std::memory_order_relaxed);
  }
}

bool Adapter::all_settled() const { return std::ranges::all_of(seats_, &Seat::settled); }

std::string Adapter::fault_with_lock() const {
  if (cause_.empty()) return {};
  std::string obstacle = obstacle_;
  for (const Seat& seat : seats_) {
    if (obstacle.empty()) obstacle = seat.obstacle;
  }
  const std::string lost = "RDMA adapter " + name_ + ": " + cause_;
  if (obstacle.empty()) return lost + ". The node opens it again by itself";
  return lost + ". The node uses it again by itself, once this is mended: " + obstacle;
}

std::string Adapter::fault() const {
  const std::lock_guard lock(mutex_);
  return fault_with_lock();
}

}  // namespace caisson::transport::verbs
