// SPDX-License-Identifier: BSD-3-Clause
#include "base/crew.hpp"

#include <sched.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <span>
#include <system_error>
#include <utility>

#include "base/clock.hpp"
#include "base/own_thread.hpp"

namespace caisson {

namespace {

constexpr size_t kPollers = 0, kQuickTasks = 1, kFirstBlockingKind = 2;
// So many tasks of each kind that may block run at a time. More flushes gain nothing on one disk.
constexpr std::array<size_t, 6> kRunningMax{0, 0, 16, 1, 4, 4};
// A longer run does not count, so that a hung disk does not stop the tasks of the others.
constexpr uint64_t kRunHangsAfterNs = 1'000'000'000;
constexpr size_t kThreadsMin = 2;
constexpr uint64_t kSpareAfterNs = 1'000'000'000;
constexpr uint64_t kBusyLookNs = 100'000;  // at the descriptors, while no thread waits for them
constexpr uint64_t kThreadRetryNs = 10'000'000;
constexpr uint64_t kOwnDescriptor = UINT64_MAX;

// The crew for which this thread is about to be free.
constinit thread_local const Crew* t_soon_free = nullptr;

timespec timespec_of(uint64_t ns) {
  return {static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)};
}

// Only changes are reported, so neither the bell nor the timer has to be read.
bool watch_edges(int epoll, int fd, uint32_t events, uint64_t name) {
  epoll_event event{events | EPOLLET, {.u64 = name}};
  return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0 || errno == EEXIST;
}

size_t allowed_cores() {
  cpu_set_t set;
  return sched_getaffinity(0, sizeof set, &set) == 0 ? static_cast<size_t>(CPU_COUNT(&set)) : 1;
}

}  // namespace

// ---- Tasks ----

Crew::Task::Task(Crew& crew, Kind kind, Run run) : crew_(crew), kind_(kind), run_(std::move(run)) {
  const std::lock_guard lock(crew.mutex_);
  timer_node_ = crew.timers_.extract(crew.timers_.emplace(0, this));
  number_ = static_cast<uint32_t>(std::ranges::find(crew.tasks_, nullptr) - crew.tasks_.begin());
  crew.tasks_.resize(std::max<size_t>(crew.tasks_.size(), number_ + size_t{1}));
  crew.tasks_[number_] = this;
}

void Crew::Task::ring() {
  if (stopped_.load()) return;
  Lock lock(crew_.mutex_);
  const bool was_idle = state_ == State::idle;
  crew_.enqueue(*this);
  if (!was_idle || t_soon_free == &crew_ || !crew_.wants_bell()) return;
  const int bell = crew_.bell_.fd();
  lock.unlock();
  (void)eventfd_write(bell, 1);
}

bool Crew::Task::watch(int socket) const {
  return watch_edges(crew_.epoll_.fd(), socket, EPOLLIN | EPOLLOUT | EPOLLRDHUP,
                     uint64_t{number_} << 32 | static_cast<uint32_t>(socket));
}

void Crew::Task::stop() {
  if (stopped_.exchange(true)) return;
  Lock lock(crew_.mutex_);
  crew_.tasks_[number_] = nullptr;
  crew_.run_ended_.wait(lock, [this] { return state_ < State::running; });
  crew_.cancel_timer(*this);
  if (state_ == State::queued) crew_.queues_[static_cast<size_t>(kind_)].remove(this);
}

void Crew::cancel_timer(Task& task) {
  if (task.timer_node_.empty()) task.timer_node_ = timers_.extract(task.timer_);
}

void Crew::enqueue(Task& task) {
  cancel_timer(task);
  if (task.state_ == Task::State::running) task.state_ = Task::State::rung_while_running;
  if (task.state_ != Task::State::idle || task.stopped_.load()) return;
  task.state_ = Task::State::queued;
  auto& queue = queues_[static_cast<size_t>(task.kind_)];
  queue.splice(queue.end(), task.queue_node_);
}

// When the next task of a kind that may block can begin, unless a run ends before.
uint64_t Crew::room_at_ns(size_t kind) const {
  if (queues_[kind].empty()) return kUntilRung;
  if (running_[kind].size() < kRunningMax[kind]) return 0;
  const Task* const oldest_counted =
      *std::prev(running_[kind].end(), static_cast<ptrdiff_t>(kRunningMax[kind]));
  return oldest_counted->began_ns_ + kRunHangsAfterNs;
}

// Of those that may block; kKinds: none.
size_t Crew::startable_kind() const {
  size_t kind = kFirstBlockingKind;
  while (kind < kKinds && room_at_ns(kind) > now_ns_) ++kind;
  return kind;
}

