// SPDX-License-Identifier: BSD-3-Clause
// The libraries that a build may leave out (docs/start/systems.md), and the errors that name them.
#pragma once

#include "caisson/types.hpp"

namespace caisson {

#ifdef CAISSON_WITHOUT_PMDK
inline constexpr bool kWithPmdk = false;
#else
inline constexpr bool kWithPmdk = true;
#endif

#ifdef CAISSON_WITHOUT_RDMA
inline constexpr bool kWithRdma = false;
#else
inline constexpr bool kWithRdma = true;
#endif

inline Error lacks_pmdk() {
  return {Code::unsupported,
          "persistence = \"real\" needs PMDK, and this caisson was built without it: use "
          "persistence = \"disk\", or a build with -DCAISSON_WITH_PMDK=ON"};
}

inline Error lacks_rdma() {
  return {Code::unsupported,
          "RDMA (verbs) needs rdma-core, and this caisson was built without it: use TCP and no "
          "[verbs] table, or a build with -DCAISSON_WITH_RDMA=ON"};
}

}  // namespace caisson
