// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/stamps.hpp"

#include <algorithm>

#include "recipes/feed.hpp"
#include "recipes/rules/recovery_line.hpp"

namespace caisson::recipes {

namespace {

constexpr std::string_view kStampMagic = "\xca\x16\x01";

template <class Counts>
void raise_to(Counts& own, const Counts& other) {
  for (const auto& [name, count] : other) own[name] = std::max(own[name], count);
}

Result<void> read_causes(const Log& log, Subscription& entries, Position end, RecoveryLine& line,
                         Deadline& deadline) {
  while (entries.passed() < end) {
    Entry entry;
    const Code code = entries.next_wait(entry, kMillisecondNs);
    if (code == Code::ok) {
      if (const auto stamped = unstamp(entry.payload))
        line.feed(log.name(), entry.position, stamped->stamp.causes);
    } else if (code != Code::timed_out || deadline.passed()) {
      return of_log(log, {code, "its entries cannot be read: " + std::string(name(code))});
    }
  }
  return {};
}

}  // namespace

bool happened_before(const Stamp& earlier, const Stamp& later) {
  return earlier.vector != later.vector &&
         std::ranges::all_of(earlier.vector, [&](const auto& each) {
           const auto found = later.vector.find(each.first);
           return found != later.vector.end() && found->second >= each.second;
         });
}

std::optional<Stamped> unstamp(std::span<const std::byte> entry) {
  if (!as_text(entry).starts_with(kStampMagic)) return std::nullopt;
  Decoder decoder(as_text(entry).substr(kStampMagic.size()));
  Stamped stamped;
  if (!decoder(stamped.stamp)) return std::nullopt;
  stamped.payload = decoder.rest();
  return stamped;
}

const Stamp& Clock::tick() {
  ++now_.lamport;
  ++now_.vector[process_];
  return now_;
}

void Clock::observe(const std::string& log, Position position, const Stamp& stamp) {
  now_.lamport = std::max(now_.lamport, stamp.lamport);
  raise_to(now_.vector, stamp.vector);
  raise_to(now_.causes, stamp.causes);
  now_.causes[log] = std::max(now_.causes[log], position);
}

Completion Clock::append(const Log& log, Appender& appender, std::string_view payload,
                         uint64_t timeout_ns) {
  const std::string entry = std::string(kStampMagic) + encode(tick()) + std::string(payload);
  const Completion done = appender.append(as_bytes(entry), {.timeout_ns = timeout_ns});
  if (done.code == Code::ok) observe(log.name(), done.position);
  return done;
}

std::string_view Clock::read(const Log& log, const Entry& entry) {
  const Stamped stamped = unstamp(entry.payload).value_or(Stamped{{}, as_text(entry.payload)});
  observe(log.name(), entry.position, stamped.stamp);
  return stamped.payload;
}

// The entries that were committed at one moment are a consistent cut. Such a moment lies between
// two rounds of read points, so only the entries between the rounds have to be read.
Result<Cut> consistent_cut(std::span<Log* const> logs, uint64_t timeout_ns) {
  Deadline deadline(timeout_ns);
  std::vector<std::unique_ptr<Subscription>> subscriptions;
  Cut cut;
  for (Log* const log : logs) {
    if (!cut.try_emplace(log->name()).second)
      return of_log(*log, {Code::invalid, "it occurs twice in the cut: name each log once"});
    auto entries =
        log->read_point(ReadPath::leader, deadline.left_ns()).and_then([&](Position first) {
          return log->subscribe(first + 1);
        });
    if (!entries) return tl::unexpected(entries.error());
    subscriptions.push_back(std::move(*entries));
  }
  for (Log* const log : logs) {
    const auto end = log->read_point(ReadPath::leader, deadline.left_ns());
    if (!end) return tl::unexpected(end.error());
    cut[log->name()] = *end;
  }
  RecoveryLine line;
  for (size_t i = 0; i < logs.size(); ++i) {
    const auto read =
        read_causes(*logs[i], *subscriptions[i], cut[logs[i]->name()], line, deadline);
    if (!read) return tl::unexpected(read.error());
  }
  return line.at_most(cut);
}

}  // namespace caisson::recipes