// A poller waits for one quick task at most.
Crew::Task* Crew::take() {
  const bool gives_way = poller_ran_last_ && !queues_[kQuickTasks].empty();
  size_t kind = gives_way || queues_[kPollers].empty() ? kQuickTasks : kPollers;
  if (queues_[kind].empty()) {
    kind = startable_kind();
    if (kind == kKinds || (free_ == 1 && !add_thread())) return nullptr;
  }
  poller_ran_last_ = kind == kPollers;
  running_[kind].splice(running_[kind].end(), queues_[kind], queues_[kind].begin());
  return running_[kind].back();
}

void Crew::run(Task& task, Lock& lock) {
  auto& running = running_[static_cast<size_t>(task.kind_)];
  const auto node = std::prev(running.end());
  const bool blocks = task.kind_ >= Kind::flush;
  task.state_ = Task::State::running;
  task.began_ns_ = now_ns_;
  const SocketEvents events = std::exchange(task.events_, {});
  fewest_sleepers_ = std::min(fewest_sleepers_, sleepers_);
  free_ -= blocks ? 1 : 0;
  // One more quick task is done sooner than another thread is awake.
  const bool more = startable_kind() != kKinds || queues_[kQuickTasks].size() > 1 ||
                    (task.kind_ == Kind::poller && !queues_[kPollers].empty());
  const bool rings = more && recruit();
  if (blocks && !rings && sleepers_ != 0) arm_timer();
  lock.unlock();
  if (rings) (void)eventfd_write(bell_.fd(), 1);
  t_soon_free = task.kind_ <= Kind::flush ? this : nullptr;
  const uint64_t pause_ns = task.run_(events);
  t_soon_free = nullptr;
  lock.lock();
  now_ns_ = monotonic_ns();
  free_ += blocks ? 1 : 0;
  task.queue_node_.splice(task.queue_node_.end(), running, node);
  const bool rung = std::exchange(task.state_, Task::State::idle) != Task::State::running;
  if (task.stopped_.load()) return run_ended_.notify_all();
  if (rung || pause_ns == 0) return enqueue(task);
  if (pause_ns >= kUntilRung - now_ns_) return;
  task.timer_node_.key() = now_ns_ + pause_ns;
  task.timer_ = timers_.insert(std::move(task.timer_node_));
}

// ---- Waiting ----

uint64_t Crew::due_ns() const {
  uint64_t due_ns = timers_.empty() ? kUntilRung : timers_.begin()->first;
  for (size_t kind = kFirstBlockingKind; kind < kKinds; ++kind)
    due_ns = std::min(due_ns, std::max(room_at_ns(kind), now_ns_ + kThreadRetryNs));
  return due_ns;
}

// Makes sure that a sleeper wakes in time. A wake-up that comes too early is left alone, which
// saves a system call each time that a deadline moves on.
void Crew::arm_timer() {
  const uint64_t due_ns = this->due_ns();
  if (due_ns >= std::min(armed_ns_, kept_ns_)) return;
  armed_ns_ = due_ns;
  const itimerspec at{{}, timespec_of(due_ns)};
  (void)timerfd_settime(timer_.fd(), TFD_TIMER_ABSTIME, &at, nullptr);
}

void Crew::await_news(bool waits, Lock& lock) {
  if (waits && !times_waits_) arm_timer();
  const uint64_t due_ns = this->due_ns();
  const bool keeps_time = waits && due_ns < std::min(armed_ns_, kept_ns_);
  if (keeps_time) kept_ns_ = due_ns;
  const timespec limit = timespec_of(due_ns - std::min(due_ns, now_ns_));
  sleepers_ += waits ? 1 : 0;
  lock.unlock();
  constexpr int kEventsMax = 64;
  std::array<epoll_event, kEventsMax> events;
  const long count =
      keeps_time
          ? syscall(SYS_epoll_pwait2, epoll_.fd(), events.data(), kEventsMax, &limit, nullptr, 0)
          : epoll_wait(epoll_.fd(), events.data(), kEventsMax, waits ? -1 : 0);
  const bool refused = count < 0 && errno != EINTR;
  lock.lock();
  sleepers_ -= waits ? 1 : 0;
  recruited_ = false;
  times_waits_ = times_waits_ && !refused;
  if (keeps_time && kept_ns_ == due_ns) kept_ns_ = kUntilRung;
  looked_ns_ = now_ns_ = monotonic_ns();
  for (const epoll_event& event :
       std::span(events).first(static_cast<size_t>(std::max(count, 0L)))) {
    const uint64_t name = event.data.u64;
    Task* const task = name != kOwnDescriptor ? tasks_[name >> 32] : nullptr;
    if (task == nullptr) continue;
    const uint64_t bit = SocketEvents::bit_of(static_cast<int>(name & INT32_MAX));
    if ((event.events & ~uint32_t{EPOLLOUT}) != 0) task->events_.input |= bit;
    if ((event.events & ~uint32_t{EPOLLOUT | EPOLLIN}) != 0) task->events_.ended |= bit;
    enqueue(*task);
  }
}

