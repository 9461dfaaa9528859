// SPDX-License-Identifier: BSD-3-Clause
#include "transport/dpdk/device.hpp"

#include <dlfcn.h>

#include <algorithm>
#include <cctype>
#include <filesystem>

namespace caisson::transport::dpdk {

namespace {

constexpr const char* kModuleFile = "libcaisson-dpdk.so";

// The module of the tree in which this program lies. Otherwise the dynamic linker has to find one.
std::string usual_module() {
  std::error_code error;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) return kModuleFile;
  const auto beside = program.parent_path().parent_path() / CAISSON_LIBRARY_DIRECTORY / kModuleFile;
  return std::filesystem::exists(beside, error) ? beside.string() : kModuleFile;
}

std::string lower_case_name(const std::string& port) {
  std::string name = port_name(port);
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return name;
}

}  // namespace

Result<const Module*> load_module(const std::string& path) {
  const std::string file = path.empty() ? usual_module() : path;
  // Never unloaded, because DPDK cannot be started a second time.
  void* const library = ::dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    const std::string why = ::dlerror();
    return fail(Code::unsupported,
                "the fabric \"dpdk\" cannot be loaded (" + why + "): " +
                    (why.contains("librte")
                         ? "install DPDK's libraries (apt-get install dpdk)"
                         : "install the package caisson-dpdk, or install libdpdk-dev and build "
                           "caisson again (scripts/build), or write "
                           "the path of libcaisson-dpdk.so in dpdk.module"));
  }
  const auto* const found = static_cast<const Module*>(::dlsym(library, "caisson_dpdk_module"));
  if (found != nullptr && std::string_view(found->version) == kModuleVersion) return found;
  return fail(Code::unsupported,
              file + " is not the DPDK module of caisson " CAISSON_VERSION
                     ": use the libcaisson-dpdk.so that was built with this program");
}

Result<std::unique_ptr<PortGroup>> open_device(const DeviceOptions& options) {
  const auto loaded = load_module(options.dpdk.module);
  if (!loaded) return tl::unexpected(loaded.error());
  return (*loaded)->open(options);
}

std::string port_name(const std::string& port) { return port.substr(0, port.find(',')); }

std::string port_argument(const std::string& port, const std::string& key) {
  const size_t at = port.find(',' + key + '=');
  return at == std::string::npos ? "" : port_name(port.substr(at + key.size() + 2));
}

std::string pci_address(const std::string& port) {
  const std::string name = lower_case_name(port);
  const auto colons = std::ranges::count(name, ':');
  if (colons == 0 || name.find_first_not_of("0123456789abcdef:.") != std::string::npos) return "";
  return colons == 1 ? "0000:" + name : name;
}

std::string vmbus_id(const std::string& port) {
  const std::string name = lower_case_name(port);
  const bool is_uuid = name.size() == 36 && std::ranges::count(name, '-') == 4 &&
                       name.find_first_not_of("0123456789abcdef-") == std::string::npos;
  return is_uuid ? name : "";
}

std::string device_name(const std::string& port) {
  const std::string address = pci_address(port) + vmbus_id(port);
  return address.empty() ? port_name(port) : address;
}

}  // namespace caisson::transport::dpdk
