// SPDX-License-Identifier: BSD-3-Clause
#include "bench/mirrors/made_network.hpp"

#include <fcntl.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <system_error>

#include "base/text.hpp"
#include "tools/shared/files.hpp"
#include "tools/shared/process.hpp"

namespace caisson::bench {

namespace {

// Both ends of a link have this address, so that no host needs ARP, whose table is the machine's.
constexpr char kOneMac[] = "02:00:00:00:00:01";

tl::unexpected<Error> no_namespace() {
  return fail(Code::unsupported, "no network namespace can be made (" +
                                     std::generic_category().message(errno) +
                                     "): run this as root, or allow user namespaces");
}

bool tell_kernel(const char* file, const std::string& text) {
  return static_cast<bool>(std::ofstream(file) << text << std::flush);
}

bool leave_the_machines_network() {
  if (unshare(CLONE_NEWNET) == 0) return true;
  const std::string user = formatted("0 {} 1", geteuid());
  const std::string group = formatted("0 {} 1", getegid());
  return unshare(CLONE_NEWUSER | CLONE_NEWNET) == 0 &&
         tell_kernel("/proc/self/setgroups", "deny") && tell_kernel("/proc/self/uid_map", user) &&
         tell_kernel("/proc/self/gid_map", group);
}

std::string iproute_program(const std::string& name) {
  for (const char* const place : {"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/"}) {
    if (access((place + name).c_str(), X_OK) == 0) return place + name;
  }
  return "";
}

}  // namespace

Result<void> run_to_end(std::vector<std::string> arguments, const std::filesystem::path& scratch) {
  const std::filesystem::path errors = scratch / "errors";
  std::error_code ignored;
  std::filesystem::remove(errors, ignored);
  const std::string program = arguments.front();
  const auto spawned = tools::spawn({std::move(arguments), errors, false, {}});
  if (!spawned) return tl::unexpected(spawned.error());
  for (std::array<char, 4096> dropped{};
       read(spawned->output_fd, dropped.data(), dropped.size()) > 0;) {
  }
  close(spawned->output_fd);
  int status = -1;
  if (waitpid(spawned->process.pid, &status, 0) > 0 && status == 0) return {};
  return fail(Code::io, program + " has failed: " + tools::read_text(errors).value_or(""));
}

MadeNetwork::MadeNetwork(std::filesystem::path scratch, std::string ip, std::string tc)
    : scratch_(std::move(scratch)), ip_(std::move(ip)), tc_(std::move(tc)) {}

MadeNetwork::~MadeNetwork() {
  for (const int fd : namespaces_) close(fd);
}

Result<std::unique_ptr<MadeNetwork>> MadeNetwork::enter(const std::filesystem::path& scratch) {
  std::unique_ptr<MadeNetwork> network(
      new MadeNetwork(scratch, iproute_program("ip"), iproute_program("tc")));
  if (network->ip_.empty() || network->tc_.empty())
    return fail(Code::unsupported, "the programs ip and tc are missing: install iproute2");
  if (!leave_the_machines_network() || !tell_kernel("/proc/sys/net/ipv4/ip_forward", "1"))
    return no_namespace();
  return network->add_namespace()
      .and_then([&] {
        return network->run(kRouter, network->ip_,
                            "link set lo up\naddress add " + address(kRouter) + "/32 dev lo\n");
      })
      .map([&] { return std::move(network); });
}

std::string MadeNetwork::address(size_t host) {
  constexpr size_t kInABlock = 250;
  return formatted("10.79.{}.{}", host / kInABlock, host % kInABlock + 1);
}

// The router's is the one that this thread is in already.
Result<void> MadeNetwork::add_namespace() {
  if (!namespaces_.empty() && unshare(CLONE_NEWNET) != 0) return no_namespace();
  const int fd = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  if (fd >= 0) namespaces_.push_back(fd);
  shaped_.resize(namespaces_.size());
  if (fd < 0 || setns(namespaces_.front(), CLONE_NEWNET) != 0) return no_namespace();
  return {};
}

Result<void> MadeNetwork::run(size_t host, const std::string& program,
                              const std::string& lines) const {
  const At there(*this, host);
  const std::filesystem::path file = scratch_ / "batch";
  return tools::write_text(file, lines).and_then([&] {
    return run_to_end({program, "-batch", file.string()}, scratch_);
  });
}

Result<void> MadeNetwork::add_hosts_through(size_t last) {
  for (size_t host = namespaces_.size(); host <= last; ++host) {
    auto made = add_namespace();
    if (!made) return made;
    made = run(
        kRouter, ip_,
        formatted("link add h{} address {} mtu 9000 type veth peer name eth0 address {} mtu "
                  "9000 netns /proc/{}/fd/{}\nlink set h{} arp off up\nroute add {} dev h{}\n",
                  host, kOneMac, kOneMac, getpid(), namespaces_.back(), host, address(host), host));
    if (!made) return made;
    made = run(host, ip_,
               formatted("link set lo up\naddress add {}/32 dev eth0\nlink set eth0 arp off up\n"
                         "route add default dev eth0\n",
                         address(host)));
    if (!made) return made;
  }
  return {};
}

Result<size_t> MadeNetwork::add_far_host(const FarLink::Quality& quality) {
  const size_t host = namespaces_.size();
  const auto near = add_namespace().and_then([] { return open_tun("far"); });
  if (!near) return tl::unexpected(near.error());
  const auto far = [&] {
    const At there(*this, host);
    return open_tun("eth0");
  }();
  if (!far) {
    close(*near);
    return tl::unexpected(far.error());
  }
  far_link_ = std::make_unique<FarLink>(std::array{*near, *far}, quality);
  return run(kRouter, ip_, formatted("link set far up\nroute add {} dev far\n", address(host)))
      .and_then([&] {
        return run(host, ip_,
                   formatted("link set lo up\naddress add {}/32 dev eth0\nlink set eth0 up\n"
                             "route add default dev eth0\n",
                             address(host)));
      })
      .map([&] { return host; });
}

Result<void> MadeNetwork::shape(size_t host, double bytes_per_s, uint64_t burst_bytes) {
  const bool was_shaped = shaped_[host];
  shaped_[host] = bytes_per_s != 0;
  if (bytes_per_s == 0)
    return was_shaped ? run(host, tc_, "qdisc del dev eth0 root\n") : Result<void>{};
  // TCP keeps little in a queue of its own host, so this one never overflows.
  return run(host, tc_,
             formatted("qdisc replace dev eth0 root tbf rate {:.0f}bit burst {} limit 16m\n",
                       8 * bytes_per_s, burst_bytes));
}

// A thread that has made these namespaces can enter them.
MadeNetwork::At::At(const MadeNetwork& network, size_t host)
    : router_(network.namespaces_.front()) {
  setns(network.namespaces_.at(host), CLONE_NEWNET);
}

MadeNetwork::At::~At() { setns(router_, CLONE_NEWNET); }

}  // namespace caisson::bench