// ---- Threads ----

void Crew::work() {
  prepare_();
  Lock lock(mutex_);
  recruited_ = false;
  now_ns_ = monotonic_ns();
  while (!stopping_) {
    if (now_ns_ >= armed_ns_) armed_ns_ = kUntilRung;
    while (!timers_.empty() && timers_.begin()->first <= now_ns_) enqueue(*timers_.begin()->second);
    const bool busy = !queues_[kPollers].empty() || !queues_[kQuickTasks].empty();
    if (busy && sleepers_ == 0 && now_ns_ - looked_ns_ >= kBusyLookNs) {
      await_news(false, lock);
    } else if (Task* const task = take()) {
      run(*task, lock);
    } else if (is_spare()) {
      return leave(lock);
    } else {
      await_news(true, lock);
    }
  }
  (void)eventfd_write(bell_.fd(), 1);  // for the next sleeper
}

bool Crew::add_thread() try {
  std::list<std::thread> added(1);
  added.front() = own_thread("caisson-crew", [this] { work(); });
  threads_.splice(threads_.end(), added);
  ++free_;
  recruited_ = true;
  return true;
} catch (const std::exception&) {
  return false;
}

// One thread is called at a time. It calls the next one if work is left.
bool Crew::wants_bell() { return sleepers_ != 0 && !std::exchange(recruited_, true); }

// True: the caller has to ring the bell. Only for a thread of the crew, because a new thread
// inherits the cores and the priority of its maker.
bool Crew::recruit() {
  if (sleepers_ == 0 && !recruited_ && free_ < free_max_) (void)add_thread();
  return wants_bell();
}

void Crew::hand_out() {
  if (t_soon_free != this) return;
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  arm_timer();
  if (std::ranges::all_of(queues_, &std::list<Task*>::empty) && sleepers_ != 0) return;
  // All free threads may be pollers that wait.
  if (free_ <= running_[kPollers].size()) (void)add_thread();
  if (wants_bell()) (void)eventfd_write(bell_.fd(), 1);
}

bool Crew::is_spare() {
  if (now_ns_ - counted_ns_ >= kSpareAfterNs) {
    counted_ns_ = now_ns_;
    leaving_ = std::max<size_t>(std::exchange(fewest_sleepers_, sleepers_), 1) - 1;
  }
  if (sleepers_ < kThreadsMin) leaving_ = 0;
  return leaving_ != 0;
}

void Crew::leave(Lock& lock) {
  --leaving_;
  --free_;
  const auto own = std::ranges::find(threads_, std::this_thread::get_id(), &std::thread::get_id);
  std::thread earlier = std::exchange(left_, std::move(*own));
  threads_.erase(own);
  lock.unlock();
  (void)eventfd_write(bell_.fd(), 1);  // another thread keeps the time, or leaves, too
  if (earlier.joinable()) earlier.join();
}

Crew::Crew(std::function<void()> prepare)
    : prepare_(std::move(prepare)), free_max_(std::max(allowed_cores(), kThreadsMin)) {}

Crew::~Crew() { stop(); }

Result<void> Crew::start() {
  const std::lock_guard lock(mutex_);
  if (stopping_ || threads_.size() >= kThreadsMin) return {};
  if (!epoll_) epoll_ = Descriptor(epoll_create1(EPOLL_CLOEXEC));
  if (!bell_) bell_ = Descriptor(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!timer_) timer_ = Descriptor(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC));
  if (!watch_edges(epoll_.fd(), bell_.fd(), EPOLLIN, kOwnDescriptor) ||
      !watch_edges(epoll_.fd(), timer_.fd(), EPOLLIN, kOwnDescriptor))
    return fail(Code::io, "a thread gets no descriptor: raise the limit on open files (ulimit -n)");
  while (threads_.size() < kThreadsMin) {
    if (!add_thread())
      return fail(Code::io, "cannot start a thread: raise the limit on threads (ulimit -u)");
  }
  return {};
}

void Crew::stop() {
  Lock lock(mutex_);
  if (std::exchange(stopping_, true)) return;
  lock.unlock();
  if (bell_) (void)eventfd_write(bell_.fd(), 1);
  for (std::thread& thread : threads_) thread.join();
  if (left_.joinable()) left_.join();
}

}  // namespace caisson
