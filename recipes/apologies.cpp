// SPDX-License-Identifier: BSD-3-Clause
#include "caisson/recipes/apologies.hpp"

#include "caisson/checkpointed_state.hpp"
#include "recipes/feed.hpp"
#include "recipes/rules/promises.hpp"
#include "recipes/sender.hpp"

namespace caisson::recipes {

namespace {

// Each append writes the whole journal, so the journal stays short.
constexpr size_t kPromisesMax = 64;
constexpr size_t kJournalBytesMax = 2 * EarlyAppender::kPayloadBytesMax + 4096;

}  // namespace

class EarlyAppender::Impl {
 public:
  Impl(Log& log, EarlyOptions options, std::unique_ptr<CheckpointedState> journal,
       Promises promises)
      : log_(log),
        options_(std::move(options)),
        journal_(std::move(journal)),
        promises_(std::move(promises)) {}

  Result<Token> append(std::string_view payload) {
    if (payload.size() > kPayloadBytesMax)
      return of_log(log_, {Code::too_large, "an early append has at most 64 KiB: split it"});
    if (appender_ == nullptr || promises_.open.size() >= kPromisesMax ||
        journal_->load().bytes.size() >= kPayloadBytesMax) {
      if (auto settled = settle(); !settled) return tl::unexpected(settled.error());
    }
    const Completion done = appender_->append(
        as_bytes(payload), {.durability = options_.durability, .timeout_ns = options_.timeout_ns});
    if (done.code != Code::ok)
      return fail(done.code, std::exchange(appender_, nullptr)->explain(done.code));
    const EntryIdentity identity = appender_->acknowledged();
    promises_.open.push_back({identity.incarnation, identity.sequence, std::string(payload)});
    return write_journal().map([&] { return done.token(); });
  }

  Result<void> settle() {
    if (appender_ == nullptr || appender_->make_durable(options_.timeout_ns) != Code::ok)
      return reopen();
    promises_.open.clear();
    return write_journal();
  }

 private:
  // The stream opens with a committed entry, so each earlier append is then committed, or lost.
  Result<void> reopen() {
    appender_.reset();
    Deadline deadline(options_.timeout_ns);
    auto opened =
        open_stream(log_, {.client = options_.client, .told = promises_.told()}, deadline);
    const bool forgotten = !opened && opened.error().code == Code::aged_out;
    if (forgotten) opened = open_stream(log_, {.client = options_.client}, deadline);
    if (!opened) return tl::unexpected(opened.error());
    const std::vector<Apology> apologies = (*opened)->apologies();
    if (forgotten) {
      for (const auto& each : promises_.open)
        options_.apologise({promises_.identity(each), each.payload, false});
    } else {
      for (const LostAppend& each : promises_.lost(apologies)) options_.apologise(each);
    }
    promises_.open.clear();
    if (auto written = write_journal(); !written) return written;
    // Apologies that stay are taken the next time. They match no promise any more.
    if (!apologies.empty())
      (void)(*opened)->take_apologies(apologies.back().noted, deadline.left_ns());
    appender_ = std::move(*opened);
    return {};
  }

  Result<void> write_journal() {
    const Code code = journal_->commit(journal_->load().position + 1, as_bytes(encode(promises_)));
    if (code == Code::ok) return {};
    return fail(code, options_.journal + " cannot be written (" + std::string(name(code)) +
                          "): call settle(), and move the journal to sound memory");
  }

  Log& log_;
  const EarlyOptions options_;
  const std::unique_ptr<CheckpointedState> journal_;
  Promises promises_;
  std::unique_ptr<Appender> appender_;
};

Result<EarlyAppender> EarlyAppender::open(Log& log, EarlyOptions options) {
  if (options.client == 0 || options.journal.empty() || !options.apologise)
    return of_log(log, {Code::invalid, "set EarlyOptions::client, journal and apologise"});
  auto journal = CheckpointedState::open(options.journal, kJournalBytesMax, options.persistence);
  if (!journal) return tl::unexpected(journal.error());
  Promises promises{log.name(), options.client, {}};
  const std::string_view saved = as_text((*journal)->load().bytes);
  if ((!saved.empty() && !decode(saved, promises)) || promises.log != log.name() ||
      promises.client != options.client) {
    return fail(Code::invalid,
                options.journal + " is not the journal of this client and log: name another file");
  }
  auto impl =
      std::make_unique<Impl>(log, std::move(options), std::move(*journal), std::move(promises));
  if (auto settled = impl->settle(); !settled) return tl::unexpected(settled.error());
  return EarlyAppender(std::move(impl));
}

EarlyAppender::EarlyAppender(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
EarlyAppender::EarlyAppender(EarlyAppender&&) noexcept = default;
EarlyAppender& EarlyAppender::operator=(EarlyAppender&&) noexcept = default;
EarlyAppender::~EarlyAppender() = default;
Result<Token> EarlyAppender::append(std::string_view payload) { return impl_->append(payload); }
Result<void> EarlyAppender::settle() { return impl_->settle(); }

}  // namespace caisson::recipes
