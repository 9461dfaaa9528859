// SPDX-License-Identifier: BSD-3-Clause
#include "tools/doctor/doctor_times.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <functional>
#include <memory>

#include "base/clock.hpp"
#include "base/files.hpp"
#include "base/text.hpp"
#include "core/config/address.hpp"
#include "pmem/disk.hpp"
#include "pmem/region_place.hpp"
#include "tools/shared/command.hpp"
#include "transport/open_socket.hpp"

namespace caisson::tools {

namespace {

constexpr size_t kFlushTrials = 100, kRoundTripTrials = 10;
constexpr uint64_t kMeasureNs = 1'000'000'000;  // no further trial begins after this
constexpr int kAnswerWaitMs = 2'000;

struct Times {
  int error = 0;  // of the trial that has failed
  uint64_t median_ns = 0;
  uint64_t slow_ns = 0;  // nine in ten were as fast

  std::string text() const {
    return formatted("{} at the median, nine in ten within {}",
                     human_ns(static_cast<double>(median_ns)),
                     human_ns(static_cast<double>(slow_ns)));
  }
};

// `trial` returns 0 or an errno.
Times times_of(size_t trials, const std::function<int(size_t)>& trial) {
  std::vector<uint64_t> taken;
  for (const uint64_t end_ns = monotonic_ns() + kMeasureNs;
       taken.empty() || (taken.size() < trials && monotonic_ns() < end_ns);) {
    const uint64_t begun_ns = monotonic_ns();
    if (const int error = trial(taken.size()); error != 0) return {.error = error};
    taken.push_back(monotonic_ns() - begun_ns);
  }
  std::ranges::sort(taken);
  return {0, taken[taken.size() / 2], taken[(taken.size() - 1) * 9 / 10]};
}

// Flushes as a region does: past the page cache, and into blocks that were written before.
Times flush_times(const std::filesystem::path& directory) {
  const Descriptor file(directory, O_TMPFILE | O_RDWR, 0600);
  if (!file) return {.error = errno};
  alignas(pmem::kBlockBytes) std::array<char, pmem::kBlockBytes> block{};
  const auto write = [&](size_t index) {
    errno = ENOSPC;  // of a short write
    return ::pwrite(file.fd(), block.data(), block.size(),
                    static_cast<off_t>(index * block.size())) == std::ssize(block);
  };
  for (size_t i = 0; i < kFlushTrials; ++i) {
    if (!write(i)) return {.error = errno};
  }
  if (::fsync(file.fd()) != 0) return {.error = errno};
  (void)::fcntl(file.fd(), F_SETFL, O_DIRECT);  // a region goes without it, too, if it is refused
  block.fill('x');
  return times_of(kFlushTrials,
                  [&](size_t i) { return write(i) && ::fdatasync(file.fd()) == 0 ? 0 : errno; });
}

// Returns 0 once the host has taken or refused a connection. So no node has to run there yet.
int knock(const addrinfo& address) {
  const transport::OpenSocket socket(
      ::socket(address.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (socket.fd < 0) return errno;
  int error = ::connect(socket.fd, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd awaited{socket.fd, POLLOUT, 0};
    if (::poll(&awaited, 1, kAnswerWaitMs) != 1) return ETIMEDOUT;
    socklen_t bytes = sizeof error;
    if (::getsockopt(socket.fd, SOL_SOCKET, SO_ERROR, &error, &bytes) != 0) return errno;
  }
  return error == ECONNREFUSED ? 0 : error;
}

// Returns the slow round trip; 0: none was measured.
uint64_t examine_way_to(std::vector<Finding>& findings, const PeerOptions& peer) {
  const std::string subject = formatted("round trip to replica {}", peer.id);
  const std::string place = config::address_text(peer.host, peer.port);
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  const int unknown =
      ::getaddrinfo(peer.host.c_str(), std::to_string(peer.port).c_str(), &wanted, &first);
  if (unknown != 0) {
    findings.push_back({subject, Finding::Level::warn, place + ": " + ::gai_strerror(unknown),
                        "correct the host of that [[peer]], or the name server"});
    return 0;
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(first, ::freeaddrinfo);
  Times times{.error = EHOSTUNREACH};
  for (const addrinfo* one = first; one != nullptr && times.error != 0; one = one->ai_next)
    times = times_of(kRoundTripTrials, [&](size_t) { return knock(*one); });
  if (times.error == 0) {
    findings.push_back({subject, Finding::Level::ok, place + ": " + times.text(), ""});
  } else {
    findings.push_back({subject, Finding::Level::warn, place + ": " + std::strerror(times.error),
                        "start that machine, and open this TCP port in the firewalls on the way"});
  }
  return times.slow_ns;
}

// Returns the slow flush; 0: none was measured.
uint64_t examine_disk(std::vector<Finding>& findings, const std::filesystem::path& directory,
                      bool needed) {
  const std::string subject = "flush of 4 KiB in " + directory.string();
  if (const auto local = pmem::expect_local_disk(directory); !local) {
    if (needed) {
      findings.push_back({subject, Finding::Level::warn, local.error().message,
                          "the node will not start: change node.directory"});
    }
    return 0;
  }
  if (const std::string warning = pmem::overlay_warning(directory); needed && !warning.empty())
    findings.push_back(
        {"place of the regions", Finding::Level::warn, warning, "change node.directory"});
  const Times times = flush_times(directory);
  if (times.error == 0) {
    findings.push_back({subject, Finding::Level::ok, times.text(), ""});
  } else {
    findings.push_back({subject, needed ? Finding::Level::warn : Finding::Level::note,
                        formatted("not measured: {}", std::strerror(times.error)),
                        "run this as the user of the node, on a disk with free space"});
  }
  return times.slow_ns;
}

// The next of 1, 2, 5, 10, 20, … microseconds.
uint64_t round_number_us(uint64_t ns) {
  for (uint64_t power = 1;; power *= 10) {
    for (const uint64_t us : {power, 2 * power, 5 * power}) {
      if (us * 1000 >= ns) return us;
    }
  }
}

}  // namespace

// The answer to a seal takes a round trip and two flushes. The limit leaves as much again for load.
// Only a silence of ten such times makes a peer suspect.
Finding limits_finding(const EngineOptions& node, uint64_t round_trip_ns, uint64_t flush_ns) {
  const uint64_t needed_us = round_number_us(2 * (round_trip_ns + 2 * flush_ns));
  const std::string present = formatted("round_trip_us = {}, suspect_after_us = {}",
                                        node.round_trip_us, node.suspect_after_us);
  if (node.round_trip_us >= needed_us && node.suspect_after_us >= 10 * needed_us)
    return {"time limits", Finding::Level::ok, present + " suit these times", ""};
  return {"time limits", Finding::Level::warn, present + " are short for these times",
          formatted("elections may fail. Write this into [failure_detection] of every node: "
                    "round_trip_us = {}, suspect_after_us = {}",
                    std::max(node.round_trip_us, needed_us),
                    std::max(node.suspect_after_us, 10 * needed_us))};
}

void examine_times(std::vector<Finding>& findings, const std::filesystem::path& directory,
                   const EngineOptions* node) {
  const bool on_disk = node != nullptr && node->persistence == PersistenceMode::disk;
  const uint64_t flush_ns =
      node == nullptr || on_disk ? examine_disk(findings, directory, on_disk) : 0;
  if (node == nullptr) return;
  uint64_t round_trip_ns = 0;
  for (const PeerOptions& peer : node->peers) {
    if (peer.id != node->replica)
      round_trip_ns = std::max(round_trip_ns, examine_way_to(findings, peer));
  }
  if (round_trip_ns + flush_ns != 0)
    findings.push_back(limits_finding(*node, round_trip_ns, flush_ns));
}

}  // namespace caisson::tools
