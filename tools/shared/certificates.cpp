// SPDX-License-Identifier: BSD-3-Clause
#include "tools/shared/certificates.hpp"

#include <optional>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/links/certificate_keeper.hpp"
#include "core/links/certs.hpp"
#include "core/links/utc.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;
using Time = std::chrono::system_clock::time_point;

std::string renewal(const Cluster& cluster) {
  if (!cluster.node) return "caisson cert renew " + cluster.option();
  return "caisson cert renew --authority DIRECTORY FILE…, where the authority's key is";
}

}  // namespace

Result<std::vector<fs::path>> shown_certificates(const Cluster& cluster) {
  std::vector<fs::path> files;
  if (cluster.node) return std::vector<fs::path>{cluster.node->tls.certificate_file};
  for (const ClusterReplica& replica : cluster.replicas) {
    // A node's configuration file may name another certificate by now.
    const auto node = config::load_config(cluster.configuration(replica.id));
    if (!node) return tl::unexpected(node.error());
    if (node->tls.enabled) files.emplace_back(node->tls.certificate_file);
  }
  files.emplace_back(cluster.client_tls().certificate_file);
  return files;
}

std::vector<EndingCertificate> ending_certificates(const Cluster& cluster,
                                                   const std::vector<ReplicaReport>& reports) {
  std::vector<EndingCertificate> ending;
  for (const ReplicaReport& report : reports) {
    if (!report.node.certificates) continue;
    const std::string& text = report.node.certificates->warning;
    if (!text.empty()) ending.push_back({formatted("replica {}", report.id), text});
  }
  const TlsOptions own = cluster.client_tls();
  const auto shown = links::inspect_certificate(own.certificate_file);
  const auto authority = links::inspect_certificate(own.ca_file);
  if (!own.enabled || !shown || !authority) return ending;
  const std::string text = links::ending_text(std::min(shown->not_after, authority->not_after),
                                              std::chrono::system_clock::now());
  if (!text.empty()) ending.push_back({"this program", text});
  return ending;
}

std::string ending_advice(const Cluster& cluster, const std::vector<EndingCertificate>& ending) {
  if (ending.empty()) return "";
  // Certificates that were made together end together, so one text names them all.
  std::string text, last;
  for (const EndingCertificate& one : ending) {
    if (one.text != last && !last.empty()) text += " " + last;
    text += (text.empty()       ? "the certificate of "
             : one.text == last ? ", "
                                : "; that of ") +
            one.whose;
    last = one.text;
  }
  return text + " " + last + ": renew them, also while the nodes run, with " + renewal(cluster);
}

void examine_certificates(std::vector<Finding>& findings, const Cluster& cluster) {
  if (!cluster.client_tls().enabled) return;
  auto files = shown_certificates(cluster);
  if (!files) {
    findings.push_back({"certificates", Finding::Level::warn, files.error().message,
                        "correct this configuration, which names the cluster's certificates"});
    return;
  }
  files->push_back(cluster.client_tls().ca_file);
  const Time now = std::chrono::system_clock::now();
  std::optional<Time> first;
  for (const fs::path& file : *files) {
    const auto info = links::inspect_certificate(file);
    const std::string text = info ? links::ending_text(info->not_after, now) : "";
    if (info) first = std::min(first.value_or(info->not_after), info->not_after);
    if (info && text.empty()) continue;
    findings.push_back({"certificates", Finding::Level::warn,
                        info ? file.string() + " " + text : info.error().message,
                        "renew them all, also while the nodes run: " + renewal(cluster)});
  }
  if (first && links::ending_text(*first, now).empty()) {
    findings.push_back(
        {"certificates", Finding::Level::ok, "valid until " + links::utc_text(*first), ""});
  }
}

}  // namespace caisson::tools
