// SPDX-License-Identifier: BSD-3-Clause
#include "recipes/checkpoint/file_scrubber.hpp"

#include "base/own_thread.hpp"

namespace caisson::recipes {
inline namespace checkpoint {

namespace {

// Without it, a small database would be read all the time.
constexpr auto kPauseAfterARound = std::chrono::seconds(10);

}  // namespace

FileScrubber::FileScrubber(CheckpointDirectory& store, uint64_t bytes_per_s)
    : store_(store),
      bytes_per_s_(bytes_per_s),
      thread_(own_thread("caisson-scrub", [this] { run(); })) {}

FileScrubber::~FileScrubber() {
  {
    const std::lock_guard guard(mutex_);
    stopping_ = true;
  }
  stopped_.notify_all();
  thread_.join();
}

bool FileScrubber::rest(std::chrono::nanoseconds time) {
  std::unique_lock guard(mutex_);
  return !stopped_.wait_for(guard, time, [&] { return stopping_; });
}

void FileScrubber::run() {
  Position after;
  const TakePiece pace = [&](uint64_t /*offset_bytes*/, std::string_view piece) -> Result<void> {
    // An open file would keep its space after it was deleted.
    if (!store_.checkpoint()->files.contains(after))
      return fail(Code::closed, "the file is outdated");
    if (rest(std::chrono::nanoseconds(piece.size() * 1'000'000'000 / bytes_per_s_))) return {};
    return fail(Code::closed, "the replica closes");
  };
  while (rest(std::chrono::nanoseconds(0))) {
    auto listing = store_.checkpoint();
    const auto next = listing->files.upper_bound(after);
    const bool round_ends = next == listing->files.end();
    after = round_ends ? Position{} : next->first;
    const Listed file = round_ends ? Listed{} : next->second;
    listing.reset();  // or its other files could not be deleted meanwhile
    if (round_ends) {
      rest(kPauseAfterARound);
    } else {
      (void)store_.verify(after, file, pace);  // the store keeps the finding
    }
  }
}

}  // namespace checkpoint
}  // namespace caisson::recipes
