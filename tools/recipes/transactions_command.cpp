// SPDX-License-Identifier: BSD-3-Clause
// `transactions list`: the atomic commits that a participant still waits for.
#include <cinttypes>
#include <cstdio>

#include "caisson/client.hpp"
#include "caisson/recipes/transactions.hpp"
#include "tools/commands.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

struct TransactionsOptions {
  LogChoice choice;
  double timeout_s = 10;
};

// "unknown" if the decision log is in another cluster, or does not answer.
class VerdictSource {
 public:
  VerdictSource(Client& client, uint64_t timeout_ns) : client_(client), timeout_ns_(timeout_ns) {}

  std::string_view of(const recipes::TransactionId& id) {
    if (!logs_.contains(id.decisions)) {
      logs_.emplace(id.decisions, client_.open_log(id.decisions).and_then([&](Log* log) {
        return recipes::Decisions::open(*log, {.timeout_ns = timeout_ns_, .read_only = true});
      }));
    }
    auto& decisions = logs_.at(id.decisions);
    if (!decisions) return "unknown";
    const auto verdict = decisions->verdict(id);
    if (verdict) return name(*verdict);
    return verdict.error().code == Code::aged_out ? name(recipes::Verdict::abort) : "unknown";
  }

 private:
  Client& client_;
  const uint64_t timeout_ns_;
  std::map<std::string, Result<recipes::Decisions>> logs_;
};

Result<Json> transactions_of(const Cluster& cluster, const std::string& only, uint64_t timeout_ns) {
  const auto client =
      Client::connect(client_options_of(cluster, std::chrono::nanoseconds(timeout_ns)));
  if (!client) return tl::unexpected(client.error());
  VerdictSource verdicts(**client, timeout_ns);
  Json all = Json::array();
  for (const ClusterLog& each : cluster.logs) {
    if (!only.empty() && each.name != only) continue;
    const auto open = (*client)->open_log(each.name).and_then(
        [&](Log* log) { return recipes::list_in_doubt(*log, timeout_ns); });
    if (!open && only.empty() && open.error().code == Code::invalid) continue;  // no participant
    if (!open) return tl::unexpected(open.error());
    for (const recipes::InDoubt& one : *open) {
      all.push_back({{"log", each.name},
                     {"prepared", one.prepared.value},
                     {"decision_log", one.id.decisions},
                     {"transaction", one.id.position.value},
                     {"verdict", verdicts.of(one.id)},
                     {"work_bytes", one.work.size()}});
    }
  }
  return all;
}

Exit run_transactions(const TransactionsOptions& options, bool json) {
  const auto cluster = chosen_cluster(options.choice);
  if (!cluster) return report(cluster.error(), json);
  if (const auto log = cluster->log(options.choice.log); !log) return report(log.error(), json);
  const auto all =
      transactions_of(*cluster, options.choice.log, static_cast<uint64_t>(options.timeout_s * 1e9));
  if (!all) return report(all.error(), json);
  if (json) {
    print_json({{"ok", true}, {"transactions", *all}});
    return Exit::ok;
  }
  if (all->empty()) std::printf("no transaction is in doubt\n");
  for (const Json& one : *all) {
    // dump() quotes the name, which any client of the log may have chosen.
    std::printf("log %s, position %" PRIu64 ": transaction %" PRIu64 " of %s, verdict %s\n",
                one["log"].get<std::string>().c_str(), one["prepared"].get<uint64_t>(),
                one["transaction"].get<uint64_t>(),
                one["decision_log"].dump(-1, ' ', true, Json::error_handler_t::replace).c_str(),
                one["verdict"].get<std::string>().c_str());
  }
  return Exit::ok;
}

}  // namespace

void add_transactions(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("transactions", "atomic commits over several logs");
  group->require_subcommand(1);
  auto options = std::make_shared<TransactionsOptions>();
  CLI::App* command = commands.add(
      *group, "list", "print the transactions that a participant has voted on, and not ended",
      "  caisson transactions list --dir D\n"
      "  caisson transactions list --config client.toml --log accounts --json\n\n"
      "A program ends them by Participant::resolve().\n",
      options, run_transactions);
  add_cluster_choice(command, options->choice);
  command->add_option("--log", options->choice.log, "only this participant; all logs if not given");
  add_timeout(command, options->timeout_s, "how long to wait for each log");
}

}  // namespace caisson::tools
