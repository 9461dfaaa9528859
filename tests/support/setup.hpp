// SPDX-License-Identifier: BSD-3-Clause
// The setup of the clusters in the suites of the engine, clients, recipes and RocksDB.
// CAISSON_TEST_SETUP names its parts, with commas. `init` names all of them, which is how
// `caisson cluster init` sets a cluster up.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <sstream>
#include <string>

#include "tests/support/keys.hpp"

namespace caisson::test {

inline TlsOptions without_tls() {
  TlsOptions none;
  none.enabled = false;
  return none;
}

struct Setup {
  bool tcp = false;
  bool tls = false;
  bool disks = false;  // over TCP, unless CAISSON_TEST_VERBS names an adapter
  bool archives = false;
  bool demotions = false;  // of absent voters
};

inline constexpr Setup kSetupOfInit{true, true, true, true, true};

// A mistyped part ends the program, because the suites would otherwise pass without it.
inline Setup wanted_setup() {
  const char* const text = std::getenv("CAISSON_TEST_SETUP");
  std::istringstream parts(text != nullptr ? text : "");
  Setup setup;
  for (std::string part; std::getline(parts, part, ',');) {
    if (part == "init") return kSetupOfInit;
    bool* const flag = part == "tcp"         ? &setup.tcp
                       : part == "tls"       ? &setup.tls
                       : part == "disks"     ? &setup.disks
                       : part == "archives"  ? &setup.archives
                       : part == "demotions" ? &setup.demotions
                                             : nullptr;
    if (flag == nullptr) {
      std::fprintf(stderr,
                   "CAISSON_TEST_SETUP: '%s' is no part of a setup. Write init, or some of "
                   "tcp,tls,disks,archives,demotions\n",
                   part.c_str());
      std::exit(2);
    }
    *flag = true;
  }
  if (setup.disks && std::getenv("CAISSON_TEST_VERBS") == nullptr) setup.tcp = true;
  return setup;
}

// Gives a node the certificate, the archives and the demotions of `setup`. Its keys are in `keys`.
inline void add_features(const Setup& setup, const std::filesystem::path& keys,
                         EngineOptions& node) {
  node.tls = without_tls();
  if (setup.tls) {
    node.tls = certified(keys, std::to_string(node.replica.value),
                         links::Identity::of_node(node.cluster, node.replica));
  }
  for (LogOptions& log : node.logs) {
    if (setup.archives) log.archive = node.directory + "/archive/" + log.name;
    if (setup.demotions) log.absent = AbsentPolicy::demote;
  }
}

}  // namespace caisson::test
