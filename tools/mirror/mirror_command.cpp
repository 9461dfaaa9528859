// SPDX-License-Identifier: BSD-3-Clause
// `caisson mirror run`: runs one mirror in the foreground, until SIGTERM or SIGINT.
#include <unistd.h>

#include "base/text.hpp"
#include "core/config/address.hpp"
#include "core/config/mirror_config.hpp"
#include "core/links/open_files.hpp"
#include "core/metrics/families.hpp"
#include "core/metrics/mirror_families.hpp"
#include "core/mirror/mirror_impl.hpp"
#include "tools/commands.hpp"
#include "tools/node/http_server.hpp"
#include "tools/shared/process.hpp"

namespace caisson::tools {

namespace {

struct MirrorRunOptions {
  std::string configuration;
  bool check = false;
  bool with_parent = false;
};

HttpAnswer answer_of_mirror(const engine::MirrorImpl& mirror, std::string_view path) {
  if (path != "/metrics" && path != "/live" && path != "/ready")
    return {kHttpNotFound, "a mirror of caisson serves /metrics, /live and /ready\n"};
  // A thread that hangs may hold the lock of the status.
  if (const std::string hang = mirror.hang(); !hang.empty())
    return {kHttpUnavailable, "not live: " + hang + "\n"};
  if (path == "/live") return {.body = "live\n"};
  const monitoring::MirrorStatus status = mirror.status();
  if (path == "/metrics")
    return {.body = metrics::text_of(status), .content_type = metrics::kContentType};
  for (const monitoring::MirroredLogStatus& log : status.logs) {
    if (log.state != "following")
      return {kHttpUnavailable, formatted("not ready: log {} is {}\n", log.name, log.state)};
  }
  return {.body = "ready\n"};
}

void say_started(const MirrorOptions& options, bool json) {
  const std::string address = config::address_text(options.listen_host, options.listen_port);
  if (json) {
    return print_json(
        {{"ready", true}, {"mirror", options.name}, {"pid", getpid()}, {"address", address}});
  }
  print_text(formatted("mirror {} runs{} (process {})\n", options.name,
                       options.listen_port != 0 ? " on " + address : "", getpid()));
  (void)finish_output();  // a mirror serves also if no process reads this
}

Exit check_mirror(const MirrorOptions& options, bool json) {
  const auto sound = links::check_certificates(
      options.tls, links::Identity::of_mirror(options.cluster, options.name));
  if (!sound) return report(sound.error(), json);
  if (json) {
    print_json({{"ok", true}, {"configuration", config::to_toml(options)}});
  } else {
    print_text(config::to_toml(options));
  }
  return Exit::ok;
}

Exit run_mirror(const MirrorRunOptions& options, bool json) {
  links::raise_open_files();
  const sigset_t signals = hold_back_signals();
  const auto settings = config::load_mirror_config(options.configuration);
  if (!settings) return report(settings.error(), json);
  if (options.check) return check_mirror(*settings, json);
  const auto opened = engine::MirrorImpl::open(*settings);
  if (!opened) return report(opened.error(), json);
  engine::MirrorImpl& mirror = **opened;
  Result<std::unique_ptr<HttpServer>> monitor;
  if (settings->metrics.port != 0) {
    monitor = HttpServer::start(
        settings->metrics, [&](std::string_view path) { return answer_of_mirror(mirror, path); });
  }
  if (!monitor) return report(monitor.error(), json);
  say_started(*settings, json);
  await_end(signals, options.with_parent, [&] { mirror.reopen_log(); });
  return Exit::ok;
}

}  // namespace

void add_mirror(Commands& commands) {
  CLI::App* group = commands.app.add_subcommand("mirror", "copies of logs that are no members");
  group->require_subcommand(1);
  add_mirror_init(commands, *group);
  auto options = std::make_shared<MirrorRunOptions>();
  CLI::App* command =
      commands.add(*group, "run", "run one mirror in the foreground",
                   "  caisson mirror run --config mirror.toml\n"
                   "  caisson mirror run --config mirror.toml --check       only read the file\n\n"
                   "Prints one line once the mirror runs, also if it has no source yet.\n"
                   "SIGTERM and SIGINT end it. After SIGHUP it reopens its log file.\n",
                   options, run_mirror);
  command->add_option("--config", options->configuration, "TOML file, see docs/operate/mirrors.md")
      ->required();
  command->add_flag("--check", options->check,
                    "start nothing; check the configuration, and print it");
  command->add_flag("--with-parent", options->with_parent,
                    "also end when the process that started this one has ended");
  add_mirror_status(commands, *group);
}

}  // namespace caisson::tools
