// SPDX-License-Identifier: BSD-3-Clause
#include "core/mirror/memory_ring.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

#include "base/files.hpp"
#include "base/text.hpp"
#include "core/config/config.hpp"

namespace caisson::mirror {

Result<std::unique_ptr<MemoryRing>> MemoryRing::make(uint64_t ring_bytes) {
  auto ring = std::make_unique<MemoryRing>();
  const Descriptor file(::memfd_create("caisson-mirror", MFD_CLOEXEC));
  const pmem::SlotFile memory{file.fd(), 0, ring_bytes, PROT_READ | PROT_WRITE, MAP_SHARED};
  const auto machine_bytes =
      static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(::getpagesize());
  if (memory.fd >= 0) errno = ENOMEM;
  const bool made = memory.fd >= 0 && ring_bytes < machine_bytes &&
                    ::fallocate(memory.fd, 0, 0, static_cast<off_t>(ring_bytes)) == 0 &&
                    ring->mapping_.map(memory, std::array{uint32_t{0}},
                                       pmem::RingMapping::Pages::touched) == Code::ok;
  const int error = errno;
  if (made) return ring;
  return fail(Code::no_space,
              formatted("its ring of {} has to fit into memory ({}): lower ring_bytes",
                        config::bytes_text(ring_bytes), std::generic_category().message(error)));
}

}  // namespace caisson::mirror
