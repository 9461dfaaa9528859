// SPDX-License-Identifier: BSD-3-Clause
// A certificate states its scope as an organisational unit of its subject, such as "caisson read".
#pragma once

#include <openssl/x509.h>

#include <string>
#include <string_view>

#include "core/links/certs.hpp"

namespace caisson::links {

inline constexpr std::string_view kScopeMarkStart = "caisson ";

inline std::string scope_mark(config::Scope scope) {
  return std::string(kScopeMarkStart).append(name_of(scope));
}

// A scope of a later release counts as the narrowest one.
inline config::Scope scope_in(const X509* certificate) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int index = X509_NAME_get_index_by_NID(subject, NID_organizationalUnitName, -1);
  if (index < 0) return config::Scope::unlimited;
  const ASN1_STRING* const text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index));
  const std::string_view unit(reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                              static_cast<size_t>(ASN1_STRING_length(text)));
  for (const config::Scope scope : {config::Scope::use, config::Scope::authority}) {
    if (unit == scope_mark(scope)) return scope;
  }
  return unit.starts_with(kScopeMarkStart) ? config::Scope::read : config::Scope::unlimited;
}

}  // namespace caisson::links
