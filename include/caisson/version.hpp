// SPDX-License-Identifier: BSD-3-Clause
// Of these headers. #if CAISSON_VERSION_NUMBER >= 200 asks for 0.2.0 or later.
#pragma once

#define CAISSON_VERSION "0.3.0"
#define CAISSON_VERSION_NUMBER 300  // major * 10000 + minor * 100 + patch
