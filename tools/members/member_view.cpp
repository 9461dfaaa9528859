// SPDX-License-Identifier: BSD-3-Clause
#include "tools/members/member_view.hpp"

#include <cstdio>

#include "base/text.hpp"

namespace caisson::tools {

namespace {

std::string transfer_text(const LogStatus& member) {
  const monitoring::StateTransferStatus& transfer = member.state_transfer;
  const auto bytes = [](uint64_t count) { return human_bytes(static_cast<double>(count)); };
  std::string text = formatted(", needs the application's state through {}", member.base_wanted);
  if (transfer.phase == "copying") {
    text += ": " + bytes(transfer.bytes_done);
    if (transfer.bytes_of) text += " of " + bytes(*transfer.bytes_of);
    text += formatted(" from replica {}, {}/s", transfer.replica, bytes(transfer.bytes_per_s));
  }
  if (transfer.error) text += ", " + transfer.error->message;
  return text;
}

}  // namespace

Result<std::vector<std::string>> chosen_logs(const Cluster& cluster, const std::string& name) {
  std::vector<std::string> names;
  if (name.empty()) {
    for (const ClusterLog& log : cluster.logs) names.push_back(log.name);
    return names;
  }
  const auto log = cluster.log(name);
  if (!log) return tl::unexpected(log.error());
  names.push_back((*log)->name);
  return names;
}

Result<SeenLog> log_of(LogClient& link, const std::string& log) {
  const auto report = link.call<protocol::StatusIs>(protocol::Status{}, kCallTimeout)
                          .and_then([&](const protocol::StatusIs& said) {
                            return report_of(said.json, link.who());
                          });
  if (!report) return tl::unexpected(report.error());
  for (size_t i = 0; i < report->logs.size(); ++i) {
    if (report->logs[i].name == log) return SeenLog{report->logs[i], report->answer["logs"][i]};
  }
  return fail(Code::not_found, link.who() + " has no log '" + log + "'");
}

Result<SeenView> view_of(LogClient& link, const std::string& log) {
  return log_of(link, log).map([](const SeenLog& seen) {
    return SeenView{seen.status.members, seen.json.value("members", Json::object()), {}};
  });
}

Result<SeenView> leaders_view(const Cluster& cluster, const std::string& log,
                              Clock::duration patience) {
  LogClient client(cluster, log);
  return client.reach(patience).and_then([&](const auto&) { return view_of(client, log); });
}

void add_choice(CLI::App* command, LogChoice& choice) {
  add_cluster_choice(command, choice);
  command->add_option("--log", choice.log, "only this one; else every log");
}

void add_replica(CLI::App* command, const char* option, unsigned& replica, const char* what) {
  command->add_option(option, replica, what)->required()->check(CLI::Range(1, 63));
}

void print_view(const std::string& log, const SeenView& view) {
  std::printf("log %s, view %s%s, %u copies commit, %u votes elect\n", log.c_str(),
              std::to_string(view.view.value).c_str(), view.settled ? "" : " (changing)",
              view.commit_quorum, view.election_quorum);
  for (const MemberStatus& member : view.members) {
    std::printf("  replica %-3d %-9s %s", member.replica.value, member.part.c_str(),
                member.state.c_str());
    if (member.behind_bytes) {
      std::printf(", %s behind%s%s", config::bytes_text(*member.behind_bytes).c_str(),
                  member.suspected.value_or(false) ? ", suspected" : "",
                  member.slow.value_or(false) ? ", slow" : "");
    }
    if (member.to_go_bytes) {
      std::printf(", %s caught up, %s to go",
                  config::bytes_text(member.caught_up_bytes.value_or(0)).c_str(),
                  config::bytes_text(*member.to_go_bytes).c_str());
    }
    if (member.away) std::printf("; away: votes again once it is back and in step");
    if (member.lag) std::printf("; %s", lag_text(view, *member.lag).c_str());
    if (const auto own = view.waiting.find(member.replica); own != view.waiting.end())
      std::printf("%s", transfer_text(own->second).c_str());
    std::printf("\n");
  }
}

}  // namespace caisson::tools
