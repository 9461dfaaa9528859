// SPDX-License-Identifier: BSD-3-Clause
#include "core/engine/fabrics/neighbours.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/text.hpp"
#include "core/engine/files/engine_directory.hpp"

namespace caisson::engine {

namespace {

constexpr std::chrono::seconds kLookPeriod{1};
// So many looks in a row have to find the problem. When one process follows another, a link may be
// up for a moment while the files say that no process runs.
constexpr int kLooksUntilSure = 3;

}  // namespace

Neighbours::Neighbours(const EngineOptions& options, Told told) : told_(std::move(told)) {
  for (const PeerOptions& peer : options.peers) {
    if (peer.id != options.replica) peers_.push_back({peer});
  }
}

// True if the peer answers over its link, but no process runs it in the configured directory. A
// process runs there as long as the heartbeat in that directory goes on. It may also be paused, as
// long as its end has not been noted there.
bool Neighbours::answers_from_elsewhere(Peer& peer) const {
  const transport::Beat beat = told_.beat(peer.options.id);
  const bool ended = !beat.known || (beat.dead && beat.counter == peer.counter);
  peer.counter = beat.counter;
  const bool elsewhere = ended && told_.link_up(peer.options.id);
  peer.looks_elsewhere = elsewhere ? peer.looks_elsewhere + 1 : 0;
  return peer.looks_elsewhere >= kLooksUntilSure;
}

Error Neighbours::trouble_with(Peer& peer) const {
  const std::string id = std::to_string(peer.options.id.value);
  const std::string& directory = peer.options.directory;
  std::vector<std::string> files{heartbeat_path(directory), post_path(directory)};
  for (const std::string& log : told_.log_names()) files.push_back(region_path(directory, log));
  for (const std::string& file : files) {
    if (::faccessat(AT_FDCWD, file.c_str(), R_OK | W_OK, AT_EACCESS) == 0) continue;
    const int error = errno;
    if (error != EACCES && error != EPERM && error != EROFS)
      continue;  // the file may be made later
    return {
        Code::denied,
        formatted(
            "replica {} cannot be reached: {}: {}: give this user the right to read and write "
            "there, by a group that the users of all replicas are in, directories with mode 2770, "
            "and umask 007",
            id, file, std::strerror(error))};
  }
  if (!answers_from_elsewhere(peer)) return {Code::ok, ""};
  return {Code::wrong_cluster,
          "replica " + id + " answers from another directory than " + peer.options.directory +
              ", where no process runs it: stop the one that answers (it may be a copy), and "
              "start the replica in that directory, or correct the directory of peer " +
              id + " in the configuration"};
}

void Neighbours::look(Clock::time_point now) {
  if (now < next_look_) return;
  next_look_ = now + kLookPeriod;
  for (Peer& peer : peers_) {
    const Error trouble = trouble_with(peer);
    {
      const std::lock_guard lock(mutex_);
      std::string& said = problems_[peer.options.id];
      if (std::exchange(said, trouble.message) == trouble.message || trouble.message.empty()) {
        continue;
      }
    }
    told_.tell(trouble);
  }
}

std::vector<std::string> Neighbours::problems() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> problems;
  for (const auto& [peer, problem] : problems_) {
    if (!problem.empty()) problems.push_back(problem);
  }
  return problems;
}

}  // namespace caisson::engine
