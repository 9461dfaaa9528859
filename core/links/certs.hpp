// SPDX-License-Identifier: BSD-3-Clause
// Certificates of a cluster: an authority that is made once, and certificates for nodes and
// clients. The identity (identity.hpp) is in the subject alternative name. ECDSA P-256, PEM files.
//
// Keys are written with mode 0600, certificates with 0644. No key is ever overwritten, and a
// certificate only by its renewal.
#pragma once

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "caisson/types.hpp"
#include "core/links/identity.hpp"

namespace caisson::links {

struct KeyPairFiles {
  std::filesystem::path certificate;
  std::filesystem::path key;
};

// From now + starts_in to now + ends_in. A certificate starts a little in the past, so that clocks
// that differ by minutes agree that it is valid.
struct Validity {
  std::chrono::seconds starts_in{-3600};
  std::chrono::seconds ends_in{std::chrono::hours(24 * 365)};
};
inline constexpr Validity kAuthorityValidity{std::chrono::seconds(-3600),
                                             std::chrono::hours(24 * 3650)};

// Makes the cluster's authority. exists: one of the files is there · denied, no_space, io, invalid.
Result<void> make_authority(const config::ClusterUuid& cluster, const KeyPairFiles& files,
                            const Validity& validity = kAuthorityValidity);

// Issues a certificate for `identity`, with a new key. Codes as make_authority(), and not_found: an
// authority file is missing · wrong_cluster: the authority is another cluster's · invalid:
// `authority` is not the certificate and the key of one authority.
Result<void> issue_certificate(const KeyPairFiles& authority, const Identity& identity,
                               const KeyPairFiles& files, const Validity& validity = {},
                               config::Scope scope = config::Scope::unlimited);

// These two renew a certificate. Its key and its scope stay. Only the certificate file changes, in
// one step. A process that reads both files meanwhile therefore gets a pair that fits. Certificates
// that an authority signed before its renewal stay valid. Codes: as issue_certificate().
Result<void> renew_authority(const config::ClusterUuid& cluster, const KeyPairFiles& files,
                             const Validity& validity = kAuthorityValidity);
Result<void> renew_certificate(const KeyPairFiles& authority,
                               const std::filesystem::path& certificate,
                               const Validity& validity = {});

// The validity of a certificate in use, and the end of the authority that signed it.
struct CertificateEnds {
  std::chrono::system_clock::time_point own_starts;
  std::chrono::system_clock::time_point own;
  std::chrono::system_clock::time_point authority;

  std::chrono::system_clock::time_point first() const { return std::min(own, authority); }
};

struct CertificateInfo {
  std::string subject;
  std::string issuer;
  std::string serial;             // hexadecimal
  std::vector<std::string> uris;  // as written; one for certificates made here
  std::chrono::system_clock::time_point not_before;
  std::chrono::system_clock::time_point not_after;
  bool authority = false;
  std::string key;  // its fingerprint (core/config/bans.hpp)
  config::Scope scope = config::Scope::unlimited;
};

std::string_view name_of(config::Scope scope);

// The first certificate of a PEM file.
Result<CertificateInfo> inspect_certificate(const std::filesystem::path& certificate);

}  // namespace caisson::links
