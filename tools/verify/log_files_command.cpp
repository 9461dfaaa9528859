// SPDX-License-Identifier: BSD-3-Clause
// `log verify` and `log dump`: read the files of a stopped replica, and change nothing.
#include <cinttypes>
#include <cstdio>

#include "base/text.hpp"
#include "core/config/config.hpp"
#include "tools/commands.hpp"
#include "tools/shared/command.hpp"
#include "tools/shared/encoding.hpp"
#include "tools/verify/verify.hpp"
#include "tools/verify/verify_segments.hpp"

namespace caisson::tools {

namespace {

struct LogVerifyOptions {
  std::string path;
};

struct DumpOptions {
  std::string path;
  uint64_t from = 0;
  uint64_t to = UINT64_MAX;
  uint64_t preview_bytes = 60;
};

std::string_view verdict_name(Verdict verdict) {
  switch (verdict) {
    case Verdict::sound: return "sound";
    case Verdict::unfinished: return "unfinished";
    case Verdict::damaged: return "damaged";
  }
  return "damaged";
}

Exit exit_of(Verdict verdict) {
  switch (verdict) {
    case Verdict::sound: return Exit::ok;
    case Verdict::unfinished: return Exit::unfinished;
    case Verdict::damaged: return Exit::damaged;
  }
  return Exit::damaged;
}

std::string_view kind_name(uint8_t kind) {
  switch (static_cast<log::Kind>(kind)) {
    case log::Kind::data: return "data";
    case log::Kind::noop: return "noop";
    case log::Kind::view: return "view";
    case log::Kind::term_start: return "term_start";
    case log::Kind::session: return "session";
    case log::Kind::checkpoint: return "checkpoint";
    case log::Kind::receipt: return "receipt";
    case log::Kind::name: return "name";
    case log::Kind::repeat: return "repeat";
  }
  return "unknown";
}

Json voters_of(const log::Superblock& superblock) {
  Json voters = Json::array();
  for_each(superblock.membership.voters, [&](ReplicaId id) { voters.push_back(id.value); });
  return voters;
}

Json slots_object(const LogReport& report) {
  Json slots = Json::object();
  for (size_t i = 0; i < report.slots.size(); ++i) {
    const SlotReport& slot = report.slots[i];
    Json row{{"valid", slot.valid}};
    if (slot.valid) {
      row["generation"] = slot.generation;
    } else {
      row["reason"] = slot.what;
    }
    slots[i == 0 ? "a" : "b"] = row;
  }
  return slots;
}

Json report_object(const std::string& file, const LogReport& report) {
  Json terms = Json::array();
  for (const log::TermRun& run : report.terms) {
    terms.push_back({{"term", run.term.value}, {"first", run.first.value}});
  }
  const log::Superblock& superblock = report.superblock;
  Json object{{"ok", report.verdict == Verdict::sound},
              {"verdict", verdict_name(report.verdict)},
              {"file", file},
              {"cluster", config::to_hex(superblock.identity.cluster)},
              {"log", superblock.identity.log},
              {"replica", superblock.replica.value},
              {"incarnation", superblock.incarnation.value},
              {"ring_bytes", report.ring_bytes},
              {"superblock", slots_object(report)},
              {"promised_term", superblock.promised.value},
              {"view", superblock.membership.view.value},
              {"voters", voters_of(superblock)},
              {"trimmed", superblock.trim.position.value},
              {"tail", report.tail.position.value},
              {"committed_up_to", report.committed.value},
              {"entries", report.entries},
              {"data_entries", report.data_entries},
              {"payload_bytes", report.payload_bytes},
              {"terms", terms},
              {"exit_code", static_cast<int>(exit_of(report.verdict))}};
  if (report.verdict != Verdict::sound) {
    object["position"] = report.position.value;
    object["reason"] = report.reason;
  }
  return object;
}

void print_report(const std::string& file, const LogReport& report) {
  std::printf("%s\n", file.c_str());
  for (size_t i = 0; i < report.slots.size(); ++i) {
    const SlotReport& slot = report.slots[i];
    std::printf(
        "  superblock %c       %s\n", i == 0 ? 'A' : 'B',
        slot.valid ? (formatted("generation {}", slot.generation)).c_str() : slot.what.c_str());
  }
  std::printf("  replica            %u of log %" PRIu64 ", cluster %s\n",
              unsigned{report.superblock.replica.value}, report.superblock.identity.log,
              config::to_hex(report.superblock.identity.cluster).c_str());
  std::printf("  entries            %" PRIu64 " behind the trim point %" PRIu64 ", %" PRIu64
              " of them data (%s)\n",
              report.entries, report.superblock.trim.position.value, report.data_entries,
              human_bytes(static_cast<double>(report.payload_bytes)).c_str());
  std::printf("  terms              %zu, the last one %" PRIu64 "; promised %" PRIu64 "\n",
              report.terms.size(), report.tail.term.value, report.superblock.promised.value);
  std::printf("  tail               %" PRIu64 "\n", report.tail.position.value);
  std::printf("  committed up to    %" PRIu64 "\n", report.committed.value);
  std::printf("%s%s%s\n", std::string(verdict_name(report.verdict)).c_str(),
              report.reason.empty() ? "" : ": ", report.reason.c_str());
}

Exit verify_segments(const std::string& path, bool json) {
  const auto found = examine_segments(path);
  if (!found) return report(found.error(), json);
  const std::string cluster = config::to_hex(found->log.cluster);
  if (json) {
    print_json({{"ok", found->verdict == Verdict::sound},
                {"verdict", verdict_name(found->verdict)},
                {"file", path},
                {"cluster", cluster},
                {"log", found->log.log},
                {"segments", found->segments},
                {"first", found->first.value},
                {"tail", found->last.value},
                {"entries", found->entries},
                {"data_entries", found->data_entries},
                {"payload_bytes", found->payload_bytes},
                {"findings", found->findings},
                {"exit_code", static_cast<int>(exit_of(found->verdict))}});
    return exit_of(found->verdict);
  }
  std::string text = formatted(
      "{}\n  segments           {} of log {}, cluster {}\n  entries            {} to {}, {} of "
      "them data ({})\n",
      path, found->segments, found->log.log, cluster, found->first, found->last,
      found->data_entries, human_bytes(static_cast<double>(found->payload_bytes)));
  for (const std::string& finding : found->findings) text += "  " + finding + "\n";
  std::printf("%s%s%s\n", text.c_str(), std::string(verdict_name(found->verdict)).c_str(),
              found->verdict == Verdict::damaged
                  ? ": a running node fetches such entries from its peers"
                  : "");
  return exit_of(found->verdict);
}

Exit run_log_verify(const LogVerifyOptions& options, bool json) {
  if (names_segments(options.path)) return verify_segments(options.path, json);
  const auto file = find_region_file(options.path);
  if (!file) return report(file.error(), json);
  const auto region = open_offline(*file);
  if (!region) return report(region.error(), json);
  auto judged = examine_log(**region);
  if (!judged) return report(judged.error(), json);
  const auto slots = examine_slots(*file);
  if (!slots) return report(slots.error(), json);
  judged->slots = *slots;
  if (json) {
    print_json(report_object(file->string(), *judged));
  } else {
    print_report(file->string(), *judged);
  }
  return exit_of(judged->verdict);
}

void dump_entry(const log::EntryHeader& header, std::span<const std::byte> payload,
                const DumpOptions& options, bool json) {
  if (json) {
    Json row{{"position", header.position},
             {"term", header.term},
             {"kind", kind_name(header.kind)},
             {"view", header.view},
             {"batch_end", (header.flags & log::kFlagBatchEnd) != 0},
             {"client", header.client},
             {"client_id", std::to_string(header.client)},
             {"incarnation", header.incarnation},
             {"sequence", header.sequence},
             {"chain", header.chain},
             {"committed_when_sealed", log::commit_hint(header).value},
             {"payload_bytes", header.payload_bytes}};
    add_payload(row, payload);
    print_json(row);
    return;
  }
  std::printf("%10" PRIu64 "  term %-6" PRIu64 " %-10s %c %8u B  %016" PRIx64 "/%u/%" PRIu64
              "  %s\n",
              header.position, header.term, std::string(kind_name(header.kind)).c_str(),
              (header.flags & log::kFlagBatchEnd) != 0 ? '.' : '+', header.payload_bytes,
              header.client, header.incarnation, header.sequence,
              printable(payload, static_cast<size_t>(options.preview_bytes)).c_str());
}

Exit dump_segments(const DumpOptions& options, const Visit& dump, bool json) {
  const auto found = examine_segments(options.path, Position{options.from}, dump);
  if (!found) return report(found.error(), json);
  std::fflush(stdout);
  for (const std::string& finding : found->findings)
    std::fprintf(stderr, "caisson: %s\n", finding.c_str());
  return exit_of(found->verdict);
}

Exit run_dump(const DumpOptions& options, bool json) {
  const Visit dump = [&](const log::EntryHeader& header, auto payload) {
    if (header.position > options.to) return false;
    if (header.position >= options.from) dump_entry(header, payload, options, json);
    return true;
  };
  if (names_segments(options.path)) return dump_segments(options, dump, json);
  const auto file = find_region_file(options.path);
  if (!file) return report(file.error(), json);
  const auto region = open_offline(*file);
  if (!region) return report(region.error(), json);
  const auto judged = examine_log(**region, dump);
  if (!judged) return report(judged.error(), json);
  if (judged->verdict != Verdict::sound) {
    std::fflush(stdout);
    std::fprintf(stderr, "caisson: %s: %s\n", std::string(verdict_name(judged->verdict)).c_str(),
                 judged->reason.c_str());
  }
  return exit_of(judged->verdict);
}

}  // namespace

void add_log_files(Commands& commands) {
  CLI::App* group =
      commands.app.add_subcommand("log", "create, change and remove logs, and look at their files");
  group->require_subcommand(1);
  add_log_changes(commands, *group);
  auto verify = std::make_shared<LogVerifyOptions>();
  CLI::App* command = commands.add(
      *group, "verify",
      "check superblocks, chain, terms and positions; print how far it is committed",
      "  caisson log verify D/replica-2/data\n"
      "  caisson log verify D/replica-2/archive/main\n"
      "  caisson log verify D/replica-2/data/logs/main/region --json\n\n"
      "Exit code 0: sound. 2: a torn or unfinished tail, normal after a crash. 3: damaged.\n",
      verify, run_log_verify);
  command->add_option("path", verify->path, "a region or a segment, or a directory that holds them")
      ->required();

  auto dump = std::make_shared<DumpOptions>();
  command = commands.add(*group, "dump", "print the entries of a region, or of an archive",
                         "  caisson log dump D/replica-2/data --from 100 --to 120\n"
                         "  caisson log dump D/replica-2/data --json | jq .kind\n\n"
                         "With --json: one object a line. A payload that is UTF-8 stands in "
                         "\"payload\", any other in\n"
                         "\"payload_base64\".\n",
                         dump, run_dump);
  command->add_option("path", dump->path, "a region or a segment, or a directory that holds them")
      ->required();
  command->add_option("--from", dump->from, "first position");
  command->add_option("--to", dump->to, "last position");
  command->add_option("--preview", dump->preview_bytes, "payload bytes shown for people")
      ->capture_default_str();
}

}  // namespace caisson::tools
