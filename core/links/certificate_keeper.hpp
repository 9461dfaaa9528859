// SPDX-License-Identifier: BSD-3-Clause
// Looks after the certificate of a running node (R46). It takes new files once they are there, and
// warns before the certificate in force ends.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>

#include "caisson/options.hpp"
#include "core/links/links.hpp"

namespace caisson::links {

// Warnings begin this long before a certificate ends. They come once a day.
inline constexpr std::chrono::hours kCertificateWarningAhead{24 * 30};

// "ends in 29 days, on 2027-12-18T09:30:00Z", or "has ended, …"; empty: there is time left.
std::string ending_text(std::chrono::system_clock::time_point end,
                        std::chrono::system_clock::time_point now);

// For one thread, except for status().
class CertificateKeeper {
 public:
  using Say = std::function<void(bool warning, const std::string& text)>;
  CertificateKeeper(const TlsOptions& files, Say say);

  // Has `links` read the files if they have changed. If the new files cannot be used, the old ones
  // stay in force, and the new ones are tried again at each look. They are reported only once they
  // are the same at two looks, because certificate and key are replaced one after the other.
  void look(Links& links, std::chrono::system_clock::time_point now);

  std::optional<monitoring::CertificateStatus> status(const Links& links) const;

 private:
  // Attributes that change when a file changes. For a file that cannot be examined: the error.
  using Marks = std::array<int64_t, 6>;
  using Seen = std::array<Marks, 3>;
  Seen see() const;
  void take_new(Links& links);
  void note_unusable(std::string why);
  void warn_of_end(const CertificateEnds& ends, std::chrono::system_clock::time_point now);

  const TlsOptions files_;
  const Say say_;
  Seen read_;                       // the files in force
  Seen last_;                       // at the last look
  Seen refused_;                    // the files that were last reported as unusable
  int64_t warned_day_ = INT64_MAX;  // days left when the last warning was given
  mutable std::mutex mutex_;
  std::string unusable_;  // guarded by mutex_
};

}  // namespace caisson::links
