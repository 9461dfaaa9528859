// SPDX-License-Identifier: BSD-3-Clause
// The C functions of the map and of the coordinator. A handle owns the memory of its last result.
#include "base/text.hpp"
#include "caisson/recipes.h"
#include "caisson/recipes/coordination.hpp"
#include "caisson/recipes/map.hpp"
#include "core/c/c_calls.hpp"
#include "core/threads/one_caller.hpp"

// NOLINTBEGIN(google-build-using-namespace): C functions are in no namespace
using namespace caisson;
using namespace caisson::c;
// NOLINTEND(google-build-using-namespace)

namespace caisson::c {

template <class Recipe>
struct Opened {
  explicit Opened(Recipe opened) : recipe(std::move(opened)) {}
  Recipe recipe;
  ProcessMark process;
  threads::OneCaller caller{threads::OneCaller::Check::exact};
};

struct OpenedMap : Opened<recipes::Map> {
  using Opened::Opened;
  std::optional<recipes::Value> value;
  std::map<std::string, recipes::Value> listed;
  std::vector<caisson_item> items;  // point into `listed`
  recipes::Outcome outcome;
  std::vector<caisson_value> values;  // point into `outcome`
  recipes::Change change;
};

struct OpenedCoordinator : Opened<recipes::Coordinator> {
  using Opened::Opened;
  recipes::Holder holder;
};

}  // namespace caisson::c

// NOLINTBEGIN(readability-identifier-naming): recipes.h names them
struct caisson_map {
  std::shared_ptr<OpenedMap> opened;
};
struct caisson_watch {
  std::shared_ptr<OpenedMap> opened;
  recipes::Watch watch;
};
struct caisson_coordinator {
  std::unique_ptr<OpenedCoordinator> opened;
};
// NOLINTEND(readability-identifier-naming)

namespace {

const void* data_of(caisson_bytes bytes) { return place_of(bytes.data, bytes.size); }
std::string_view view_of(caisson_bytes bytes) {
  return {static_cast<const char*>(data_of(bytes)), bytes.size};
}
caisson_bytes bytes_in_c(const std::string& bytes) { return {bytes.data(), bytes.size()}; }
caisson_value value_in_c(const recipes::Value& value) {
  return {bytes_in_c(value.bytes), value.version.value};
}
caisson_value value_in_c(const std::optional<recipes::Value>& value) {
  return value ? value_in_c(*value) : caisson_value{};
}
caisson_token token_in_c(Token token) { return {token.term.value, token.position.value}; }

// Runs `work` with the object behind `handle`, if this thread and this process may use it.
template <class Handle, class Work>
caisson_code call_recipe(Handle* handle, std::initializer_list<Needed> needed, const Work& work) {
  if (handle == nullptr) return call({handle}, [] {});
  return call(needed, [&]() -> Result<void> {
    if (handle->opened->process.inherited()) return engine::refuse_inherited();
    const threads::OneCaller::Call turn(handle->opened->caller);
    if (!turn) return fail(Code::busy, threads::kSecondCallerMessage);
    return work(*handle->opened);
  });
}

template <class Recipe, class Kept, class Handle>
caisson_code open_recipe(caisson_log* log, const caisson_recipe_options* given, Handle** out) {
  if (out != nullptr) *out = nullptr;
  return call({log, out}, [&] {
    return read_options(given)
        .and_then([&](const caisson_recipe_options& in) {
          recipes::Options options{.read_only = in.read_only != 0};
          if (in.timeout_ns != 0) options.timeout_ns = in.timeout_ns;
          if (in.name != nullptr) options.name = in.name;
          return Recipe::open(*of(log), options);
        })
        .map([&](Recipe recipe) { *out = new Handle{std::make_unique<Kept>(std::move(recipe))}; });
  });
}

template <class Handle>
void free_recipe(Handle* handle) {
  if (handle != nullptr && !handle->opened->process.inherited()) delete handle;
}

caisson_items keep_items(OpenedMap& map, std::map<std::string, recipes::Value> listed) {
  map.listed = std::move(listed);
  map.items.clear();
  for (const auto& [key, value] : map.listed)
    map.items.push_back({bytes_in_c(key), value_in_c(value)});
  return {map.items.data(), map.items.size()};
}

Result<void> keep_outcome(OpenedMap& map, Result<recipes::Outcome> outcome, caisson_outcome* out) {
  if (!outcome) return tl::unexpected(outcome.error());
  map.outcome = std::move(*outcome);
  map.values.clear();
  for (const auto& value : map.outcome.values) map.values.push_back(value_in_c(value));
  *out = {map.outcome.applied ? 1U : 0U, map.outcome.version.value, map.values.data(),
          map.values.size()};
  return {};
}

caisson_holder keep_holder(OpenedCoordinator& coordinator, recipes::Holder holder) {
  const recipes::Holder& kept = coordinator.holder = std::move(holder);
  return {bytes_in_c(kept.value), token_in_c(kept.token), kept.session.value};
}

caisson_standing keep_standing(OpenedCoordinator& coordinator, const recipes::Standing& now) {
  return {now.applied.value, keep_holder(coordinator, now.holder), now.holder_heard.value,
          now.holder_ttl_ns, now.session_lasts ? 1U : 0U};
}

recipes::Contest contest_of(int is_election) {
  return is_election != 0 ? recipes::Contest::election : recipes::Contest::lock;
}

Result<recipes::Transaction> transaction_of(std::span<const caisson_step> steps) {
  recipes::Transaction all;
  for (const caisson_step& step : steps) {
    const auto refuse = [&](const char* why) {
      return fail(Code::invalid, formatted("step {} of the transaction has {}; see recipes.h",
                                           &step - steps.data(), why));
    };
    if (data_of(step.key) == nullptr || data_of(step.value) == nullptr)
      return refuse("a size without bytes");
    const std::string_view key = view_of(step.key);
    switch (step.kind) {
      case CAISSON_STEP_IF_VERSION: all.if_version(key, Position{step.version}); break;
      case CAISSON_STEP_IF_EQUAL: all.if_equal(key, view_of(step.value)); break;
      case CAISSON_STEP_PUT: all.put(key, view_of(step.value)); break;
      case CAISSON_STEP_ERASE: all.erase(key); break;
      case CAISSON_STEP_INCREMENT: all.increment(key, step.by); break;
      case CAISSON_STEP_GET: all.get(key); break;
      default: return refuse("an unknown kind");
    }
  }
  return all;
}

}  // namespace

