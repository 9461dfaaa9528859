// SPDX-License-Identifier: BSD-3-Clause
#include "tools/verify/verify_segments.hpp"

#include <algorithm>

#include "base/text.hpp"
#include "core/archive/holes.hpp"
#include "core/archive/lineage.hpp"
#include "core/archive/segment_reader.hpp"

namespace caisson::tools {

namespace {

class SegmentJudge {
 public:
  SegmentJudge(archive::Folder& folder, Position from, const Visit& visit)
      : folder_(folder), from_(from), visit_(visit) {}

  void note(Verdict verdict, std::string finding) {
    report.verdict = std::max(report.verdict, verdict);
    report.findings.push_back(std::move(finding));
  }
  // False: `visit` has ended the reading.
  bool read(const archive::Segment& segment, const std::string& name, bool is_last);

  SegmentsReport report;

 private:
  void judge_file(const archive::File& file, const archive::Segment& segment,
                  const std::string& name, bool is_last);

  archive::Folder& folder_;
  const Position from_;
  const Visit& visit_;
};

void SegmentJudge::judge_file(const archive::File& file, const archive::Segment& segment,
                              const std::string& name, bool is_last) {
  const uint64_t beyond_bytes =
      file.bytes().value_or(0) - segment.summary.place_of(segment.summary.last.end);
  if ((segment.damaged && segment.finished) || !archive::points_of(file, segment)) {
    note(Verdict::damaged, name + ": its label or its index is corrupt");
  } else if (const auto all = archive::read_past_holes(file, segment);
             all && all->end.position > segment.end.position + 1) {
    note(Verdict::damaged, formatted("{}: entry {} is corrupt, and entries follow it through {}",
                                     name, segment.end.position + 1, all->end.position));
  } else if (!segment.finished && beyond_bytes != 0) {
    const bool torn = is_last && beyond_bytes <= archive::kUnflushedBytesMax;
    note(torn ? Verdict::unfinished : Verdict::damaged,
         formatted("{}: the {} bytes after entry {} are {}", name, beyond_bytes,
                   segment.summary.last.position, torn ? "no whole entry" : "corrupt"));
  }
}

bool SegmentJudge::read(const archive::Segment& segment, const std::string& name, bool is_last) {
  auto file = folder_.open(name, archive::Folder::Use::read);
  if (!file) {
    note(Verdict::damaged, file.error().message);
    return true;
  }
  judge_file(**file, segment, name, is_last);
  archive::SegmentReader reader(std::move(*file), segment);
  Code code = reader.seek(Position{std::max(segment.before() + 1, from_).value - 1});
  for (log::EntryView entry; code == Code::ok && (code = reader.next(entry)) == Code::ok;) {
    if (visit_ && !visit_(entry.header, entry.payload)) return false;
    ++report.entries;
    if (entry.header.kind != static_cast<uint8_t>(log::Kind::data)) continue;
    ++report.data_entries;
    report.payload_bytes += entry.payload.size();
  }
  if (code == Code::damaged)
    note(Verdict::damaged,
         formatted("{}: entry {} is corrupt", name, reader.cursor().position + 1));
  return true;
}

// Also one that was set aside, whose name goes on after that of the segment.
bool names_one_segment(const std::filesystem::path& path) {
  const std::string name = path.filename();
  return archive::position_before(name.substr(0, archive::segment_name({}).size())).has_value();
}

Result<SegmentsReport> examine_one(const std::filesystem::path& path, Position from,
                                   const Visit& visit) {
  const std::string name = path.filename();
  const auto folder = archive::folder_at(std::filesystem::absolute(path).parent_path());
  const auto file = folder->open(name, archive::Folder::Use::read);
  if (!file) return tl::unexpected(file.error());
  const auto found = archive::examine(**file);
  if (!found && found.error().code != Code::damaged) return tl::unexpected(found.error());
  SegmentJudge judge(*folder, from, visit);
  if (!found) {
    judge.note(Verdict::damaged, name + ": " + found.error().message);
    return judge.report;
  }
  judge.report.log = found->log;
  judge.report.segments = 1;
  judge.report.first = found->segment.before() + 1;
  judge.report.last = found->segment.end.position;
  if (judge.report.last >= from) (void)judge.read(found->segment, name, true);
  return judge.report;
}

}  // namespace

bool names_segments(const std::filesystem::path& path) {
  if (names_one_segment(path)) return true;
  const auto names = archive::folder_at(path)->names().value_or(std::vector<std::string>());
  return std::ranges::any_of(
      names, [](const std::string& name) { return archive::position_before(name).has_value(); });
}

Result<SegmentsReport> examine_segments(const std::filesystem::path& path, Position from,
                                        const Visit& visit) {
  if (names_one_segment(path)) return examine_one(path, from, visit);
  const auto folder = archive::folder_at(path);
  const auto inventory = archive::take_inventory(*folder, std::nullopt);
  if (!inventory) return tl::unexpected(inventory.error());
  SegmentJudge judge(*folder, from, visit);
  for (const auto& [name, why] : inventory->unreadable)
    judge.note(Verdict::damaged, name + ": " + why.message);
  const archive::Segments& all = inventory->segments;
  if (all.empty()) return judge.report;

  const archive::Segments proven = archive::trace(*folder, all, all.back().end).proven;
  judge.report.log = inventory->log.value_or(LogIdentity{});
  judge.report.segments = all.size();
  judge.report.first = proven.front().before() + 1;
  judge.report.last = proven.back().end.position;
  for (const archive::Gap& gap :
       archive::gaps_of(proven, proven.back().end, all.front().before())) {
    if (std::ranges::count(proven, gap.last, &archive::Segment::end) != 0)
      continue;  // read() reports it
    judge.note(Verdict::damaged, formatted("the entries {} to {} are missing",
                                           std::max(gap.after.position, all.front().before()) + 1,
                                           gap.last.position));
  }
  for (const archive::Segment& segment : proven) {
    if (segment.end.position >= from &&
        !judge.read(segment, segment.name(), &segment == &proven.back()))
      break;
  }
  return judge.report;
}

}  // namespace caisson::tools
