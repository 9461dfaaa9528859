// SPDX-License-Identifier: BSD-3-Clause
// `cert renew`: extends the validity of a cluster's certificates, in place and while its nodes run.
#include <cstdio>

#include "core/links/certs.hpp"
#include "core/links/utc.hpp"
#include "tools/cluster/cert_command.hpp"
#include "tools/shared/certificates.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

struct RenewOptions {
  std::string directory;
  std::string authority;
  std::vector<std::string> files;
  unsigned days = 365;
};

struct Plan {
  fs::path authority;  // its directory
  std::vector<fs::path> certificates;
  std::vector<fs::path> copies{};  // of the authority's certificate
};

Result<Plan> plan_of_cluster(const std::string& directory) {
  const auto cluster = load_cluster(directory);
  if (!cluster) return tl::unexpected(cluster.error());
  auto shown = shown_certificates(*cluster);
  if (!shown) return tl::unexpected(std::move(shown.error()));
  return Plan{cluster->directory, std::move(*shown)};
}

// The directory of `cluster init`. Each home in it has a copy of the authority's certificate.
Plan plan_of_homes(const fs::path& directory) {
  Plan plan{directory / "authority", {}};
  std::error_code ignored;
  for (const auto& home : fs::directory_iterator(directory, ignored)) {
    for (const char* const name : {"node.crt", "client.crt"}) {
      if (!fs::exists(home.path() / name, ignored)) continue;
      plan.certificates.push_back(home.path() / name);
      plan.copies.push_back(home.path() / "authority.crt");
    }
  }
  std::ranges::sort(plan.certificates);
  return plan;
}

Result<Plan> plan_of(const RenewOptions& options) {
  std::error_code ignored;
  if (!options.directory.empty() &&
      fs::exists(options.directory + "/authority/authority.crt", ignored))
    return plan_of_homes(options.directory);
  if (!options.directory.empty()) return plan_of_cluster(options.directory);
  return Plan{options.authority, {options.files.begin(), options.files.end()}};
}

// The authority is renewed first, because certificates that it signs end with it at the latest.
Result<std::vector<fs::path>> renew(const Plan& plan, std::chrono::hours term) {
  const links::KeyPairFiles authority{plan.authority / "authority.crt",
                                      plan.authority / "authority.key"};
  const auto known = links::inspect_certificate(authority.certificate);
  if (!known) return tl::unexpected(known.error());
  const auto cluster = cluster_of(authority.certificate);
  if (!cluster) return tl::unexpected(cluster.error());
  std::vector<fs::path> renewed;
  // The certificates' term begins a moment later than the authority's.
  const auto needed = term + std::chrono::hours(1);
  if (plan.certificates.empty() || known->not_after < std::chrono::system_clock::now() + needed) {
    links::Validity validity = links::kAuthorityValidity;
    validity.ends_in = std::max<std::chrono::seconds>(validity.ends_in, needed);
    const auto done = links::renew_authority(*cluster, authority, validity);
    if (!done) return tl::unexpected(done.error());
    renewed.push_back(authority.certificate);
    for (const fs::path& copy : plan.copies) {
      const auto copied = read_text(authority.certificate).and_then([&](const auto& text) {
        return write_text(copy, text);
      });
      if (!copied) return tl::unexpected(copied.error());
      renewed.push_back(copy);
    }
  }
  links::Validity validity;
  validity.ends_in = term;
  for (const fs::path& certificate : plan.certificates) {
    const auto done = links::renew_certificate(authority, certificate, validity);
    if (!done) return tl::unexpected(done.error());
    renewed.push_back(certificate);
  }
  return renewed;
}

Exit run_renew(const RenewOptions& options, bool json) {
  if (options.directory.empty() == options.authority.empty()) {
    return report_usage(
        "name the certificates: --dir of a cluster that `cluster start` or `init` made, or "
        "--authority and "
        "the files to renew",
        json);
  }
  if (!options.directory.empty() && !options.files.empty()) {
    return report_usage("--dir renews every certificate of the cluster: leave the files out", json);
  }
  const auto plan = plan_of(options);
  if (!plan) return report(plan.error(), json);
  const auto renewed = renew(*plan, std::chrono::hours(24) * options.days);
  if (!renewed) return report(renewed.error(), json);
  Json list = Json::array();
  for (const fs::path& file : *renewed) {
    const auto info = links::inspect_certificate(file);
    if (!info) return report(info.error(), json);
    const std::string ends = links::utc_text(info->not_after);
    list.push_back({{"certificate", file.string()}, {"ends", ends}});
    if (!json) std::printf("%s  valid to %s\n", file.c_str(), ends.c_str());
  }
  if (json) {
    print_json({{"ok", true}, {"renewed", list}});
  } else {
    std::printf("Running nodes take their new files within seconds%s.\n",
                options.directory.empty() || !plan->copies.empty()
                    ? "; copy each to where its node reads it"
                    : "");
  }
  return Exit::ok;
}

}  // namespace

void add_cert_renew(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<RenewOptions>();
  CLI::App* command =
      commands.add(group, "renew", "extend the validity of certificates; their keys stay",
                   "  caisson cert renew --dir D                          all of a cluster's\n"
                   "  caisson cert renew --authority ca node-1.crt node-2.crt alice.crt\n"
                   "  caisson cert renew --authority ca                   the authority's own\n\n"
                   "Nodes keep running, and take the new files by themselves. Old certificates "
                   "stay valid until\n"
                   "their end. An authority that would end before the new certificates is renewed, "
                   "too. In that\n"
                   "case also copy authority.crt.\n",
                   options, run_renew);
  add_directory(command, options->directory)->required(false);
  command->add_option("--authority", options->authority, "directory of the authority");
  command->add_option("files", options->files,
                      "the certificates to renew, which this authority signed (PEM)");
  command->add_option("--days", options->days, "how long they are valid from now on")
      ->check(CLI::Range(1, 36500))
      ->capture_default_str();
}

}  // namespace caisson::tools
