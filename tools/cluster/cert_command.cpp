// SPDX-License-Identifier: BSD-3-Clause
#include "tools/cluster/cert_command.hpp"

#include <sys/random.h>

#include <chrono>
#include <cstdio>

#include "core/links/certs.hpp"
#include "core/links/utc.hpp"
#include "tools/commands.hpp"
#include "tools/shared/cluster.hpp"
#include "tools/shared/files.hpp"

namespace caisson::tools {

namespace {

namespace fs = std::filesystem;

struct CertMakeOptions {
  std::string authority;  // directory with authority.crt and authority.key
  std::string cluster;    // with --new-authority
  bool new_authority = false;
  unsigned node = 0;
  std::string client;
  bool read_only = false;
  std::string mirror;
  std::string out;  // path without .crt and .key
  unsigned days = 365;
};

struct ShowOptions {
  std::string file;
};

links::KeyPairFiles authority_files(const CertMakeOptions& options) {
  const fs::path directory(options.authority);
  return {directory / "authority.crt", directory / "authority.key"};
}

Json files_object(const links::KeyPairFiles& files) {
  return {{"certificate", files.certificate.string()}, {"key", files.key.string()}};
}

Exit done(const links::KeyPairFiles& files, bool json, Json object) {
  if (json) {
    object.update(files_object(files));
    print_json(object);
  } else {
    std::printf("%s\n%s\n", files.certificate.c_str(), files.key.c_str());
  }
  return Exit::ok;
}

Exit make_new_authority(const CertMakeOptions& options, bool json) {
  const auto cluster =
      options.cluster.empty() ? random_uuid() : config::parse_cluster_uuid(options.cluster);
  if (!cluster) return report(cluster.error(), json);
  if (const auto made = make_directories(options.authority); !made)
    return report(made.error(), json);
  const links::KeyPairFiles files = authority_files(options);
  if (const auto made = links::make_authority(*cluster, files); !made) {
    return report(made.error(), json);
  }
  if (!json && options.cluster.empty())
    std::fprintf(stderr, "cluster.uuid = \"%s\"\n", config::to_hex(*cluster).c_str());
  return done(files, json, {{"ok", true}, {"cluster", config::to_hex(*cluster)}});
}

Exit run_cert_make(const CertMakeOptions& options, bool json) {
  if (options.new_authority) return make_new_authority(options, json);
  if (int{options.node != 0} + int{!options.client.empty()} + int{!options.mirror.empty()} != 1) {
    return report_usage(
        "say for whom the certificate is: either --node N or --client NAME or --mirror NAME", json);
  }
  if (options.out.empty())
    return report_usage("--out is needed: a path without .crt and .key", json);
  const links::KeyPairFiles authority = authority_files(options);
  const auto cluster = cluster_of(authority.certificate);
  if (!cluster) return report(cluster.error(), json);
  const links::Identity identity =
      options.node != 0
          ? links::Identity::of_node(*cluster, ReplicaId{static_cast<uint8_t>(options.node)})
      : options.mirror.empty() ? links::Identity::of_client(*cluster, options.client)
                               : links::Identity::of_mirror(*cluster, options.mirror);
  links::Validity validity;
  validity.ends_in = std::chrono::hours(24) * options.days;
  const links::KeyPairFiles files{options.out + ".crt", options.out + ".key"};
  const config::Scope scope = options.client.empty() ? config::Scope::unlimited
                              : options.read_only    ? config::Scope::read
                                                     : config::Scope::use;
  const auto issued = links::issue_certificate(authority, identity, files, validity, scope);
  if (!issued) return report(issued.error(), json);
  return done(files, json, {{"ok", true}, {"identity", links::to_uri(identity)}});
}

Exit run_show(const ShowOptions& options, bool json) {
  const auto info = links::inspect_certificate(options.file);
  if (!info) return report(info.error(), json);
  const auto now = std::chrono::system_clock::now();
  const bool valid = now >= info->not_before && now < info->not_after;
  if (json) {
    print_json({{"ok", true},
                {"subject", info->subject},
                {"issuer", info->issuer},
                {"serial", info->serial},
                {"uris", info->uris},
                {"scope", std::string(links::name_of(info->scope))},
                {"authority", info->authority},
                {"not_before", links::utc_text(info->not_before)},
                {"not_after", links::utc_text(info->not_after)},
                {"valid_now", valid}});
    return Exit::ok;
  }
  std::printf("subject     %s\nissuer      %s\nserial      %s\n", info->subject.c_str(),
              info->issuer.c_str(), info->serial.c_str());
  for (const std::string& uri : info->uris) std::printf("identity    %s\n", uri.c_str());
  std::printf("scope       %s\n", std::string(links::name_of(info->scope)).c_str());
  std::printf("authority   %s\nvalid       %s to %s%s\n", info->authority ? "yes" : "no",
              links::utc_text(info->not_before).c_str(), links::utc_text(info->not_after).c_str(),
              valid ? "" : ", not now");
  return Exit::ok;
}

}  // namespace

Result<config::ClusterUuid> cluster_of(const fs::path& certificate) {
  const auto info = links::inspect_certificate(certificate);
  if (!info) return tl::unexpected(info.error());
  constexpr std::string_view kScheme = "caisson://";
  for (const std::string& uri : info->uris) {
    if (!uri.starts_with(kScheme)) continue;
    return config::parse_cluster_uuid(uri.substr(kScheme.size(), 32));
  }
  return fail(Code::invalid, "'" + certificate.string() + "' is no authority that caisson made");
}

void add_cert(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("cert", "certificates of nodes and clients");
  group->require_subcommand(1);
  auto make = std::make_shared<CertMakeOptions>();
  CLI::App* command = commands.add(
      *group, "make", "make an authority, or a certificate for a node, a client or a mirror",
      "  caisson cert make --authority D --client alice --out alice\n"
      "  caisson cert make --authority ca --new-authority\n"
      "  caisson cert make --authority ca --node 2 --out node-2\n\n"
      "Files: authority.crt and authority.key in the --authority directory; OUT.crt and OUT.key.\n"
      "Nothing is ever overwritten. The authority is in D after cluster start, and in D/authority\n"
      "after cluster init.\n",
      make, run_cert_make);
  command->add_option("--authority", make->authority, "directory of the authority")->required();
  CLI::Option* fresh =
      command->add_flag("--new-authority", make->new_authority, "make the authority itself");
  command->add_option("--cluster", make->cluster, "32 hexadecimal digits; else random ones")
      ->needs(fresh);
  command->add_option("--node", make->node, "replica number")->check(CLI::Range(1, 63));
  CLI::Option* const client =
      command->add_option("--client", make->client, "name: 1 to 64 of A-Z a-z 0-9 - _ . @");
  command
      ->add_flag("--read-only", make->read_only,
                 "the client can only read, whatever its rights are")
      ->needs(client);
  command->add_option("--mirror", make->mirror, "name, as of a client, but at most 56 long");
  command->add_option("--out", make->out, "path of the files, without .crt and .key");
  command->add_option("--days", make->days, "how long it is valid")
      ->check(CLI::Range(1, 36500))
      ->capture_default_str();

  add_cert_renew(commands, *group);

  auto show = std::make_shared<ShowOptions>();
  command = commands.add(*group, "show", "print what a certificate says",
                         "  caisson cert show D/client.crt\n", show, run_show);
  command->add_option("file", show->file, "PEM file")->required();
}

}  // namespace caisson::tools
