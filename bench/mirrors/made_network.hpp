// SPDX-License-Identifier: BSD-3-Clause
// Hosts on this machine: network namespaces around a router, which is a namespace, too. The calling
// thread moves to the router, so that no packet reaches the machine's own network. All of it ends
// with this process.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "bench/mirrors/far_link.hpp"

namespace caisson::bench {

class MadeNetwork {
 public:
  static constexpr size_t kRouter = 0;  // the hosts follow

  // Without root's rights, the process must have no other thread yet. `scratch` is a directory.
  // unsupported: no namespace can be made, or ip or tc is missing.
  static Result<std::unique_ptr<MadeNetwork>> enter(const std::filesystem::path& scratch);
  ~MadeNetwork();
  MadeNetwork(const MadeNetwork&) = delete;
  MadeNetwork& operator=(const MadeNetwork&) = delete;

  static std::string address(size_t host);
  Result<void> add_hosts_through(size_t last);
  // The one host that lies behind a FarLink. Returns its number.
  Result<size_t> add_far_host(const FarLink::Quality& quality);
  FarLink& far_link() { return *far_link_; }
  // Limits what a host sends, by tbf. 0: no limit.
  Result<void> shape(size_t host, double bytes_per_s, uint64_t burst_bytes = 0);

  // The sockets, threads and processes that this thread makes meanwhile belong to that host.
  class At {
   public:
    At(const MadeNetwork& network, size_t host);
    ~At();
    At(const At&) = delete;
    At& operator=(const At&) = delete;

   private:
    const int router_;
  };

 private:
  MadeNetwork(std::filesystem::path scratch, std::string ip, std::string tc);
  Result<void> add_namespace();
  Result<void> run(size_t host, const std::string& program, const std::string& lines) const;

  const std::filesystem::path scratch_;
  const std::string ip_;
  const std::string tc_;
  std::vector<int> namespaces_;
  std::vector<bool> shaped_;
  std::unique_ptr<FarLink> far_link_;
};

// Runs a program to its end. Its standard error becomes the message of a failure.
Result<void> run_to_end(std::vector<std::string> arguments, const std::filesystem::path& scratch);

}  // namespace caisson::bench
