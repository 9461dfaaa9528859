/* SPDX-License-Identifier: BSD-3-Clause */
/* The parts that all functions of the extension caisson._native share. caisson/_native.pyi has
 * their signatures. A function that calls the library has this form:
 *
 *   Call call;
 *   if (!begin(&call, handle, KIND_LOG, NULL)) return NULL;   releases the GIL
 *   code = caisson_…(call.native, …);
 *   return end(&call, resume(&call, code) ? result : NULL);   resume() takes the GIL again
 *
 * The state of a handle changes only in C, so a KeyboardInterrupt cannot leave it half changed. */
#ifndef CAISSON_PYTHON_NATIVE_H
#define CAISSON_PYTHON_NATIVE_H

#define PY_SSIZE_T_CLEAN
#define Py_LIMITED_API 0x030b0000
#include <Python.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "caisson/catalogue.h"
#include "caisson/recipes.h"

/* Threads take turns on the kinds from KIND_APPENDER on. */
typedef enum {
  KIND_CLIENT,
  KIND_LOG,
  KIND_APPENDER,
  KIND_SUBSCRIPTION,
  KIND_EVENTS,
  KIND_MAP,
  KIND_WATCH,
  KIND_COORDINATOR,
} Kind;

typedef struct Handle Handle;
typedef struct Scope Scope;

typedef struct {
  Handle* handle; /* NULL while a client connects */
  void* native;
  Scope* scope;
  PyThreadState* thread;
  bool runs_handlers; /* of signals */
  bool has_turn;
  PyObject *raised_type, *raised_value, *raised_traceback; /* by a handler */
} Call;

/* ---- handles.c ---- */

/* False: an exception is set. The wait for the turn on the handle takes up to `*timeout_ns`, and
 * lowers it. With NULL it has no limit. */
bool begin(Call* call, PyObject* handle, Kind kind, uint64_t* timeout_ns);
/* As begin(), but makes the timeout 0 if the deque has items once the thread has the turn. */
bool begin_to_fill(Call* call, PyObject* handle, Kind kind, PyObject* deque, uint64_t* timeout_ns);
void begin_without_handle(Call* call);
/* False: `code` is a failure, and its exception is set. */
bool resume(Call* call, caisson_code code);
/* Returns `result`, unless a signal handler has raised an exception during the call. */
PyObject* end(Call* call, PyObject* result);
/* A new Handle that owns `native`, which `call` has opened. */
PyObject* adopt(const Call* call, Kind kind, void* native);
bool is_of_kind(PyObject* object, Kind kind);
bool add_handle_types(PyObject* module);

/* ---- module.c ---- */

/* Raises the subclass of caisson.Error for `code`, and returns NULL. */
PyObject* raise_error(caisson_code code, const char* message);
PyObject* text_of(const char* utf8);
/* Appends `item` to a deque, and drops the reference. False: an exception is set. */
bool deliver(PyObject* deque, PyObject* item);
/* Converters for "O&": to uint64_t, to int64_t, and from bytes or None to const char*. */
int to_unsigned(PyObject* number, void* out);
int to_signed(PyObject* number, void* out);
int to_text_or_null(PyObject* bytes, void* out);

/* For "y#" of Py_BuildValue, which would make None of a NULL. */
#define BYTES(bytes) ((bytes).size != 0 ? (const char*)(bytes).data : ""), (Py_ssize_t)(bytes).size
static inline caisson_bytes bytes_of(const Py_buffer* buffer) {
  return (caisson_bytes){buffer->buf, (size_t)buffer->len};
}
/* The lack of news is no failure of a function that fills a deque. */
static inline caisson_code unless_quiet(caisson_code code) {
  return code == CAISSON_TIMED_OUT || code == CAISSON_NOT_YET ? CAISSON_OK : code;
}

#define FUNCTION(name) \
  { #name, name, METH_VARARGS, NULL }
extern PyMethodDef handle_functions[], client_functions[], stream_functions[], recipe_functions[],
    catalogue_functions[];

#endif
