/* SPDX-License-Identifier: BSD-3-Clause */
/* The life of handles, the turns of threads on them, and the reasons that end a wait early. */
#include "python/native/native.h"
/* Python.h has to come first. */
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <time.h>

enum { TURN_LOOK_NS = 20000000, SECOND_NS = 1000000000 };

/* It lies on the heap, because the interpreter ends daemon threads at exit while they wait. */
typedef struct Waiter {
  struct Waiter* next;
  unsigned long thread;
  bool granted;
  sem_t wake;
} Waiter;

/* The GIL guards all fields but `closed`. */
struct Handle {
  PyObject ob_base;
  Kind kind;
  unsigned forks;
  atomic_bool closed;
  void* native;   /* it is freed once the handle is closed and has no uses */
  size_t uses;    /* calls under way; of a client also its handles that are not freed yet */
  Handle* client; /* a strong reference; NULL in a client */
  Handle *opened, *previous, *next; /* a client's list of its handles that are not closed */
  unsigned long turn;               /* the thread that has it; 0: none */
  Waiter* waiters;                  /* in the order of arrival */
};

struct Scope {
  PyObject ob_base;
  atomic_bool cancelled;
};

static PyTypeObject *handle_type, *scope_type;
static atomic_uint forks;
static unsigned long main_thread;
static _Thread_local Scope* running_scope;
static _Thread_local uint64_t scope_deadline_ns;

static uint64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static uint64_t deadline_in(uint64_t timeout_ns) {
  const uint64_t now = now_ns();
  return timeout_ns < UINT64_MAX - now ? now + timeout_ns : UINT64_MAX;
}

static void note_fork(void) {
  ++forks;
  main_thread = PyThread_get_thread_ident();
}

/* ---- Closing ---- */

static bool is_inherited(const Handle* handle) { return handle->forks != forks; }

static bool is_closed(const Handle* handle) {
  return handle->closed || is_inherited(handle) || (handle->client && handle->client->closed);
}

static PyObject* raise_closed(const Handle* handle) {
  if (is_inherited(handle)) {
    return raise_error(CAISSON_CLOSED,
                       "this process has inherited the object through fork(), and only the parent "
                       "may use it: connect a new client after the fork");
  }
  const bool of_client = handle->client == NULL || handle->client->closed;
  return raise_error(CAISSON_CLOSED, of_client ? "the client is closed: connect a new one"
                                               : "this object is closed: open a new one");
}

static void free_native(Kind kind, void* native) {
  PyThreadState* const thread = PyEval_SaveThread();
  switch (kind) {
    case KIND_CLIENT: caisson_client_free(native); break;
    case KIND_LOG: break; /* it belongs to its client */
    case KIND_APPENDER: caisson_appender_free(native); break;
    case KIND_SUBSCRIPTION: caisson_subscription_free(native); break;
    case KIND_EVENTS: caisson_events_free(native); break;
    case KIND_MAP: caisson_map_free(native); break;
    case KIND_WATCH: caisson_watch_free(native); break;
    case KIND_COORDINATOR: caisson_coordinator_free(native); break;
  }
  PyEval_RestoreThread(thread);
}

static void end_use(Handle* handle) {
  if (--handle->uses != 0 || !handle->closed || is_inherited(handle)) return;
  free_native(handle->kind, handle->native);
  handle->native = NULL;
  if (handle->client != NULL) end_use(handle->client);
}

/* Waits for no call of another thread. The last of these calls frees the handle. */
static void close_handle(Handle* handle) {
  if (atomic_exchange(&handle->closed, true)) return;
  if (handle->client != NULL) {
    *(handle->previous ? &handle->previous->next : &handle->client->opened) = handle->next;
    if (handle->next != NULL) handle->next->previous = handle->previous;
  }
  ++handle->uses;
  if (handle->kind == KIND_CLIENT && !is_inherited(handle)) {
    /* Each open append has a caller, who gets an error. So the result adds nothing. */
    PyThreadState* const thread = PyEval_SaveThread();
    (void)caisson_client_close_within(handle->native, 0);
    PyEval_RestoreThread(thread);
  }
  while (handle->opened != NULL) {
    Handle* const opened = handle->opened;
    Py_INCREF((PyObject*)opened);
    close_handle(opened);
    Py_DECREF((PyObject*)opened);
  }
  end_use(handle);
}

