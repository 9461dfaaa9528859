// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/name_lookup.hpp"

#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <system_error>

#include "base/files.hpp"
#include "base/own_thread.hpp"
#include "core/config/address.hpp"
#include "core/links/link_tls.hpp"
#include "core/links/private_sockets.hpp"

namespace caisson::links {

namespace {

// The thread of a lookup touches nothing else, because the io_context may end before it.
struct LookupAnswer {
  void give(Result<Endpoints> result) {
    const std::lock_guard lock(mutex);
    found = std::move(result);
    (void)::eventfd_write(event.fd(), 1);  // it fails only if the counter overflows
  }
  std::optional<Result<Endpoints>> take() {
    const std::lock_guard lock(mutex);
    return std::move(found);
  }

  const Descriptor event{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex mutex;
  std::optional<Result<Endpoints>> found;  // guarded by mutex
};

// asio may end a wait for the event of a closed descriptor, whose state it has reused.
void await_answer(asio::posix::stream_descriptor& event, std::shared_ptr<LookupAnswer> answer,
                  NameLookup::Done done) {
  event.async_wait(asio::posix::stream_descriptor::wait_read,
                   [&event, answer = std::move(answer),
                    done = std::move(done)](const asio::error_code& cancelled) {
                     if (cancelled) return;
                     auto found = answer->take();
                     if (!found.has_value()) return await_answer(event, answer, done);
                     done(std::move(*found));
                   });
}

struct LastAnswers {
  // It is only tried, because a fork may have copied it in the locked state.
  std::mutex mutex;
  std::map<std::pair<std::string, uint16_t>, Endpoints> all;
};

// Never destroyed, because a lookup may outlive main().
LastAnswers& last_answers() {
  static auto* const answers = new LastAnswers;
  return *answers;
}

void remember(const std::string& host, uint16_t port, const Endpoints& found) {
  const std::unique_lock lock(last_answers().mutex, std::try_to_lock);
  if (lock) last_answers().all[{host, port}] = found;
}

tl::unexpected<Error> lookup_failed(const std::string& host, const std::string& why) {
  return fail(Code::io, host + " cannot be looked up (" + why +
                            "): raise the limits on threads and open files");
}

}  // namespace

Result<Endpoints> find_addresses(const std::string& host, uint16_t port) try {
  asio::io_context unused(1);
  asio::error_code error;
  const auto found = asio::ip::tcp::resolver(unused).resolve(host, std::to_string(port), error);
  if (!error && found.empty()) error = asio::error::host_not_found;
  if (error) return tl::unexpected(explain(error, nullptr, config::address_text(host, port)));
  return Endpoints(found.begin(), found.end());
} catch (const std::exception& error) {
  return lookup_failed(host, error.what());
}

Endpoints last_addresses(const std::string& host, uint16_t port) {
  const std::unique_lock lock(last_answers().mutex, std::try_to_lock);
  return lock ? last_answers().all[{host, port}] : Endpoints();
}

Result<void> NameLookup::start(FindAddresses find, const std::string& host, uint16_t port,
                               Done done) {
  const auto answer = std::make_shared<LookupAnswer>();
  const int watched = answer->event ? ::fcntl(answer->event.fd(), F_DUPFD_CLOEXEC, 0) : -1;
  if (watched < 0) return lookup_failed(host, last_socket_error().message());
  asio::error_code error;
  finished_.assign(watched, error);
  if (error) {
    ::close(watched);
    return lookup_failed(host, error.message());
  }
  try {
    own_thread("caisson-lookup", [answer, find = std::move(find), host, port] {
      auto found = find(host, port);
      if (found) remember(host, port, *found);
      answer->give(std::move(found));
    }).detach();
  } catch (const std::system_error& refused) {
    return lookup_failed(host, refused.what());
  }
  await_answer(finished_, answer, std::move(done));
  return {};
}

void NameLookup::cancel() {
  asio::error_code ignored;  // no remedy exists for a descriptor that does not close
  finished_.close(ignored);
}

}  // namespace caisson::links
