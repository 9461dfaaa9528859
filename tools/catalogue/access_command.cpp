// SPDX-License-Identifier: BSD-3-Clause
// `access`: the rights of clients, and the certificates that are refused (R52).
#include "base/text.hpp"
#include "core/links/certs.hpp"
#include "tools/catalogue/as_authority.hpp"
#include "tools/catalogue/catalogue_client.hpp"
#include "tools/commands.hpp"

namespace caisson::tools {

namespace {

using AccessRequest = catalogue::Request::Kind;

struct AccessChange : CatalogueChange {
  std::string right;
  std::string client;
  std::string mirror;
  std::string certificate;
  std::string authority;
};

// In the order of Request::Right.
std::vector<std::string> right_names() {
  return {"all", "read", "append", "operate", "administer"};
}

Exit run_access_right(const AccessChange& options, bool json) {
  AccessChange change = options;
  const auto names = right_names();
  change.request.right = static_cast<catalogue::Request::Right>(
      std::ranges::find(names, options.right) - names.begin());
  const catalogue::Request& request = change.request;
  const bool grants = request.kind == AccessRequest::grant;
  const std::string where = options.right == "administer" ? "the cluster"
                            : request.log.empty() ? (grants ? "every present log" : "any log")
                                                  : "log " + request.log;
  const std::string done =
      formatted("client {} may {}{} {}", request.who, grants ? "" : "no longer ",
                options.right == "all"      ? "use"
                : options.right == "append" ? "append to"
                                            : options.right,
                where);
  if (options.authority.empty()) return run_change(change, done, json);
  return run_change_as_authority(options.authority, change, done, json);
}

// As Ban::who.
Result<std::string> holder_named(const AccessChange& options) {
  if (options.certificate.empty())
    return options.client.empty() ? "mirror:" + options.mirror : "client:" + options.client;
  const auto info = links::inspect_certificate(options.certificate);
  if (!info) return tl::unexpected(info.error());
  const auto identity =
      info->uris.empty() ? std::nullopt : links::parse_identity(info->uris.front());
  if (!identity || identity->role == links::PeerRole::node) {
    return fail(Code::invalid,
                formatted("'{}' is no certificate of a client or a mirror. For that of a node, use "
                          "caisson member init --replaces, or member remove --for-good",
                          options.certificate));
  }
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return tl::unexpected(cluster.error());
  if (identity->cluster == cluster->uuid) return "key:" + info->key;
  return fail(Code::wrong_cluster,
              formatted("'{}' is of another cluster: check its name", options.certificate));
}

Exit run_access_ban(const AccessChange& options, bool json) {
  if (int{!options.client.empty()} + int{!options.mirror.empty()} +
          int{!options.certificate.empty()} !=
      1)
    return report_usage("name one of --certificate FILE, --client NAME and --mirror NAME", json);
  const auto who = holder_named(options);
  if (!who) return report(who.error(), json);
  AccessChange change = options;
  change.request.who = *who;
  return run_change(
      change,
      *who + (change.request.kind == AccessRequest::refuse ? " is refused" : " is accepted again"),
      json);
}

std::string words_text(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : ", ") + word;
  return text.empty() ? "none" : text;
}

Exit run_access_list(const LogChoice& choice, bool json) {
  const auto known =
      chosen_cluster(choice).and_then([](const Cluster& it) { return catalogue_of(it, true); });
  if (!known) return report(known.error(), json);
  std::vector<std::string> refused = known->refused;
  std::erase(refused, catalogue::kNewLogsClosed);
  Json logs = Json::array();
  std::string text = formatted("administer: {}\nrefused: {}\n", words_text(known->administrators),
                               words_text(refused));
  for (const catalogue::Log& log : known->logs) {
    if (log.phase == LogPhase::removed) continue;
    const auto& [readers, appenders, operators] = log.rights;
    logs.push_back({{"name", log.name},
                    {"readers", readers},
                    {"appenders", appenders},
                    {"operators", operators}});
    text += formatted("log {}: read: {}; append: {}; operate: {}\n", log.name, words_text(readers),
                      words_text(appenders), words_text(operators));
  }
  text += known->opens_new_logs() ? "a new log: open to all\n" : "a new log: closed\n";
  json ? print_json({{"ok", true},
                     {"version", known->version},
                     {"administrators", known->administrators},
                     {"refused", refused},
                     {"logs", logs}})
       : print_text(text);
  return Exit::ok;
}

}  // namespace

void add_access(Commands& commands) {
  CLI::App* const group =
      commands.app.add_subcommand("access", "rights of clients, and refused certificates");
  group->require_subcommand(1);
  const auto list = std::make_shared<LogChoice>();
  add_cluster_choice(
      commands.add(*group, "list", "print the rights of clients, and the refused certificates",
                   "  caisson access list --config client.toml\n", list, run_access_list),
      *list);

  const auto add = [&](AccessRequest kind, const char* name, const char* what,
                       const char* examples) {
    const auto options = std::make_shared<AccessChange>();
    const bool bans = kind == AccessRequest::refuse || kind == AccessRequest::accept;
    options->request.kind = kind;
    CLI::App* const command = commands.add(*group, name, what, examples, options,
                                           bans ? run_access_ban : run_access_right);
    add_change_options(command, *options);
    if (bans) {
      command->add_option("--certificate", options->certificate, "this one, and its renewals")
          ->type_name("FILE");
      command->add_option("--client", options->client, "every certificate with this name");
      command->add_option("--mirror", options->mirror, "the same, of a mirror");
      return;
    }
    options->right = "all";
    auto rights = right_names();
    if (kind == AccessRequest::grant) std::erase(rights, "all");
    command->add_option("client", options->request.who, "its name; '*' is every client")
        ->required();
    command
        ->add_option("--right", options->right,
                     "operate includes read and append; administer is for the cluster")
        ->check(CLI::IsMember(rights))
        ->required(kind == AccessRequest::grant);
    command->add_option("--log", options->request.log, "only this one; else every log")
        ->check([](const std::string& text) {
          return std::string(text.empty() ? "the name is empty" : "");
        });
    if (kind != AccessRequest::grant) return;
    command
        ->add_option("--authority", options->authority,
                     "act with the authority.key in this directory, and not as an administrator")
        ->type_name("DIRECTORY");
  };
  add(AccessRequest::grant, "grant", "give a client a right",
      "  caisson access grant --config client.toml alice --right append --log orders\n");
  add(AccessRequest::withdraw, "withdraw", "take a right away, also from open connections",
      "  caisson access withdraw --config client.toml alice\n"
      "  caisson access withdraw --config client.toml '*'      only named clients from now on\n");
  add(AccessRequest::refuse, "refuse", "refuse a certificate, and end its connections",
      "  caisson access refuse --config client.toml --certificate alice.crt\n"
      "  caisson access refuse --config client.toml --client alice\n");
  add(AccessRequest::accept, "accept", "take a refusal back",
      "  caisson access accept --config client.toml --client alice\n");
}

}  // namespace caisson::tools