PyObject* adopt(const Call* call, Kind kind, void* native) {
  Handle* const from = call->handle;
  Handle* const made = (Handle*)PyType_GenericAlloc(handle_type, 0);
  if (made == NULL) {
    free_native(kind, native);
    return NULL;
  }
  made->kind = kind;
  made->native = native;
  made->forks = from != NULL ? from->forks : forks;
  if (from == NULL) return (PyObject*)made;
  Handle* const client = made->client = from->client != NULL ? from->client : from;
  Py_INCREF((PyObject*)client);
  ++client->uses;
  made->next = client->opened;
  if (made->next != NULL) made->next->previous = made;
  client->opened = made;
  if (!client->closed) return (PyObject*)made;
  Py_DECREF((PyObject*)made);
  return raise_closed(client);
}

/* ---- Calls ---- */

static bool scope_has_ended(const Scope* scope) {
  return scope != NULL && (scope->cancelled || now_ns() >= scope_deadline_ns);
}

/* Only the main thread may take the GIL here. At exit, the interpreter ends any other thread that
 * takes it, and that would unwind the frames of the library. */
static int wants_to_end(void* context) {
  Call* const call = context;
  if (call->runs_handlers && call->raised_type == NULL) {
    PyEval_RestoreThread(call->thread);
    if (PyErr_CheckSignals() != 0)
      PyErr_Fetch(&call->raised_type, &call->raised_value, &call->raised_traceback);
    call->thread = PyEval_SaveThread();
  }
  return call->raised_type != NULL || scope_has_ended(call->scope) ||
         (call->handle != NULL && is_closed(call->handle));
}

static void sleep_for_turn(Waiter* waiter, uint64_t deadline_ns) {
  const uint64_t look_ns = deadline_in(TURN_LOOK_NS);
  const uint64_t until_ns = look_ns < deadline_ns ? look_ns : deadline_ns;
  const struct timespec until = {(time_t)(until_ns / SECOND_NS), (long)(until_ns % SECOND_NS)};
  PyThreadState* const thread = PyEval_SaveThread();
  sem_clockwait(&waiter->wake, CLOCK_MONOTONIC, &until);
  PyEval_RestoreThread(thread);
}

/* False: an exception is set. */
static bool may_wait_on(const Handle* handle, uint64_t deadline_ns) {
  if (is_closed(handle)) {
    raise_closed(handle);
  } else if (handle->turn == PyThread_get_thread_ident()) {
    raise_error(CAISSON_BUSY,
                "a signal handler or a finalizer has interrupted a call on this object, and can "
                "only close it: set a flag there, or use another object");
  } else if (now_ns() >= deadline_ns || scope_has_ended(running_scope)) {
    raise_error(CAISSON_AGAIN,
                "the calls of other threads on this object have used up the time, and nothing was "
                "taken: repeat the call");
  } else {
    return true;
  }
  return false;
}

/* False: an exception is set. The thread may have got the turn nevertheless. */
static bool await_turn(Call* call, uint64_t* timeout_ns) {
  Handle* const handle = call->handle;
  const uint64_t deadline_ns = timeout_ns != NULL ? deadline_in(*timeout_ns) : UINT64_MAX;
  Waiter* const waiter = calloc(1, sizeof *waiter);
  if (waiter == NULL) return PyErr_NoMemory() != NULL;
  waiter->thread = PyThread_get_thread_ident();
  sem_init(&waiter->wake, 0, 0);
  Waiter** place = &handle->waiters;
  while (*place != NULL) place = &(*place)->next;
  *place = waiter;
  bool goes_on = true;
  while (goes_on && !waiter->granted && (goes_on = may_wait_on(handle, deadline_ns))) {
    sleep_for_turn(waiter, deadline_ns);
    goes_on = PyErr_CheckSignals() == 0;
  }
  call->has_turn = waiter->granted;
  if (!waiter->granted) {
    for (place = &handle->waiters; *place != waiter;) place = &(*place)->next;
    *place = waiter->next;
  }
  sem_destroy(&waiter->wake);
  free(waiter);
  if (deadline_ns != UINT64_MAX) {
    const uint64_t now = now_ns();
    *timeout_ns = deadline_ns > now ? deadline_ns - now : 0;
  }
  if (goes_on && is_closed(handle)) return raise_closed(handle) != NULL;
  return goes_on;
}

