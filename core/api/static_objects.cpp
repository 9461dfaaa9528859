// SPDX-License-Identifier: BSD-3-Clause
// The installed library destroys none of its static objects, nor those of the libraries inside it.
// Its threads run until the process has ended, and the program's global destructors may call it.
// scripts/cmake/CaissonPrivateSymbols.cmake makes the archive call this function.

// In place of __cxa_atexit, which notes a destructor.
extern "C" [[gnu::visibility("hidden")]] int caisson_keep_static(void (*)(void*), void*, void*) {
  return 0;
}
