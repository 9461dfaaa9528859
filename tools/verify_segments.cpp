// SPDX-License-Identifier: BSD-3-Clause
#include "tools/verify_segments.hpp"

#include <algorithm>

#include "base/text.hpp"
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
  bool read(const archive::Segment& segment, bool is_last);

  SegmentsReport report;

 private:
  void judge_file(const archive::File& file, const archive::Segment& segment, bool is_last);

  archive::Folder& folder_;
  const Position from_;
  const Visit& visit_;
};

void SegmentJudge::judge_file(const archive::File& file, const archive::Segment& segment,
                              bool is_last) {
  const uint64_t beyond_bytes =
      file.bytes().value_or(0) - segment.summary.place_of(segment.summary.last.end);
  if (segment.damaged || !archive::points_of(file, segment)) {
    note(Verdict::damaged, segment.name() + ": its label or its index is corrupt");
  } else if (!segment.finished && beyond_bytes != 0) {
    const bool torn = is_last && beyond_bytes <= archive::kUnflushedBytesMax;
    note(torn ? Verdict::unfinished : Verdict::damaged,
         formatted("{}: the {} bytes after entry {} are {}", segment.name(), beyond_bytes,
                   segment.summary.last.position, torn ? "no whole entry" : "corrupt"));
  }
}

bool SegmentJudge::read(const archive::Segment& segment, bool is_last) {
  auto file = folder_.open(segment.name(), archive::Folder::Use::read);
  if (!file) {
    note(Verdict::damaged, file.error().message);
    return true;
  }
  judge_file(**file, segment, is_last);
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
         formatted("{}: entry {} is corrupt", segment.name(), reader.cursor().position + 1));
  return true;
}

}  // namespace

bool names_segments(const std::filesystem::path& path) {
  if (archive::position_before(path.filename().string())) return true;
  const auto names = archive::folder_at(path)->names().value_or(std::vector<std::string>());
  return std::ranges::any_of(
      names, [](const std::string& name) { return archive::position_before(name).has_value(); });
}

Result<SegmentsReport> examine_segments(const std::filesystem::path& path, Position from,
                                        const Visit& visit) {
  const bool one = archive::position_before(path.filename().string()).has_value();
  const auto folder =
      archive::folder_at(one ? std::filesystem::absolute(path).parent_path() : path);
  auto inventory = archive::take_inventory(*folder, std::nullopt);
  if (!inventory) return tl::unexpected(inventory.error());
  const auto named = [&](const std::string& name) { return !one || name == path.filename(); };
  SegmentJudge judge(*folder, from, visit);
  for (const auto& [name, why] : inventory->unreadable) {
    if (named(name)) judge.note(Verdict::damaged, name + ": " + why.message);
  }
  archive::Segments all = inventory->segments;
  const Position newest = all.empty() ? Position{} : all.back().before();
  std::erase_if(all, [&](const archive::Segment& each) { return !named(each.name()); });
  if (all.empty() && judge.report.findings.empty())
    return fail(
        Code::not_found,
        path.string() +
            " is missing, or has no entries: name an archive's directory, or one of its segments");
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
    if (segment.end.position >= from && !judge.read(segment, segment.before() == newest)) break;
  }
  return judge.report;
}

}  // namespace caisson::tools
