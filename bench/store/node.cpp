// SPDX-License-Identifier: BSD-3-Clause
#include "bench/store/node.hpp"

#include <sys/prctl.h>

#include <csignal>
#include <cstring>
#include <fstream>
#include <iostream>
#include <thread>

#include "base/deadline.hpp"

namespace caisson::bench {

namespace {

void report_transfers(recipes::Store& store) {
  uint64_t transfers = 0;
  uint64_t begun_ns = 0;
  uint64_t ended_ns = 0;
  monitoring::StateTransferStatus last;
  while (ended_ns == 0 || store.status().applied <= store.status().snapshot) {
    std::this_thread::sleep_for(std::chrono::milliseconds(begun_ns == 0 ? 2 : 20));
    const auto status = store.log().status();
    if (!status) return;
    const monitoring::StateTransferStatus& now = status->state_transfer;
    if (now.phase == "copying") {
      if (now.attempts != last.attempts || now.bytes_done < last.bytes_done) ++transfers;
      if (begun_ns == 0) begun_ns = monotonic_ns();
      last = now;
    }
    if (ended_ns == 0 && store.status().snapshot_bytes != 0) ended_ns = monotonic_ns();
  }
  std::cout << transfers << ' ' << ended_ns - begun_ns << std::endl;
}

}  // namespace

Result<std::string> SizedMachine::apply(std::string_view command, Token /*token*/) {
  if (command.size() == sizeof state_bytes_)
    std::memcpy(&state_bytes_, command.data(), command.size());
  return {};
}

SizedMachine::Rest SizedMachine::save(const std::filesystem::path& directory) {
  return [path = directory / "state", bytes = state_bytes_] {
    std::ofstream file(path);
    file.exceptions(std::ios::failbit | std::ios::badbit);
    const std::string piece(std::min<uint64_t>(bytes, 1 << 20), 's');
    for (uint64_t done = 0; done < bytes; done += piece.size())
      file << std::string_view(piece).substr(0, bytes - done);
    file.close();
  };
}

void SizedMachine::load(const std::filesystem::path& directory) {
  state_bytes_ = is_empty(directory) ? 0 : file_size(directory / "state");
}

Result<std::unique_ptr<recipes::Store>> open_sized_store(const std::string& configuration,
                                                         bool unlimited, SizedMachine& machine) {
  return read_configuration(configuration).and_then([&](EngineOptions node) {
    if (unlimited) node.state_bytes_per_s = uint64_t{1} << 40;
    node.log_file = std::filesystem::path(configuration).replace_filename("log");
    return recipes::Store::open(std::move(node), machine);
  });
}

int run_store_node(const std::string& configuration, bool unlimited) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  SizedMachine machine;
  const auto store = open_sized_store(configuration, unlimited, machine);
  const auto bare = store ? (*store)->engine().open_log(kBareLog) : tl::unexpected(store.error());
  std::cout << (bare ? "" : bare.error().message) << std::endl;
  if (!bare) return 1;
  const bool is_spare = (*bare)->members().voters.empty();
  if (is_spare) report_transfers(**store);
  for (;;) {
    for (Log* const log : {*bare, &(*store)->log()}) {
      if (log->leadership().is_self) (void)log->hand_over(ReplicaId{1}, 1'000'000'000);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
}

}  // namespace caisson::bench