// ---- The map ----

caisson_code caisson_map_open(caisson_log* log, const caisson_recipe_options* options,
                              caisson_map** out) {
  return open_recipe<recipes::Map, OpenedMap>(log, options, out);
}
caisson_code caisson_map_get(caisson_map* map, caisson_bytes key, caisson_value* out) {
  return call_recipe(map, {data_of(key), out}, [&](OpenedMap& self) {
    return self.recipe.get(view_of(key)).map([&](std::optional<recipes::Value> value) {
      *out = value_in_c(self.value = std::move(value));
    });
  });
}
caisson_code caisson_map_list(caisson_map* map, caisson_bytes prefix, caisson_items* out) {
  return call_recipe(map, {data_of(prefix), out}, [&](OpenedMap& self) {
    return self.recipe.list(view_of(prefix)).map([&](std::map<std::string, recipes::Value> all) {
      *out = keep_items(self, std::move(all));
    });
  });
}
caisson_code caisson_map_put(caisson_map* map, caisson_bytes key, caisson_bytes value) {
  return call_recipe(map, {data_of(key), data_of(value)}, [&](OpenedMap& self) {
    return self.recipe.put(view_of(key), view_of(value));
  });
}
caisson_code caisson_map_erase(caisson_map* map, caisson_bytes key) {
  return call_recipe(map, {data_of(key)},
                     [&](OpenedMap& self) { return self.recipe.erase(view_of(key)); });
}
caisson_code caisson_map_compare_and_set(caisson_map* map, caisson_bytes key,
                                         const caisson_bytes* expected, caisson_bytes value,
                                         int* was_set) {
  const caisson_bytes old = expected != nullptr ? *expected : caisson_bytes{};
  return call_recipe(
      map, {data_of(key), data_of(old), data_of(value), was_set}, [&](OpenedMap& self) {
        const auto wanted = expected != nullptr ? std::optional(view_of(old)) : std::nullopt;
        return self.recipe.compare_and_set(view_of(key), wanted, view_of(value)).map([&](bool set) {
          *was_set = set ? 1 : 0;
        });
      });
}
caisson_code caisson_map_increment(caisson_map* map, caisson_bytes key, int64_t by, int64_t* sum) {
  return call_recipe(map, {data_of(key)}, [&](OpenedMap& self) {
    return self.recipe.increment(view_of(key), by).map([&](int64_t now) {
      if (sum != nullptr) *sum = now;
    });
  });
}
caisson_code caisson_map_transact(caisson_map* map, const caisson_step* steps, size_t count,
                                  caisson_outcome* out) {
  return call_recipe(map, {place_of(steps, count), out}, [&](OpenedMap& self) {
    return transaction_of({steps, count}).and_then([&](const recipes::Transaction& all) {
      return keep_outcome(self, self.recipe.transact(all), out);
    });
  });
}
caisson_code caisson_map_last_outcome(caisson_map* map, caisson_outcome* out) {
  return call_recipe(map, {out}, [&](OpenedMap& self) {
    return keep_outcome(self, self.recipe.last_outcome(), out);
  });
}
void caisson_map_free(caisson_map* map) { free_recipe(map); }

