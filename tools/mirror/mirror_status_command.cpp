// SPDX-License-Identifier: BSD-3-Clause
// `caisson mirror status`: asks each mirror that a file names.
#include <algorithm>
#include <thread>

#include "base/text.hpp"
#include "core/client/status_json.hpp"
#include "tools/commands.hpp"
#include "tools/shared/log_client.hpp"
#include "tools/shared/mirror_file.hpp"
#include "tools/shared/mirror_lags.hpp"
#include "tools/shared/options.hpp"

namespace caisson::tools {

namespace {

struct MirrorStatusOptions {
  std::string configuration;
  bool strict = false;
  double timeout_s = 2;
};

using MirrorAnswer = Result<monitoring::MirrorStatus>;

std::vector<MirrorAnswer> ask_mirrors(const ClientOptions& client) {
  std::vector<MirrorAnswer> answers(client.addresses.size());
  std::vector<std::jthread> askers;
  askers.reserve(answers.size());
  for (size_t i = 0; i < answers.size(); ++i) {
    askers.emplace_back([&, i] {
      ClientOptions one = client;
      one.addresses = {client.addresses[i]};
      answers[i] = ask_mirror(one);
    });
  }
  askers.clear();
  return answers;
}

bool is_sound(const MirrorAnswer& answer) {
  return answer && std::ranges::all_of(answer->logs, [](const auto& log) {
           return log.state == "following" && log.fault.empty() &&
                  (!log.archive || log.archive->fault.empty());
         });
}

void print_mirrored_log(const monitoring::MirroredLogStatus& log) {
  const auto line = [](const std::string& label, const std::string& text) {
    if (!text.empty()) print_text("  " + label + text + "\n");
  };
  const std::string holds = log.through > log.trimmed
                                ? formatted("holds {} to {}", log.trimmed + 1, log.through)
                                : "holds no entry";
  const std::string lacks =
      log.behind_entries ? formatted("lacks {} entries ({})", *log.behind_entries,
                                     human_bytes(static_cast<double>(log.behind_bytes.value_or(0))))
                         : "its lag is not known";
  line("", formatted("log {}: {}, {}, {}", log.name, log.state, holds, lacks));
  line("fault: ", log.fault);
  for (const monitoring::SourceStatus& source : log.sources) {
    if (source.followed) line("", formatted("copies from {} by {}", source.address, log.copies_by));
    line("not from " + source.address + ": ", source.problem);
  }
  line("not by RDMA: ", log.verbs_problem);
  if (log.skipped_entries != 0)
    line("", formatted("has skipped {} entries, which no source had", log.skipped_entries));
  if (log.archive) {
    line("", formatted("archive through {}, {}", log.archive->through,
                       human_bytes(static_cast<double>(log.archive->bytes))));
    line("archive: ", log.archive->fault);
  }
  if (log.retention) line("retention: ", log.retention->refused);
}

void print_mirror(const std::string& address, const MirrorAnswer& answer, bool alone) {
  if (!answer) return print_text(formatted("{}: {}\n", address, answer.error().message));
  print_text(formatted("mirror {} at {}\n", answer->mirror, address));
  for (const monitoring::MirroredLogStatus& log : answer->logs) {
    print_mirrored_log(log);
    if (alone) print_lags(log.mirrors);
  }
}

Json mirror_object(const std::string& address, const MirrorAnswer& answer) {
  Json object{{"address", address}, {"answers", answer.has_value()}};
  object.update(answer ? Json::parse(client::json_of(*answer))
                       : Json{{"problem", answer.error().message}});
  return object;
}

Exit run_mirror_status(const MirrorStatusOptions& options, bool json) {
  auto client = load_client_of_mirrors(options.configuration);
  if (!client) return report(client.error(), json);
  if (const auto sound = client::ClientContext(*client).credentials(); !sound)
    return report(sound.error(), json);
  client->timeout_ns = nanoseconds_of(std::max(milliseconds_of(options.timeout_s), kSearchMin));
  const std::vector<MirrorAnswer> answers = ask_mirrors(*client);
  const bool good = options.strict ? std::ranges::all_of(answers, is_sound)
                                   : std::ranges::any_of(answers, &MirrorAnswer::has_value);
  Json mirrors = Json::array();
  for (size_t i = 0; i < answers.size(); ++i) {
    if (json) {
      mirrors.push_back(mirror_object(client->addresses[i], answers[i]));
    } else {
      print_mirror(client->addresses[i], answers[i], answers.size() == 1);
    }
  }
  if (json) print_json({{"ok", true}, {"mirrors", mirrors}});
  return good ? Exit::ok : Exit::unreachable;
}

}  // namespace

void add_mirror_status(Commands& commands, CLI::App& group) {
  auto options = std::make_shared<MirrorStatusOptions>();
  CLI::App* command = commands.add(
      group, "status", "print what each mirror holds, its source, and its lag",
      "  caisson mirror status --config mirror.toml\n"
      "  caisson mirror status --config M/client/client.toml --strict --json\n\n"
      "Exit code 16 if no mirror answers. caisson status lists the lag of all mirrors, too.\n",
      options, run_mirror_status);
  command
      ->add_option("--config", options->configuration, "the file of a mirror, or of their client")
      ->type_name("FILE")
      ->required();
  command->add_flag("--strict", options->strict,
                    "exit code 16 also unless each mirror follows a source, and has no fault");
  add_timeout(command, options->timeout_s, "how long to wait for a mirror");
}

}  // namespace caisson::tools
