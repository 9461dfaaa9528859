// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/rules/replay.hpp"

#include "base/text.hpp"

namespace caisson::recipes {

namespace {

tl::unexpected<Error> holds_other_data() {
  return fail(Code::invalid,
              "it holds entries that no recipe has written, and a recipe would trim them: give the "
              "recipe a log of its own");
}

tl::unexpected<Error> newer_record(Position position) {
  return fail(Code::wrong_version,
              formatted("a newer caisson has written position {}: upgrade this program", position));
}

}  // namespace

Position Replay::last_stray() const {
  const auto after = strays_.lower_bound(state_.latest.position);
  return after != strays_.begin() ? *std::prev(after) : Position{};
}

void Replay::note_stray(const Entry& entry) {
  Record record;
  const bool stray = read_record(as_text(entry.payload), record) == Code::not_found;
  if (std::exchange(in_strays_, stray) && stray) strays_.erase(std::prev(strays_.end()));
  if (!stray) return;
  strays_.erase(strays_.begin(), strays_.lower_bound(last_stray()));
  strays_.insert(entry.position);
}

Result<void> Replay::feed(const Entry& entry) {
  note_stray(entry);
  if (seeking_) return search(entry.token(), entry.identity.client, as_text(entry.payload));
  return take(entry.token(), entry.identity.client, as_text(entry.payload));
}

Result<void> Replay::take(Token token, uint64_t caller, std::string_view payload) {
  Record record;
  const Code code = read_record(payload, record);
  if (code == Code::wrong_version) return newer_record(token.position);
  if (!declared()) {
    if (code != Code::ok || record.kind != Record::Kind::declare) return holds_other_data();
    if (auto matched = declare(record.bytes); !matched) return matched;
  }
  // The engine's own entries are not delivered, but take room, too.
  state_.log_bytes += payload.size() + (token.position - token_.position) * ring_bytes_of(0);
  token_ = token;
  if (code != Code::ok) return {};  // a stray entry must not stop every handle for good
  switch (record.kind) {
    case Record::Kind::declare: break;
    case Record::Kind::command: command(caller, record); break;
    case Record::Kind::attach:
      state_.callers.attach(caller, record.bytes);
      if (caller == self_) own_ = *state_.callers.find(self_);
      break;
    case Record::Kind::expire: expire(record); break;
    case Record::Kind::snapshot: begin_round(caller, record); break;
    case Record::Kind::snapshot_part: add_part(caller, record); break;
  }
  return {};
}

Result<void> Replay::declare(std::string_view kind) {
  const bool is_prefix = kind_.empty() || kind_.ends_with('/');
  if (is_prefix ? !kind.starts_with(kind_) : kind != kind_) {
    return fail(Code::invalid, "it belongs to the recipe '" + std::string(kind.substr(0, 80)) +
                                   "', and not to '" + kind_ + "': open another log");
  }
  state_.kind = kind;
  return {};
}

void Replay::command(uint64_t caller, const Record& record) {
  const bool named = record.second != 0;
  const LastCommand* const last = state_.callers.find(caller);
  if (last != nullptr && record.number <= last->number) return;  // a repetition
  if (last == nullptr && named) return;  // another handle has taken its name
  // The first attempt may have been applied, and forgotten.
  if (last == nullptr && record.first != 0 &&
      state_.callers.forgot_after(Position{record.first - 1}))
    return;
  LastCommand done{record.number, token_, Code::ok, {}};
  if (auto answer = machine_.apply(record.bytes, *this)) {
    done.answer = std::move(*answer);
  } else {
    done.code = answer.error().code;
    done.answer = std::move(answer.error().message);
  }
  state_.callers.note(caller, named, done);
  if (caller == self_) own_ = std::move(done);
}

// ---- Leases ----

Lease Replay::start_lease(uint64_t ttl_ns) {
  leases_.running[token_.position] = {ttl_ns, token_.position};
  leases_.changed.insert(token_.position);
  return token_.position;
}

bool Replay::renew_lease(Lease lease) {
  const auto found = leases_.running.find(lease);
  if (found == leases_.running.end()) return false;
  found->second.renewed = token_.position;
  leases_.changed.insert(lease);
  return true;
}

void Replay::end_lease(Lease lease) {
  if (leases_.running.erase(lease) != 0) leases_.changed.insert(lease);
}

void Replay::expire(const Record& record) {
  const Lease lease{record.number};
  const auto found = leases_.running.find(lease);
  if (found == leases_.running.end() || found->second.renewed.value != record.first) return;
  // The holder could not renew while there was no leader.
  if (token_.term.value != record.second) return;
  end_lease(lease);
  machine_.expire(lease, *this);
}

// ---- Snapshots ----

std::string Replay::save() const {
  return encode(token_, state_, author_, leases_.running) + machine_.save();
}

void Replay::begin_round(uint64_t caller, const Record& record) {
  if (record.number != state_.round.number + 1) return;
  state_.round = {record.number, token_.position, state_.log_bytes, 0, false};
  author_ = caller;
  won_.reset();
  if (caller == self_) won_ = save();
}

void Replay::add_part(uint64_t caller, const Record& record) {
  SnapshotRound& round = state_.round;
  if (round.complete || caller != author_ || record.number != round.number ||
      record.first != round.written) {
    return;
  }
  round.written += record.bytes.size();
  round.complete = round.written == record.second;
  if (round.complete) state_.previous = std::exchange(state_.latest, round);
}

void Replay::seek() {
  seeking_ = true;
  kept_.clear();
  parts_.clear();
}

Error Replay::nothing_found() const {
  if (!saw_record_ && !declared() && !strays_.empty()) return holds_other_data().value();
  return {Code::trimmed,
          "it was trimmed beyond its last snapshot, so new handles cannot build the state: call "
          "snapshot() on a handle that is still open, or restore a backup"};
}

Result<void> Replay::search(Token token, uint64_t caller, std::string_view payload) {
  Record record;
  const Code code = read_record(payload, record);
  if (code == Code::wrong_version) return newer_record(token.position);
  saw_record_ |= code == Code::ok;
  const std::pair round{record.number, caller};
  if (code == Code::ok && record.kind == Record::Kind::snapshot) parts_.try_emplace(round);
  if (parts_.empty()) return {};
  kept_.push_back({token, caller, std::string(payload)});
  const auto found = parts_.find(round);
  if (code != Code::ok || record.kind != Record::Kind::snapshot_part || found == parts_.end() ||
      record.first != found->second.size()) {
    return {};
  }
  if (found->second.append(record.bytes).size() != record.second) return {};
  return load(std::string(std::move(found->second)));
}

Result<void> Replay::load(std::string_view saved) {
  Decoder decoder(saved);
  Token token;
  State state;
  const bool decoded = decoder(token, state, author_, leases_.running);
  if (decoded) {
    if (auto matched = declare(state.kind); !matched) return matched;
  }
  if (!decoded || !machine_.load(decoder.rest())) {
    return fail(Code::damaged, formatted("this program cannot load the snapshot of position {}: "
                                         "use the version of the rules that has saved it",
                                         token.position));
  }
  // A repeated `snapshot` record may have outlived the first one, and the entries between them.
  if (kept_.front().token.position > token.position) {
    return fail(Code::trimmed, nothing_found().message);
  }
  token_ = token;
  loaded_ = token.position;
  state_ = std::move(state);
  leases_.all_changed = true;
  const LastCommand* const last = state_.callers.find(self_);
  if (last != nullptr && last->number > own_.number) own_ = *last;
  seeking_ = false;
  parts_.clear();
  for (const Kept& each : std::exchange(kept_, {})) {
    if (each.token.position <= token.position) continue;
    if (auto taken = take(each.token, each.caller, each.payload); !taken) return taken;
  }
  return {};
}

}  // namespace caisson::recipes
