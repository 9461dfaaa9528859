// SPDX-License-Identifier: BSD-3-Clause
#include "core/catalogue/catalogue_format.hpp"

#include <bit>
#include <nlohmann/json.hpp>
#include <set>
#include <tuple>

#include "base/json_number.hpp"
#include "base/name_hash.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"
#include "core/control/wire_code.hpp"

namespace caisson::catalogue {

namespace {

using Json = nlohmann::json;

constexpr std::string_view kFrameMagic = "\5CAT";
// A default is not stored, so it belongs to the format.
static_assert(LogSettings{}.ring_bytes == uint64_t{64} << 20);

template <class Member>
struct Field {
  constexpr Field(const char* its_name, Member its_member) : name(its_name), member(its_member) {}
  const char* name;
  Member member;
};

template <class T>
constexpr auto kFields = nullptr;
template <>
constexpr auto kFields<LogRights> =
    std::tuple{Field{"readers", &LogRights::readers}, Field{"appenders", &LogRights::appenders},
               Field{"operators", &LogRights::operators}};
template <>
constexpr auto kFields<LogSettings> =
    std::tuple{Field{"ring_bytes", &LogSettings::ring_bytes},
               Field{"quorum", &LogSettings::quorum},
               Field{"commit_quorum", &LogSettings::commit_quorum},
               Field{"retention_bytes", &LogSettings::retention_bytes},
               Field{"retention_age_ms", &LogSettings::retention_age_ms},
               Field{"archive", &LogSettings::archive},
               Field{"nodes", &LogSettings::nodes}};
template <>
constexpr auto kFields<RetentionChange> = std::tuple{
    Field{"bytes", &RetentionChange::bytes}, Field{"age_ms", &RetentionChange::age_ms},
    Field{"accept_loss", &RetentionChange::accept_loss}, Field{"reopen", &RetentionChange::reopen}};
template <>
constexpr auto kFields<Changed> =
    std::tuple{Field{"version", &Changed::version}, Field{"adopted", &Changed::adopted},
               Field{"unconfirmed", &Changed::unconfirmed}};
template <>
constexpr auto kFields<Node> = std::tuple{Field{"id", &Node::id},
                                          Field{"host", &Node::host},
                                          Field{"port", &Node::port},
                                          Field{"site", &Node::site},
                                          Field{"round_trip_us", &Node::round_trip_us},
                                          Field{"part", &Node::part},
                                          Field{"record_id", &Node::record_id},
                                          Field{"key", &Node::key},
                                          Field{"former", &Node::former}};
template <>
constexpr auto kFields<Log> = std::tuple{Field{"id", &Log::id},
                                         Field{"name", &Log::name},
                                         Field{"phase", &Log::phase},
                                         Field{"settings", &Log::settings},
                                         Field{"segment_bytes", &Log::segment_bytes},
                                         Field{"entry_bytes_max", &Log::entry_bytes_max},
                                         Field{"rights", &Log::rights},
                                         Field{"founders", &Log::founders},
                                         Field{"first_leader", &Log::first_leader},
                                         Field{"awaited", &Log::awaited},
                                         Field{"next_ring_bytes", &Log::next_ring_bytes},
                                         Field{"removed_at_s", &Log::removed_at_s}};
template <>
constexpr auto kFields<IdRange> =
    std::tuple{Field{"first", &IdRange::first}, Field{"last", &IdRange::last}};
template <>
constexpr auto kFields<Verdict> =
    std::tuple{Field{"code", &Verdict::code}, Field{"message", &Verdict::message}};
template <>
constexpr auto kFields<Receipt> =
    std::tuple{Field{"request", &Receipt::request}, Field{"version", &Receipt::version},
               Field{"log", &Receipt::log}, Field{"open", &Receipt::open},
               Field{"failure", &Receipt::failure}};
template <>
constexpr auto kFields<Catalogue> = std::tuple{Field{"cluster", &Catalogue::cluster},
                                               Field{"version", &Catalogue::version},
                                               Field{"stamp", &Catalogue::stamp},
                                               Field{"formats", &Catalogue::formats},
                                               Field{"nodes", &Catalogue::nodes},
                                               Field{"logs", &Catalogue::logs},
                                               Field{"next_id", &Catalogue::next_id},
                                               Field{"deleted", &Catalogue::deleted},
                                               Field{"administrators", &Catalogue::administrators},
                                               Field{"refused", &Catalogue::refused},
                                               Field{"usual_log", &Catalogue::usual_log},
                                               Field{"receipts", &Catalogue::receipts}};
template <>
constexpr auto kFields<Request> = std::tuple{Field{"kind", &Request::kind},
                                             Field{"id", &Request::id},
                                             Field{"log", &Request::log},
                                             Field{"settings", &Request::settings},
                                             Field{"retention", &Request::retention},
                                             Field{"node", &Request::node},
                                             Field{"who", &Request::who},
                                             Field{"right", &Request::right},
                                             Field{"forced", &Request::forced}};
template <>
constexpr auto kFields<Answer> =
    std::tuple{Field{"from", &Answer::from}, Field{"verdict", &Answer::verdict},
               Field{"changed", &Answer::changed}, Field{"busy", &Answer::busy},
               Field{"catalogue", &Answer::catalogue}};
template <>
constexpr auto kFields<LogNews> =
    std::tuple{Field{"log", &LogNews::log}, Field{"done", &LogNews::done},
               Field{"admitted", &LogNews::admitted}, Field{"problem", &LogNews::problem}};
template <>
constexpr auto kFields<Progress> =
    std::tuple{Field{"version", &Progress::version}, Field{"leads", &Progress::leads},
               Field{"logs", &Progress::logs}};
template <>
constexpr auto kFields<Message> = std::tuple{Field{"kind", &Message::kind},
                                             Field{"record_id", &Message::record_id},
                                             Field{"version", &Message::version},
                                             Field{"stamp", &Message::stamp},
                                             Field{"voters", &Message::voters},
                                             Field{"value", &Message::value},
                                             Field{"ballot", &Message::ballot},
                                             Field{"promised", &Message::promised},
                                             Field{"accepted_in", &Message::accepted_in},
                                             Field{"reopens", &Message::reopens},
                                             Field{"objection", &Message::objection},
                                             Field{"asks", &Message::asks},
                                             Field{"has_quorum", &Message::has_quorum},
                                             Field{"wall_s", &Message::wall_s},
                                             Field{"progress", &Message::progress}};
template <>
constexpr auto kFields<Record> =
    std::tuple{Field{"replica", &Record::replica},         Field{"id", &Record::id},
               Field{"catalogue", &Record::catalogue},     Field{"promised", &Record::promised},
               Field{"accepted_in", &Record::accepted_in}, Field{"accepted", &Record::accepted}};

// Enumerations are stored as their numbers.
constexpr std::tuple kLastValues{
    Quorums::flexible,     LogPhase::removed,          Part::removed,
    Request::Kind::accept, Request::Right::administer, Message::Kind::accepted};

template <class T>
concept Optional = std::is_same_v<T, std::optional<typename T::value_type>>;
template <class T>
concept List = std::is_same_v<T, std::vector<typename T::value_type>>;
template <class T>
concept HasFields = !std::is_null_pointer_v<decltype(kFields<T>)>;

template <class T>
Json json_of(const T& value) {
  Json json;
  if constexpr (std::is_same_v<T, ReplicaSet>) {
    for_each(value, [&](ReplicaId id) { json.push_back(id.value); });
  } else if constexpr (std::is_same_v<T, ReplicaId>) {
    json = value.value;
  } else if constexpr (std::is_same_v<T, Code>) {
    json = control::code_to_wire(value);
  } else {
    json = value;
  }
  return json;
}

// A tree would take much more memory than the text, and each thread's heap would keep that.
template <class T>
void add_json(const T& value, std::string& text) {
  [[maybe_unused]] const char* comma = "";
  if constexpr (Optional<T>) {
    if (value) add_json(*value, text);  // an empty one is a default, and is left out
  } else if constexpr (List<T>) {
    text += '[';
    for (const auto& each : value) add_json(each, text += std::exchange(comma, ","));
    text += ']';
  } else if constexpr (HasFields<T>) {
    const T usual{};
    const auto put = [&](const auto& field) {
      if (value.*field.member == usual.*field.member) return;
      text += formatted(R"({}"{}":)", std::exchange(comma, ","), field.name);
      add_json(value.*field.member, text);
    };
    text += '{';
    std::apply([&](const auto&... field) { (put(field), ...); }, kFields<T>);
    text += '}';
  } else {
    text += json_of(value).dump(-1, ' ', false, Json::error_handler_t::replace);
  }
}

// Throws if a value has another type, or is out of its range.
template <class T>
T value_of(const Json& json) {
  T value{};
  if constexpr (Optional<T>) {
    value = value_of<typename T::value_type>(json);
  } else if constexpr (List<T>) {
    for (const Json& each : json.get_ref<const Json::array_t&>())
      value.push_back(value_of<typename T::value_type>(each));
  } else if constexpr (std::is_same_v<T, ReplicaSet>) {
    for (const ReplicaId id : value_of<std::vector<ReplicaId>>(json)) value.add(id);
  } else if constexpr (std::is_same_v<T, ReplicaId>) {
    value.value = json_number(json, "a replica", kReplicaIdMax);
  } else if constexpr (std::is_same_v<T, Code>) {
    value = control::code_from_wire(value_of<uint32_t>(json)).value_or(Code::internal);
  } else if constexpr (HasFields<T>) {
    const auto& object = json.get_ref<const Json::object_t&>();
    const auto take = [&]<class Member>(const Field<Member T::*>& field) {
      if (const auto found = object.find(field.name); found != object.end())
        value.*field.member = value_of<Member>(found->second);
    };
    std::apply([&](const auto&... field) { (take(field), ...); }, kFields<T>);
  } else if constexpr (std::is_enum_v<T>) {
    value = json_number(json, "a choice", std::get<T>(kLastValues));
  } else if constexpr (std::is_same_v<T, bool> || std::is_same_v<T, std::string>) {
    json.get_to(value);
  } else {
    value = json_number<T>(json, "a number");
  }
  return value;
}

template <class T>
std::string dumped(const T& value) {
  std::string text;
  add_json(value, text);
  return text;
}

template <class T>
Result<T> parsed(std::string_view bytes) try {
  return value_of<T>(Json::parse(bytes));
} catch (const std::exception& error) {
  return fail(Code::invalid,
              formatted("a value about the catalogue is malformed: {}", error.what()));
}

// Nodes make paths of the names, and files of the sizes.
Result<void> expect_sound(const Catalogue& catalogue) {
  for (const std::string& format : catalogue.formats) {
    if (std::ranges::count(known_formats(), format) == 0)
      return fail(Code::wrong_version, "the catalogue names a format of a later release: upgrade");
  }
  const auto is_ring = [](uint64_t bytes) {
    return std::has_single_bit(bytes) && bytes >= config::kRingBytesMin &&
           bytes <= config::kRingBytesMax;
  };
  std::set<uint64_t> ids{0};
  std::set<std::string_view> in_use;
  const bool logs_sound = std::ranges::all_of(catalogue.logs, [&](const Log& log) {
    return config::log_name_allowed(log.name) && ids.insert(log.id).second &&
           !catalogue.is_deleted(log.id) &&
           (log.phase == LogPhase::removed || in_use.insert(log.name).second) &&
           is_ring(log.settings.ring_bytes) &&
           (log.next_ring_bytes == 0 || is_ring(log.next_ring_bytes));
  });
  ReplicaId last;
  const bool nodes_sound = std::ranges::all_of(
      catalogue.nodes, [&](const Node& node) { return std::exchange(last, node.id) < node.id; });
  if (logs_sound && nodes_sound &&
      (catalogue.version == 0 ||
       std::ranges::count(catalogue.logs, LogPhase::ready, &Log::phase) != 0))
    return {};
  return fail(Code::invalid, "a catalogue contradicts itself");
}

template <class T>
Result<T> parsed_with(std::string_view bytes, std::optional<Catalogue> T::*member) {
  auto value = parsed<T>(bytes);
  if (!value) return value;
  const std::optional<Catalogue>& held = (*value).*member;
  if (const auto sound = held ? expect_sound(*held) : Result<void>(); !sound)
    return tl::unexpected(sound.error());
  return value;
}

std::string with_checksum(std::string_view line) {
  return formatted("{}\n{}\n", line, hash_of_name(line));
}

}  // namespace

std::string encode(const Catalogue& catalogue) { return dumped(catalogue); }
std::string encode(const Request& request) { return dumped(request); }
std::string encode(const Answer& answer) { return dumped(answer); }
std::string encode(const Message& message) { return std::string(kFrameMagic) + dumped(message); }
std::string encode(const Record& record) { return with_checksum(dumped(record)); }

bool is_catalogue_frame(std::string_view frame) { return frame.starts_with(kFrameMagic); }

Result<Request> decode_request(std::string_view bytes) { return parsed<Request>(bytes); }

Result<Answer> decode_answer(std::string_view bytes) {
  return parsed_with(bytes, &Answer::catalogue);
}

Result<Message> decode_message(std::string_view frame) {
  if (!is_catalogue_frame(frame)) return fail(Code::invalid, "a frame is not about the catalogue");
  return parsed_with(frame.substr(kFrameMagic.size()), &Message::value);
}

Result<Record> decode_record(std::string_view bytes) {
  const std::string_view line = bytes.substr(0, bytes.find('\n'));
  if (bytes != with_checksum(line)) return fail(Code::damaged, "its checksum is wrong");
  return parsed_with(line, &Record::accepted).and_then([](const Record& record) {
    return expect_sound(record.catalogue).map([&] { return record; });
  });
}

}  // namespace caisson::catalogue
