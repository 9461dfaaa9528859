// SPDX-License-Identifier: BSD-3-Clause
#include "core/feed/feed_format.hpp"

#include <algorithm>
#include <cstring>

#include "base/plain_text.hpp"
#include "base/text.hpp"
#include "core/control/wire_code.hpp"
#include "core/feed/feed.pb.h"

namespace caisson::feed {

namespace {

constexpr size_t kMessageBytesMax = 1000;
constexpr size_t kNameBytesMax = 64;
constexpr size_t kAddressBytesMax = 300;
constexpr uint64_t kUnheardMsMax = uint64_t{1} << 40;

tl::unexpected<Error> refuse(std::string_view what) {
  return fail(Code::invalid,
              formatted("the other side sends no {} of a mirror's feed: is it caisson?", what));
}

template <class Message>
std::string framed(Kind kind, uint64_t number, const Message& message) {
  std::string frame(sizeof(Prefix), '\0');
  (void)message.AppendToString(&frame);  // fails only above 2 GiB
  const Prefix prefix{static_cast<uint32_t>(frame.size() - sizeof(Prefix)), kind, 0, number, 0};
  std::memcpy(frame.data(), &prefix, sizeof prefix);
  return frame;
}

template <class Message>
bool parse(Bytes body, Message& out) {
  return body.size() <= kBodyBytesMax &&
         out.ParseFromArray(body.data(), static_cast<int>(body.size()));
}

void put(const log::Cursor& cursor, pb::Cursor& out) {
  out.set_position(cursor.position.value);
  out.set_end(cursor.end.value);
  out.set_term(cursor.term.value);
  out.set_chain(cursor.chain);
}

bool sound(const pb::Cursor& in) {
  return in.position() < log::kNumberMax && in.end() < log::kNumberMax &&
         in.end() % log::kEntryAlignBytes == 0;
}

log::Cursor cursor_of(const pb::Cursor& in) {
  return {Position{in.position()}, Offset{in.end()}, Term{in.term()}, in.chain()};
}

void put(const ClusterNews& news, pb::ClusterNews& out) {
  out.set_version(news.version);
  for (const config::Ban& ban : news.bans) {
    pb::Ban& row = *out.add_bans();
    row.set_who(ban.who);
    row.set_spared_key(ban.spared_key);
  }
  for (const std::string& address : news.addresses) out.add_addresses(address);
  for (const LogReaders& log : news.logs) {
    pb::LogReaders& row = *out.add_logs();
    row.set_log(log.log);
    for (const std::string& name : log.readers) row.add_readers(name);
  }
  for (const std::string& name : news.administrators) out.add_administrators(name);
  out.set_next_log(news.next_log);
}

std::optional<ClusterNews> cluster_news_of(const pb::State& in) {
  if (!in.has_cluster()) return std::nullopt;
  ClusterNews news;
  news.version = in.cluster().version();
  for (const pb::Ban& row : in.cluster().bans()) news.bans.push_back({row.who(), row.spared_key()});
  for (const std::string& address : in.cluster().addresses())
    news.addresses.push_back(plain_text(address, kAddressBytesMax));
  for (const pb::LogReaders& row : in.cluster().logs())
    news.logs.push_back(
        {row.log(), std::vector<std::string>(row.readers().begin(), row.readers().end())});
  news.administrators.assign(in.cluster().administrators().begin(),
                             in.cluster().administrators().end());
  news.next_log = in.cluster().next_log();
  return news;
}

}  // namespace

Result<Frame> frame_at(Bytes bytes) {
  Frame frame;
  if (bytes.size() < sizeof(Prefix)) return fail(Code::not_yet, {});
  std::memcpy(&frame.prefix, bytes.data(), sizeof(Prefix));
  if (frame.prefix.body_bytes > kBodyBytesMax) {
    return fail(Code::too_large,
                formatted("the other side sends a frame of {} bytes: is it caisson?",
                          frame.prefix.body_bytes));
  }
  if (bytes.size() - sizeof(Prefix) < frame.prefix.body_bytes) return fail(Code::not_yet, {});
  frame.body = bytes.subspan(sizeof(Prefix), frame.prefix.body_bytes);
  return frame;
}

std::string encode(uint64_t number, const Ask& ask) {
  pb::Ask out;
  out.set_want(static_cast<uint32_t>(ask.want));
  out.set_log(ask.log);
  out.set_log_name(ask.log_name);
  put(ask.after, *out.mutable_after());
  out.set_past(ask.past);
  out.set_beat_us(ask.beat_us);
  out.set_reader(ask.reader);
  out.set_reads_level(ask.reads_level);
  return framed(Kind::ask, number, out);
}

std::string encode(uint64_t number, const State& state) {
  pb::State out;
  out.set_verdict(control::code_to_wire(state.verdict));
  out.set_message(state.message);
  put(state.oldest, *out.mutable_oldest());
  put(state.newest, *out.mutable_newest());
  out.set_depth(state.news.depth);
  out.set_leader(state.news.leader.value);
  out.set_leads(state.leads);
  out.set_log_committed(state.news.committed.value);
  out.set_log_end(state.news.committed_end.value);
  out.set_knows_readers(state.news.readers.has_value());
  if (state.news.readers) {
    for (const std::string& name : *state.news.readers) out.add_readers(name);
  }
  out.set_readers_of_mirror(state.news.readers_of_mirror);
  if (state.news.dropped) out.set_log_first(state.news.dropped->value + 1);
  out.set_exposable_bytes(state.exposable_bytes);
  out.set_exposure(state.exposure);
  out.mutable_path()->Assign(state.news.path.begin(), state.news.path.end());
  if (state.cluster) put(*state.cluster, *out.mutable_cluster());
  out.set_format_level(state.format_level);
  return framed(Kind::state, number, out);
}

std::string encode(const Report& report) {
  pb::Report out;
  for (const monitoring::MirrorLag& mirror : report) {
    pb::Lag& row = *out.add_mirrors();
    row.set_name(mirror.name);
    row.set_source(mirror.source);
    row.set_through(mirror.through.value);
    row.set_behind_entries(mirror.behind_entries);
    row.set_behind_bytes(mirror.behind_bytes);
    row.set_unheard_ms(mirror.unheard_ms);
  }
  return framed(Kind::report, 0, out);
}

Result<Ask> decode_ask(Bytes body) {
  pb::Ask in;
  if (!parse(body, in) || in.want() > static_cast<uint32_t>(Want::expose) || !sound(in.after()))
    return refuse("Ask");
  return Ask{static_cast<Want>(in.want()),
             in.log(),
             plain_text(in.log_name(), kNameBytesMax),
             cursor_of(in.after()),
             in.past(),
             in.beat_us(),
             in.reader(),
             std::max(in.reads_level(), log::kFormatLevelMin)};
}

Result<State> decode_state(Bytes body) {
  pb::State in;
  if (!parse(body, in) || !sound(in.oldest()) || !sound(in.newest()) || in.leader() > kReplicaIdMax)
    return refuse("State");
  const auto verdict = control::code_from_wire(in.verdict());
  if (!verdict || static_cast<uint32_t>(in.path_size()) > kDepthMax) return refuse("State");
  if (in.cluster().addresses_size() > int{kReplicaIdMax}) return refuse("State");
  News news{in.depth(), ReplicaId{static_cast<uint8_t>(in.leader())}, Position{in.log_committed()},
            Offset{in.log_end()}, std::nullopt};
  if (in.knows_readers()) news.readers.emplace(in.readers().begin(), in.readers().end());
  news.path.assign(in.path().begin(), in.path().end());
  news.readers_of_mirror = in.readers_of_mirror();
  if (in.log_first() != 0) news.dropped = Position{in.log_first() - 1};
  return State{*verdict,
               plain_text(in.message(), kMessageBytesMax),
               cursor_of(in.oldest()),
               cursor_of(in.newest()),
               std::move(news),
               in.leads(),
               in.exposable_bytes(),
               in.exposure(),
               cluster_news_of(in),
               std::max(in.format_level(), log::kFormatLevelMin)};
}

Result<Report> decode_report(Bytes body) {
  pb::Report in;
  if (!parse(body, in) || static_cast<size_t>(in.mirrors_size()) > kMirrorsListedMax)
    return refuse("Report");
  Report report;
  report.reserve(static_cast<size_t>(in.mirrors_size()));
  for (const pb::Lag& row : in.mirrors()) {
    if (row.name().empty() || row.unheard_ms() > kUnheardMsMax) return refuse("Report");
    report.push_back({plain_text(row.name(), kNameBytesMax),
                      plain_text(row.source(), kAddressBytesMax), Position{row.through()},
                      row.behind_entries(), row.behind_bytes(), row.unheard_ms()});
  }
  return report;
}

}  // namespace caisson::feed
