// SPDX-License-Identifier: BSD-3-Clause
#include "bench/verbs/mock/timed_link.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "bench/verbs/mock/disorder.hpp"

namespace caisson::mock {

namespace {

constexpr uint32_t kGapBytes = 20;         // preamble and gap of Ethernet
constexpr uint32_t kPushedBytesMax = 220;  // inline, in a request of the 256 bytes that mlx5 pushes

bool is_read(const ibv_send_wr& request) { return request.opcode == IBV_WR_RDMA_READ; }
bool is_inline(const ibv_send_wr& request) { return (request.send_flags & IBV_SEND_INLINE) != 0; }

}  // namespace

double TimedLink::Line::ready_ns() const {
  const Work& next = waiting.front();
  const bool fenced = (next.request.send_flags & IBV_SEND_FENCE) != 0;
  return std::max({next.ready_ns, resumes_ns, fenced ? answered_ns : 0,
                   is_read(next.request) ? reads_end_ns[reads % kReadsAtOnce] : 0});
}

void TimedLink::post(Pair& pair, const ibv_send_wr& request, bool alone, double now_ns) {
  const ibv_sge& piece = *request.sg_list;
  Work work{
      &pair, request, piece, {}, is_read(request) ? 0 : piece.length, now_ns + profile.push_ns, 0};
  if (is_inline(request))
    std::memcpy(work.inlined.data(), reinterpret_cast<void*>(piece.addr), piece.length);
  if (!alone || (is_inline(request) && piece.length > kPushedBytesMax))
    work.ready_ns += profile.fetch_ns;
  if (!is_inline(request) && !is_read(request)) work.ready_ns += profile.fetch_ns;
  Line& line = lines_[&pair];
  line.resumes_ns = std::min(line.resumes_ns, work.ready_ns + 2 * profile.wire_ns);
  if (line.waiting.empty()) ports_[pair.context->device].turns.push_back(&line);
  line.waiting.push_back(work);
}

// False: no packet leaves by `now_ns`.
bool TimedLink::send_packet(Port& port, double now_ns) {
  const auto start_ns = [&](const Line* line) { return std::max(port.free_ns, line->ready_ns()); };
  const auto next = std::ranges::min_element(port.turns, {}, start_ns);
  if (next == port.turns.end() || start_ns(*next) > now_ns) return false;
  Line& line = **next;
  port.turns.erase(next);
  Work& work = line.waiting.front();
  const uint32_t bytes = std::min(work.unsent_bytes, kMtuBytes);
  const bool last = bytes == work.unsent_bytes;
  const double sending_ns =
      (bytes + kFrameBytes + kGapBytes + (last ? kPlaceBytes : 0)) * 8 / profile.gbit;
  port.free_ns = start_ns(&line) + sending_ns;
  if (profile.loses_one_in != 0 && chance_() % profile.loses_one_in == 0) {
    // The target drops all later packets, and the first one makes it ask for a repetition.
    ++port.use.lost;
    const bool shown = !last || line.waiting.size() > 1;
    if (shown) port.free_ns += 2 * profile.wire_ns;
    line.resumes_ns = port.free_ns + (shown ? 0 : profile.repeat_ns);
  } else {
    port.use.busy_ns += sending_ns;
    work.unsent_bytes -= bytes;
    if (last) let_arrive(line, port.free_ns);
  }
  if (!line.waiting.empty()) port.turns.push_back(&line);
  return true;
}

// Answers do not wait for the target's port.
void TimedLink::let_arrive(Line& line, double sent_ns) {
  Work& work = line.waiting.front();
  work.answered_ns = sent_ns + 2 * profile.wire_ns;
  if (is_read(work.request)) {
    work.answered_ns += profile.fetch_ns + work.piece.length * 8.0 / profile.gbit;
    line.reads_end_ns[line.reads++ % kReadsAtOnce] = work.answered_ns;
  }
  line.answered_ns = std::max(line.answered_ns, work.answered_ns);
  arrivals_.emplace(sent_ns + profile.wire_ns, work);
  line.waiting.pop_front();
}

void TimedLink::advance(double now_ns) {
  for (auto& [device, port] : ports_) {
    while (send_packet(port, now_ns)) {
    }
  }
  for (; !arrivals_.empty() && arrivals_.begin()->first <= now_ns;
       arrivals_.erase(arrivals_.begin())) {
    auto& [arrived_ns, work] = *arrivals_.begin();
    if (is_inline(work.request)) work.piece.addr = reinterpret_cast<uint64_t>(work.inlined.data());
    work.request.sg_list = &work.piece;
    const Due due{arrived_ns + profile.report_ns, work.answered_ns + profile.report_ns};
    if (reorders()) {
      // A write may take a longer path than the requests after it.
      send_on_any_path(*work.pair, work.request, due,
                       arrived_ns + (is_read(work.request) ? 0 : profile.wire_ns));
    } else {
      execute(*work.pair, work.request, due);
    }
  }
}

void TimedLink::forget(const Pair& pair) {
  std::erase(ports_[pair.context->device].turns, &lines_[&pair]);
  lines_.erase(&pair);
  std::erase_if(arrivals_, [&](const auto& one) { return one.second.pair == &pair; });
}

void await_command(const ibv_context& context) {
  if (timed_link == nullptr) return;
  timed_link->clocks.enter();
  ++timed_link->use_of(context.device).commands;
  timed_link->clocks.leave(timed_link->profile.command_ns);
}

void begin_timing(const LinkProfile& profile, Clocks& clocks) {
  timed_link = new TimedLink(profile, clocks);
}

void end_timing() {
  const std::lock_guard lock(adapter().mutex);
  timed_link->advance(std::numeric_limits<double>::max());
  delete std::exchange(timed_link, nullptr);
}

PortUse use_of(const std::string& device) {
  const std::lock_guard lock(adapter().mutex);
  return timed_link->use_of(&adapter().devices.at(device));
}

}  // namespace caisson::mock
