// SPDX-License-Identifier: BSD-3-Clause
// Dates for people and for programs.
#pragma once

#include <openssl/asn1.h>

#include <chrono>
#include <ctime>
#include <string>

namespace caisson::links {

// A date of a certificate; the epoch if it is none.
inline std::chrono::system_clock::time_point time_of(const ASN1_TIME* time) {
  std::tm utc{};
  if (time == nullptr || ASN1_TIME_to_tm(time, &utc) != 1) return {};
  return std::chrono::system_clock::from_time_t(::timegm(&utc));
}

// 2027-12-18T09:30:00Z (ISO 8601).
inline std::string utc_text(std::chrono::system_clock::time_point when) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(when);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  char text[32];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

}  // namespace caisson::links