/* The turn goes straight to the first waiter, so that a thread in a loop cannot keep it. */
static void pass_turn(Handle* handle) {
  Waiter* const first = handle->waiters;
  handle->turn = first != NULL ? first->thread : 0;
  if (first == NULL) return;
  handle->waiters = first->next;
  first->granted = true;
  sem_post(&first->wake);
}

static void leave_interpreter(Call* call) {
  call->scope = running_scope;
  call->runs_handlers = PyThread_get_thread_ident() == main_thread;
  call->thread = PyEval_SaveThread();
  caisson_set_interrupt_check(wants_to_end, call);
}

void begin_without_handle(Call* call) {
  *call = (Call){0};
  leave_interpreter(call);
}

bool is_of_kind(PyObject* object, Kind kind) {
  return Py_IS_TYPE(object, handle_type) && ((Handle*)object)->kind == kind;
}

static bool take(Call* call, PyObject* object, Kind kind, uint64_t* timeout_ns) {
  Handle* const handle = (Handle*)object;
  if (!is_of_kind(object, kind)) {
    PyErr_SetString(PyExc_TypeError, "this call needs a handle of another kind");
    return false;
  }
  if (is_closed(handle)) return raise_closed(handle) != NULL;
  *call = (Call){.handle = handle, .native = handle->native};
  Py_INCREF(object);
  ++handle->uses;
  if (kind >= KIND_APPENDER && handle->turn == 0) {
    handle->turn = PyThread_get_thread_ident();
    call->has_turn = true;
  } else if (kind >= KIND_APPENDER && !await_turn(call, timeout_ns)) {
    return end(call, NULL) != NULL;
  }
  return true;
}

bool begin(Call* call, PyObject* handle, Kind kind, uint64_t* timeout_ns) {
  if (!take(call, handle, kind, timeout_ns)) return false;
  leave_interpreter(call);
  return true;
}

bool begin_to_fill(Call* call, PyObject* handle, Kind kind, PyObject* deque, uint64_t* timeout_ns) {
  if (!take(call, handle, kind, timeout_ns)) return false;
  const Py_ssize_t items = PyObject_Size(deque);
  if (items < 0) return end(call, NULL) != NULL;
  if (items > 0) *timeout_ns = 0;
  leave_interpreter(call);
  return true;
}

bool resume(Call* call, caisson_code code) {
  caisson_set_interrupt_check(NULL, NULL);
  PyEval_RestoreThread(call->thread);
  if (code == CAISSON_OK) return true;
  if (call->handle != NULL && is_closed(call->handle)) return raise_closed(call->handle) != NULL;
  return raise_error(code, caisson_message()) != NULL;
}

PyObject* end(Call* call, PyObject* result) {
  if (call->has_turn) pass_turn(call->handle);
  if (call->handle != NULL) end_use(call->handle);
  Py_XDECREF((PyObject*)call->handle);
  if (call->raised_type == NULL) return result;
  Py_XDECREF(result);
  PyErr_Restore(call->raised_type, call->raised_value, call->raised_traceback);
  return NULL;
}

/* ---- The two types ---- */

static void drop_object(PyObject* self) {
  PyObject* const type = (PyObject*)Py_TYPE(self);
  PyObject_Free(self);
  Py_DECREF(type);
}

static void drop_handle(PyObject* self) {
  Handle* const handle = (Handle*)self;
  close_handle(handle);
  Py_XDECREF((PyObject*)handle->client);
  drop_object(self);
}

static PyObject* handle_close(PyObject* self, PyObject* unused) {
  close_handle((Handle*)self);
  Py_RETURN_NONE;
}

