// SPDX-License-Identifier: BSD-3-Clause
// `caisson node`: runs one replica in the foreground, until SIGTERM or SIGINT.
#include <signal.h>
#include <unistd.h>

#include <cstdio>

#include "base/shell_word.hpp"
#include "base/text.hpp"
#include "caisson/caisson.hpp"
#include "core/config/address.hpp"
#include "core/config/config.hpp"
#include "core/engine/backup/engine_rescue.hpp"
#include "core/engine/catalogue/node_options.hpp"
#include "core/engine/catalogue/steward.hpp"
#include "core/engine/engine_impl.hpp"
#include "core/links/founding.hpp"
#include "core/links/links.hpp"
#include "core/links/open_files.hpp"
#include "recipes/checkpoint/whereabouts.hpp"
#include "tools/catalogue/catalogue_files.hpp"
#include "tools/commands.hpp"
#include "tools/node/node_monitor.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/process.hpp"

namespace caisson::tools {

namespace {

// A hand-over takes about as long as an election. A node that stops waits no longer than this for
// it.
constexpr uint64_t kHandOverWithinNs = 2'000'000'000;

struct NodeOptions {
  std::string configuration;
  bool create = false;
  bool create_if_empty = false;
  bool readmit = false;
  bool join = false;
  bool no_start = false;
  bool check = false;
  bool with_parent = false;
};

void say_ready(const EngineOptions& options, bool json) {
  Json logs = Json::array();
  std::string names;
  for (const LogOptions& log : options.logs) {
    logs.push_back(log.name);
    names += (names.empty() ? "" : ", ") + log.name;
  }
  const std::string address = config::address_text(options.listen_host, options.listen_port);
  if (json) {
    print_json({{"ready", true},
                {"replica", options.replica.value},
                {"pid", getpid()},
                {"address", address},
                {"fabric", config::name(options.fabric)},
                {"persistence", config::name(options.persistence)},
                {"logs", logs}});
    return;
  }
  std::printf("replica %u ready on %s (process %d): fabric %s, persistence %s, logs %s\n",
              unsigned{options.replica.value}, address.c_str(), getpid(),
              std::string(config::name(options.fabric)).c_str(),
              std::string(config::name(options.persistence)).c_str(), names.c_str());
  std::fflush(stdout);
}

Exit say_created(const std::filesystem::path& data, bool json) {
  if (json) {
    print_json({{"ok", true}, {"directory", data.string()}});
  } else {
    std::printf("the regions are made in %s: start the node without --create\n", data.c_str());
  }
  return Exit::ok;
}

// Only reads files, and changes nothing.
Exit check_node(const EngineOptions& file, bool json) {
  const auto in_force = engine::options_in_force(file);
  if (!in_force) return report(in_force.error(), json);
  const EngineOptions& options = *in_force;
  for (const LogOptions& log : options.logs) {
    const auto own = engine::superblock_at(engine::region_path(options.directory, log.name));
    if (!own || own->ring_bytes == log.ring_bytes ||
        engine::read_record(file.directory).value_or(catalogue::Record{}).catalogue.version != 0)
      continue;
    return report({Code::invalid, formatted("log '{}' has a ring of {}: write that as ring_bytes, "
                                            "and enlarge it by caisson log resize",
                                            log.name, config::bytes_text(own->ring_bytes))},
                  json);
  }
  if (const auto sound = links::check_certificates(options); !sound) {
    return report(sound.error(), json);
  }
  const std::string understood = config::to_toml(options);
  if (json) {
    print_json({{"ok", true}, {"configuration", understood}});
  } else {
    std::printf("%s", understood.c_str());
  }
  return Exit::ok;
}

// The engine would warn that it does not serve the port of the metrics.
EngineOptions as_node(EngineOptions options) {
  options.server.enabled = true;
  options.metrics.port = 0;
  return options;
}

bool is_created(const EngineOptions& options) {
  const auto has_region = [&](const LogOptions& log) {
    return engine::may_exist(engine::region_path(options.directory, log.name));
  };
  return engine::may_exist(engine::heartbeat_path(options.directory)) ||
         engine::may_exist(engine::record_path(options.directory)) ||
         (std::ranges::all_of(options.logs, has_region) &&
          !engine::may_exist(engine::creation_mark_path(options.directory)));
}

bool is_asked_to_end() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

// An empty node joins once its cluster answers, or starts once an operator has made its regions.
// closed: a signal has ended the wait.
Result<void> join_if_empty(const EngineOptions& options, const std::string& file) {
  if (is_created(options)) return {};
  constexpr int kLooksUntilSaid = 40;
  int looks = 0;
  const auto go_on = [&] {
    if (++looks == kLooksUntilSaid) {
      std::fprintf(
          stderr,
          "caisson: this node is empty, and waits for a node that has data. If the cluster "
          "is new, found it once, on each of its voters: caisson node --config %s --create "
          "--no-start\n",
          shell_word(file).c_str());
    }
    // The command that makes the regions holds the lock until it has ended.
    const bool ready =
        is_created(options) && !engine::NodeLock::taken(options.directory).value_or(false);
    return !ready && !is_asked_to_end();
  };
  const auto say = [](const Error& why) {
    std::fprintf(stderr, "caisson: %s\n", why.message.c_str());
  };
  const auto founded = links::await_founded_cluster(options, go_on, say);
  if (!founded) return tl::unexpected(founded.error());
  if (is_asked_to_end()) return fail(Code::closed, "this node was stopped while it was empty");
  if (!*founded) return {};
  std::fputs(
      "caisson: this empty node joins without a vote: admit it (caisson member add, or member "
      "replace)\n",
      stderr);
  return Engine::create(options, Engine::Creation::joining);
}

// Without its store, a replica would let the log be trimmed beyond its snapshot.
Result<void> expect_no_store(const EngineOptions& node) {
  for (const LogOptions& log : node.logs) {
    const std::string note = recipes::note_path(recipes::CheckpointKind::snapshot, node, log.name);
    const auto found = recipes::find_directory(recipes::CheckpointKind::snapshot, node, log.name);
    if (!found || found->empty()) continue;
    return fail(
        Code::unsupported,
        formatted(
            "log '{}' holds a store, so start its program in place of caisson node; the regions "
            "are ready for that. If the log holds no store any more, move {} away, and delete {}",
            log.name, *found, note));
  }
  return {};
}

void refresh(engine::EngineImpl& node, const std::string& file, uint16_t metrics_port) {
  node.refresh();
  if (const auto now = config::load_config(file)) {
    if (now->metrics.port != metrics_port)
      node.say(true, "the reload has not applied metrics.port: that needs a restart");
    node.steward().reload(as_node(*now));
  } else {
    std::fprintf(stderr, "the file is not reloaded, and the peers keep their addresses: %s\n",
                 now.error().message.c_str());
  }
}

Exit run_node(const NodeOptions& options, bool json) {
  links::raise_open_files();
  const sigset_t signals = hold_back_signals();
  auto engine_options = config::load_config(options.configuration);
  if (!engine_options) return report(engine_options.error(), json);
  if (options.check) return check_node(*engine_options, json);
  if (engine_options->inline_poller)
    return report({Code::unsupported,
                   "an inline poller needs an application that runs it: set poller.inline = false"},
                  json);
  if (options.no_start) engine_options->metrics.port = 0;
  const auto monitor = NodeMonitor::start(*engine_options);
  if (!monitor) return report(monitor.error(), json);
  const uint16_t metrics_port = engine_options->metrics.port;
  engine_options = as_node(*engine_options);
  const std::filesystem::path data = engine_options->directory;
  if (options.create) {
    // Checked before anything is made, because --create is refused once regions exist.
    if (const auto sound = links::check_certificates(*engine_options); !sound) {
      return report(sound.error(), json);
    }
    const auto creation = options.join ? Engine::Creation::joining : Engine::Creation::founding;
    if (const auto created = Engine::create(*engine_options, creation); !created) {
      return report(with_missing_right(created.error(), data, Right::write), json);
    }
  }
  const auto prepared = options.readmit ? readmit_node(options.configuration)
                        : options.create_if_empty
                            ? join_if_empty(*engine_options, options.configuration)
                            : Result<void>();
  if (!prepared && prepared.error().code == Code::closed && !options.readmit) return Exit::ok;
  if (!prepared) return report(with_missing_right(prepared.error(), data, Right::write), json);
  if (options.no_start) return say_created(data, json);
  if (const auto plain = expect_no_store(*engine_options); !plain)
    return report(plain.error(), json);
  auto engine = Engine::open(*engine_options);
  if (!engine && options.create)
    engine.error().message += ". The regions are made: start the node again without --create";
  if (!engine) return report(with_missing_right(engine.error(), data, Right::write), json);
  auto watch = std::make_optional<NodeMonitor::Watch>(**monitor, **engine);
  say_ready(engine::EngineAccess::of(**engine).options(), json);
  const bool hands_over = await_end(signals, options.with_parent, [&] {
    refresh(engine::EngineAccess::of(**engine), options.configuration, metrics_port);
  });
  if (hands_over) engine::EngineAccess::of(**engine).hand_over_all(kHandOverWithinNs);
  watch.reset();
  (*engine)->close();
  return Exit::ok;
}

}  // namespace

void add_node(Commands& commands) {
  auto options = std::make_shared<NodeOptions>();
  CLI::App* command = commands.add(
      commands.app, "node", "run one replica in the foreground",
      "  caisson node --config D/replica-1/node.toml\n"
      "  caisson node --config node.toml --create-if-empty    the same line for each start\n"
      "  caisson node --config node.toml --check       only read the file\n"
      "  caisson node --config node.toml --create      first make its regions, once, "
      "with the cluster\n"
      "  caisson node --config node.toml --create --join      the replica has lost its "
      "regions: make empty ones\n\n"
      "Prints one line once the replica takes part; with --json an object.\n"
      "SIGTERM and SIGINT close the replica cleanly; after SIGTERM a leader hands over first. "
      "After SIGHUP it reopens its log "
      "file, takes new certificates, peers and rights, and logs each change that needs a restart.\n"
      "After --join, admit the replica with caisson member replace, or without a vote with "
      "caisson member add.\n",
      options, run_node);
  command
      ->add_option("--config", options->configuration,
                   "TOML file, see docs/reference/configuration.md")
      ->required();
  command->add_flag("--create", options->create,
                    "create the replica's regions; refused if they exist");
  command
      ->add_flag("--join", options->join,
                 "with --create: make empty regions, for a replica that is admitted later")
      ->needs("--create");
  command
      ->add_flag("--no-start", options->no_start,
                 "with --create: end once the regions are made, so that a service can run the node")
      ->needs("--create");
  command
      ->add_flag("--check", options->check, "start nothing; check the configuration, and print it")
      ->excludes("--create");
  command
      ->add_flag("--create-if-empty", options->create_if_empty,
                 "without regions: wait until the cluster answers, and join it without a vote; or "
                 "until --create --no-start has made them")
      ->excludes("--create");
  command
      ->add_flag("--readmit", options->readmit,
                 "after a takeover or a recovery: first do what caisson member readmit does")
      ->excludes("--create");
  command->add_flag("--with-parent", options->with_parent,
                    "also close when the process that started this one has ended");
}

}  // namespace caisson::tools
