// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/certificate_keeper.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <utility>

#include "base/text.hpp"
#include "core/links/utc.hpp"

namespace caisson::links {

namespace {
using Time = std::chrono::system_clock::time_point;

int64_t days_until(Time end, Time now) {
  return std::chrono::floor<std::chrono::days>(end - now).count();
}
}  // namespace

std::string ending_text(Time end, Time now) {
  if (end - now > kCertificateWarningAhead) return "";
  if (end <= now) return "has ended, on " + utc_text(end);
  const int64_t days = days_until(end, now);
  const std::string when = days == 0   ? "today or tomorrow"
                           : days == 1 ? "in 1 day"
                                       : formatted("in {} days", days);
  return "ends " + when + ", on " + utc_text(end);
}

CertificateKeeper::CertificateKeeper(const TlsOptions& files, Say say)
    : files_(files), say_(std::move(say)), read_(see()), last_(read_), refused_(read_) {}

CertificateKeeper::Seen CertificateKeeper::see() const {
  Seen seen{};
  const std::string* const paths[] = {&files_.ca_file, &files_.certificate_file, &files_.key_file};
  for (size_t i = 0; i < seen.size(); ++i) {
    struct stat status {};
    if (::stat(paths[i]->c_str(), &status) != 0) {
      seen[i] = {-1, errno};
      continue;
    }
    seen[i] = {static_cast<int64_t>(status.st_ino),
               status.st_size,
               status.st_mtim.tv_sec,
               status.st_mtim.tv_nsec,
               status.st_ctim.tv_sec,
               status.st_ctim.tv_nsec};
  }
  return seen;
}

std::optional<monitoring::CertificateStatus> CertificateKeeper::status(const Links& links) const {
  const auto ends = links.certificate_ends();
  if (!ends) return std::nullopt;
  const auto now = std::chrono::system_clock::now();
  const std::lock_guard lock(mutex_);
  return {{utc_text(ends->own), utc_text(ends->authority), ending_text(ends->first(), now),
           std::chrono::floor<std::chrono::seconds>(ends->first() - now).count(), unusable_}};
}

void CertificateKeeper::note_unusable(std::string why) {
  const std::lock_guard lock(mutex_);
  unusable_ = std::move(why);
}

void CertificateKeeper::look(Links& links, Time now) {
  if (!files_.enabled) return;
  take_new(links);
  if (const auto ends = links.certificate_ends()) warn_of_end(*ends, now);
}

void CertificateKeeper::take_new(Links& links) {
  const Seen seen = see();
  if (seen == read_ && refused_ == read_) return;
  const bool settled = seen == std::exchange(last_, seen);
  const auto taken = links.reload_certificates();
  if (taken) {
    read_ = refused_ = seen;
    note_unusable("");
    warned_day_ = INT64_MAX;
    const auto ends = links.certificate_ends();
    return say_(false, "new certificate files are in force" +
                           (ends ? ", until " + utc_text(ends->first()) : std::string()));
  }
  if (!settled || seen == refused_) return;
  refused_ = seen;
  note_unusable(taken.error().message);
  say_(true, "the certificate files have changed and cannot be used, the old ones stay in force: " +
                 taken.error().message);
}

void CertificateKeeper::warn_of_end(const CertificateEnds& ends, Time now) {
  if (now < ends.own_starts) {
    if (std::exchange(warned_day_, 0) != 0) {
      say_(true, files_.certificate_file + " is valid from " + utc_text(ends.own_starts) +
                     " on, but the clock of this machine says " + utc_text(now) +
                     ". Check the clock, because other nodes may refuse this one");
    }
    return;
  }
  const int64_t days = days_until(ends.first(), now);
  const std::string text = ending_text(ends.first(), now);
  if (text.empty() || days >= warned_day_) return;
  warned_day_ = days;
  const std::string& file = ends.own <= ends.authority ? files_.certificate_file : files_.ca_file;
  say_(true,
       "the certificate " + file + " " + text +
           (ends.first() <= now ? ": other nodes and clients refuse new connections"
                                : ": from then on nodes and clients refuse each other") +
           "; renew it, see caisson cert renew --help. This node takes the new file by itself");
}

}  // namespace caisson::links