static PyObject* handle_closed(PyObject* self, PyObject* unused) {
  return PyBool_FromLong(is_closed((Handle*)self));
}

static PyObject* handle_check(PyObject* self, PyObject* unused) {
  if (is_closed((Handle*)self)) return raise_closed((Handle*)self);
  Py_RETURN_NONE;
}

static PyObject* scope_cancel(PyObject* self, PyObject* unused) {
  ((Scope*)self)->cancelled = true;
  Py_RETURN_NONE;
}

static PyObject* scope_run(PyObject* self, PyObject* arguments) {
  PyObject* work;
  uint64_t timeout_ns = CAISSON_NO_DEADLINE;
  if (!PyArg_ParseTuple(arguments, "O|O&", &work, to_unsigned, &timeout_ns)) return NULL;
  Scope* const outer = running_scope;
  const uint64_t outer_deadline_ns = scope_deadline_ns;
  running_scope = (Scope*)self;
  scope_deadline_ns = deadline_in(timeout_ns);
  PyObject* const result = PyObject_CallNoArgs(work);
  running_scope = outer;
  scope_deadline_ns = outer_deadline_ns;
  return result;
}

static PyObject* within(PyObject* module, PyObject* arguments) {
  PyObject* work;
  uint64_t timeout_ns;
  if (!PyArg_ParseTuple(arguments, "OO&", &work, to_unsigned, &timeout_ns)) return NULL;
  Scope never_cancelled = {.cancelled = false};
  Scope* const outer = running_scope;
  const uint64_t outer_deadline_ns = scope_deadline_ns, deadline_ns = deadline_in(timeout_ns);
  if (outer == NULL) running_scope = &never_cancelled;
  if (outer == NULL || deadline_ns < outer_deadline_ns) scope_deadline_ns = deadline_ns;
  PyObject* const result = PyObject_CallNoArgs(work);
  running_scope = outer;
  scope_deadline_ns = outer_deadline_ns;
  return result;
}

static PyObject* cancelled(PyObject* module, PyObject* unused) {
  return PyBool_FromLong(scope_has_ended(running_scope));
}

static PyObject* set_main_thread(PyObject* module, PyObject* arguments) {
  if (!PyArg_ParseTuple(arguments, "k", &main_thread)) return NULL;
  Py_RETURN_NONE;
}

PyMethodDef handle_functions[] = {
    FUNCTION(within), FUNCTION(cancelled), FUNCTION(set_main_thread), {0}};

bool add_handle_types(PyObject* module) {
  static PyMethodDef of_handle[] = {{"close", handle_close, METH_NOARGS, NULL},
                                    {"closed", handle_closed, METH_NOARGS, NULL},
                                    {"check", handle_check, METH_NOARGS, NULL},
                                    {0}};
  static PyMethodDef of_scope[] = {
      {"cancel", scope_cancel, METH_NOARGS, NULL}, {"run", scope_run, METH_VARARGS, NULL}, {0}};
  static PyType_Slot handle_slots[] = {
      {Py_tp_dealloc, drop_handle}, {Py_tp_methods, of_handle}, {0}};
  static PyType_Slot scope_slots[] = {{Py_tp_dealloc, drop_object}, {Py_tp_methods, of_scope}, {0}};
  static PyType_Spec handle = {"caisson._native.Handle", sizeof(Handle), 0,
                               Py_TPFLAGS_IMMUTABLETYPE | Py_TPFLAGS_DISALLOW_INSTANTIATION,
                               handle_slots};
  static PyType_Spec scope = {"caisson._native.Scope", sizeof(Scope), 0, Py_TPFLAGS_IMMUTABLETYPE,
                              scope_slots};
  if (handle_type == NULL) {
    if (pthread_atfork(NULL, NULL, note_fork) != 0) return PyErr_NoMemory() != NULL;
    scope_type = (PyTypeObject*)PyType_FromSpec(&scope);
    if (scope_type != NULL) handle_type = (PyTypeObject*)PyType_FromSpec(&handle);
  }
  return handle_type != NULL && PyModule_AddType(module, handle_type) == 0 &&
         PyModule_AddType(module, scope_type) == 0;
}