caisson_code caisson_map_watch(caisson_map* map, caisson_bytes prefix, caisson_items* initial,
                               caisson_watch** out) {
  if (out != nullptr) *out = nullptr;
  return call_recipe(map, {data_of(prefix), out}, [&](OpenedMap& self) {
    return self.recipe.watch(view_of(prefix)).map([&](recipes::Watch watch) {
      auto listed = std::exchange(watch.initial, {});
      if (initial != nullptr) *initial = keep_items(self, std::move(listed));
      *out = new caisson_watch{map->opened, std::move(watch)};
    });
  });
}
caisson_code caisson_map_watch_from(caisson_map* map, caisson_bytes prefix, uint64_t version,
                                    caisson_watch** out) {
  if (out != nullptr) *out = nullptr;
  return call_recipe(map, {data_of(prefix), out}, [&](OpenedMap& self) {
    return self.recipe.watch_from(view_of(prefix), Position{version})
        .map([&](recipes::Watch watch) {
          *out = new caisson_watch{map->opened, std::move(watch)};
        });
  });
}
caisson_code caisson_watch_next(caisson_watch* watch, caisson_change* out, uint64_t timeout_ns) {
  return call_recipe(watch, {out}, [&](OpenedMap& self) -> Result<void> {
    auto change = self.recipe.next_change(watch->watch, timeout_ns);
    if (!change) {
      const bool dry = timeout_ns == 0 && change.error().code == Code::timed_out;
      return fail(dry ? Code::not_yet : change.error().code, change.error().message);
    }
    const recipes::Change& kept = self.change = std::move(*change);
    *out = {bytes_in_c(kept.key), kept.value ? bytes_in_c(*kept.value) : caisson_bytes{},
            kept.version.value, kept.value ? 0U : 1U};
    return {};
  });
}
void caisson_watch_free(caisson_watch* watch) { free_recipe(watch); }

// ---- Sessions, locks and elections ----

