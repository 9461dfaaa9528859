// SPDX-License-Identifier: BSD-3-Clause
// The certificates of a test's cluster. Each is made when it is first asked for, so a test that
// forks asks before.
#pragma once

#include <filesystem>
#include <string>

#include "caisson/options.hpp"
#include "core/links/certs.hpp"
#include "tests/support/must.hpp"

namespace caisson::test {

inline links::KeyPairFiles key_files(const std::filesystem::path& keys, const std::string& name) {
  return {keys / (name + ".crt"), keys / (name + ".key")};
}

// The files `name`.crt and `name`.key in the directory `keys`, signed by the authority there.
inline TlsOptions certified(const std::filesystem::path& keys, const std::string& name,
                            const links::Identity& identity, const links::Validity& validity = {}) {
  const links::KeyPairFiles authority = key_files(keys, "authority"), own = key_files(keys, name);
  if (!std::filesystem::exists(authority.key)) {
    std::filesystem::create_directories(keys);
    must(links::make_authority(identity.cluster, authority));
  }
  if (!std::filesystem::exists(own.key))
    must(links::issue_certificate(authority, identity, own, validity));
  return {true, authority.certificate, own.certificate, own.key};
}

}  // namespace caisson::test
