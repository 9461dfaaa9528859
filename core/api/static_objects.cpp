// SPDX-License-Identifier: BSD-3-Clause
// The installed library destroys none of its static objects, nor those of the libraries inside it.
// Its threads run until the process has ended, and the program's global destructors may call it.
// scripts/cmake/CaissonPrivateSymbols.cmake makes the archive call these functions.

// In place of __cxa_atexit, which notes a destructor.
extern "C" [[gnu::visibility("hidden")]] int caisson_keep_static(void (*)(void*), void*, void*) {
  return 0;
}

// In place of the constructor of std::ios_base::Init. The last destructor of such an object flushes
// the program's std::cout, so the library must not count among them. It uses no standard stream.
extern "C" [[gnu::visibility("hidden")]] void caisson_skip_streams(void*) {}