caisson_code caisson_coordinator_open(caisson_log* log, const caisson_recipe_options* options,
                                      caisson_coordinator** out) {
  return open_recipe<recipes::Coordinator, OpenedCoordinator>(log, options, out);
}
caisson_code caisson_coordinator_open_session(caisson_coordinator* coordinator, uint64_t ttl_ns,
                                              uint64_t* session) {
  return call_recipe(coordinator, {session}, [&](OpenedCoordinator& self) {
    return self.recipe.open_session(ttl_ns).map([&](Position made) { *session = made.value; });
  });
}
caisson_code caisson_coordinator_renew(caisson_coordinator* coordinator, uint64_t session) {
  return call_recipe(coordinator, {},
                     [&](OpenedCoordinator& self) { return self.recipe.renew(Position{session}); });
}
caisson_code caisson_coordinator_close_session(caisson_coordinator* coordinator, uint64_t session) {
  return call_recipe(coordinator, {}, [&](OpenedCoordinator& self) {
    return self.recipe.close_session(Position{session});
  });
}
caisson_code caisson_coordinator_lock(caisson_coordinator* coordinator, uint64_t session,
                                      caisson_bytes name, uint64_t timeout_ns, caisson_token* out) {
  return call_recipe(coordinator, {data_of(name), out}, [&](OpenedCoordinator& self) {
    return self.recipe.lock(Position{session}, view_of(name), timeout_ns).map([&](Token token) {
      *out = token_in_c(token);
    });
  });
}
caisson_code caisson_coordinator_lock_or_outlast(caisson_coordinator* coordinator, uint64_t session,
                                                 caisson_bytes name, uint64_t timeout_ns,
                                                 caisson_token* out) {
  return call_recipe(coordinator, {data_of(name), out}, [&](OpenedCoordinator& self) {
    return self.recipe.lock_or_outlast(Position{session}, view_of(name), timeout_ns)
        .map([&](Token token) { *out = token_in_c(token); });
  });
}
caisson_code caisson_coordinator_unlock(caisson_coordinator* coordinator, uint64_t session,
                                        caisson_bytes name) {
  return call_recipe(coordinator, {data_of(name)}, [&](OpenedCoordinator& self) {
    return self.recipe.unlock(Position{session}, view_of(name));
  });
}
caisson_code caisson_coordinator_campaign(caisson_coordinator* coordinator, uint64_t session,
                                          caisson_bytes election, caisson_bytes value,
                                          uint64_t timeout_ns, caisson_token* out) {
  return call_recipe(
      coordinator, {data_of(election), data_of(value), out}, [&](OpenedCoordinator& self) {
        return self.recipe
            .campaign(Position{session}, view_of(election), view_of(value), timeout_ns)
            .map([&](Token token) { *out = token_in_c(token); });
      });
}
caisson_code caisson_coordinator_resign(caisson_coordinator* coordinator, uint64_t session,
                                        caisson_bytes election) {
  return call_recipe(coordinator, {data_of(election)}, [&](OpenedCoordinator& self) {
    return self.recipe.resign(Position{session}, view_of(election));
  });
}
caisson_code caisson_coordinator_leader(caisson_coordinator* coordinator, caisson_bytes election,
                                        caisson_holder* out) {
  return call_recipe(coordinator, {data_of(election), out}, [&](OpenedCoordinator& self) {
    return self.recipe.leader(view_of(election)).map([&](std::optional<recipes::Holder> holder) {
      *out = keep_holder(self, std::move(holder).value_or(recipes::Holder{}));
    });
  });
}
caisson_code caisson_coordinator_await_leader(caisson_coordinator* coordinator,
                                              caisson_bytes election, caisson_token after,
                                              uint64_t timeout_ns, caisson_holder* out) {
  return call_recipe(coordinator, {data_of(election), out}, [&](OpenedCoordinator& self) {
    return self.recipe
        .await_leader(view_of(election), {Term{after.term}, Position{after.position}}, timeout_ns)
        .map([&](recipes::Holder holder) { *out = keep_holder(self, std::move(holder)); });
  });
}
caisson_code caisson_coordinator_enqueue(caisson_coordinator* coordinator, uint64_t session,
                                         int is_election, caisson_bytes name, caisson_bytes value,
                                         caisson_standing* out) {
  return call_recipe(
      coordinator, {data_of(name), data_of(value), out}, [&](OpenedCoordinator& self) {
        return self.recipe
            .enqueue(Position{session}, contest_of(is_election), view_of(name), view_of(value))
            .map([&](const recipes::Standing& now) { *out = keep_standing(self, now); });
      });
}
caisson_code caisson_coordinator_standing(caisson_coordinator* coordinator, uint64_t session,
                                          int is_election, caisson_bytes name,
                                          caisson_standing* out) {
  return call_recipe(coordinator, {data_of(name), out}, [&](OpenedCoordinator& self) {
    *out = keep_standing(
        self, self.recipe.standing(Position{session}, contest_of(is_election), view_of(name)));
    return Result<void>();
  });
}
caisson_code caisson_coordinator_poll(caisson_coordinator* coordinator, uint64_t timeout_ns) {
  return call_recipe(coordinator, {},
                     [&](OpenedCoordinator& self) { return self.recipe.poll(timeout_ns); });
}
void caisson_coordinator_free(caisson_coordinator* coordinator) { free_recipe(coordinator); }
