// SPDX-License-Identifier: BSD-3-Clause
#include "core/client/status_json.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>

#include "core/client/status_shapes.hpp"

namespace caisson::client {

namespace status_table {
namespace {

using Json = nlohmann::json;

template <class T>
bool is_set(const T& value) {
  if constexpr (std::is_constructible_v<bool, T>) return static_cast<bool>(value);
  if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, std::vector<MirrorLag>>)
    return !value.empty();
  return true;
}

template <class T>
Json encoded(const T& value) {
  if constexpr (Optional<T>) {
    return value ? encoded(*value) : Json();
  } else if constexpr (List<T>) {
    Json all = Json::array();
    for (const auto& each : value) all.push_back(encoded(each));
    return all;
  } else if constexpr (Wrapped<T>) {
    return value.value;
  } else if constexpr (Record<T>) {
    Json object = Json::object();
    fields(Of<T>(), [&](const char* name, auto member, Presence presence, const char* /*meaning*/) {
      if (presence == kAlways || is_set(value.*member)) object[name] = encoded(value.*member);
    });
    return object;
  } else {
    return value;
  }
}

// Throws if a value has another type.
template <class T>
void decode(const Json& json, T& value) {
  if constexpr (Optional<T>) {
    if (!json.is_null()) decode(json, value.emplace());
  } else if constexpr (List<T>) {
    for (const Json& each : json.get_ref<const Json::array_t&>())
      decode(each, value.emplace_back());
  } else if constexpr (Wrapped<T>) {
    decode(json, value.value);
  } else if constexpr (Record<T>) {
    const auto& object = json.get_ref<const Json::object_t&>();
    fields(Of<T>(),
           [&](const char* name, auto member, Presence /*presence*/, const char* /*meaning*/) {
             if (const auto found = object.find(name); found != object.end())
               decode(found->second, value.*member);
           });
  } else {
    // The library would cast it, which is undefined if it is out of range.
    if (std::is_integral_v<T> && json.is_number_float())
      throw std::range_error(json.dump() + " stands in the place of an integer");
    json.get_to(value);
  }
}

tl::unexpected<Error> unknown_form(const char* sender, const std::exception& error) {
  return fail(Code::invalid,
              std::string(sender) + " answered with a status of an unknown form: " + error.what());
}

// A path or the name of a reader need not be UTF-8.
std::string text_of(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// A node of 0.2.0 lists a stand-in for each log of the cluster that it lacks.
Json without_stand_ins(Json answer) {
  if (answer.contains("logs") && answer["logs"].is_array()) {
    std::erase_if(answer["logs"].get_ref<Json::array_t&>(),
                  [](const Json& log) { return log.contains("stand_in"); });
  }
  return answer;
}

}  // namespace
}  // namespace status_table

std::string json_of(const monitoring::NodeStatus& status) {
  return status_table::text_of(status_table::encoded(status));
}

std::string json_of(const monitoring::LogStatus& status) {
  return status_table::text_of(status_table::encoded(status));
}

std::string json_of(const monitoring::Health& health) {
  return status_table::text_of(status_table::encoded(health));
}

std::string json_of(const monitoring::MirrorStatus& status) {
  return status_table::text_of(status_table::encoded(status));
}

Result<monitoring::MirrorStatus> decode_mirror_status(std::string_view json) try {
  monitoring::MirrorStatus status;
  status_table::decode(nlohmann::json::parse(json), status);
  return status;
} catch (const std::exception& error) {
  return status_table::unknown_form("a mirror", error);
}

nlohmann::json parse_answer(std::string_view json) {
  return status_table::without_stand_ins(nlohmann::json::parse(json, nullptr, false));
}

Result<monitoring::NodeStatus> decode_status(std::string_view json) try {
  monitoring::NodeStatus status;
  status_table::decode(status_table::without_stand_ins(nlohmann::json::parse(json)), status);
  return status;
} catch (const std::exception& error) {
  return status_table::unknown_form("a node", error);
}

std::string log_part_of(std::string_view json, std::string_view log) {
  const auto node = parse_answer(json);
  if (!node.contains("logs")) return "{}";
  for (const auto& each : node["logs"]) {
    if (each.contains("name") && each["name"] == std::string(log)) return each.dump();
  }
  return "{}";
}

}  // namespace caisson::client
