// SPDX-License-Identifier: BSD-3-Clause
// Marks a scope that copies from a ring without a hold. The writer may overwrite those bytes at any
// time, so the reader checks its copy afterwards. TSan cannot see that check.
#pragma once

#ifdef __SANITIZE_THREAD__
extern "C" void AnnotateIgnoreReadsBegin(const char* file, int line);
extern "C" void AnnotateIgnoreReadsEnd(const char* file, int line);
#endif

namespace caisson {

struct UnheldRead {
#ifdef __SANITIZE_THREAD__
  UnheldRead() { AnnotateIgnoreReadsBegin(__FILE__, __LINE__); }
  ~UnheldRead() { AnnotateIgnoreReadsEnd(__FILE__, __LINE__); }
#endif
};

}  // namespace caisson
