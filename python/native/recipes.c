/* SPDX-License-Identifier: BSD-3-Clause */
/* The calls on maps, watches and coordinators. Keys, names and values arrive as `bytes`. */
#include "python/native/native.h"

static int to_bytes(PyObject* object, void* out) {
  char* data;
  Py_ssize_t size;
  if (PyBytes_AsStringAndSize(object, &data, &size) != 0) return 0;
  *(caisson_bytes*)out = (caisson_bytes){data, (size_t)size};
  return 1;
}

static bool begin_to_open(Call* call, PyObject* arguments, caisson_recipe_options* options) {
  PyObject* log;
  int read_only;
  *options = (caisson_recipe_options){.size = sizeof *options};
  if (!PyArg_ParseTuple(arguments, "OO&p", &log, to_unsigned, &options->timeout_ns, &read_only))
    return false;
  options->read_only = (uint64_t)read_only;
  return begin(call, log, KIND_LOG, NULL);
}

/* ---- The map ---- */

static PyObject* tuple_of_value(caisson_value value) {
  if (value.version == 0) Py_RETURN_NONE;
  return Py_BuildValue("y#K", BYTES(value.bytes), value.version);
}

static PyObject* list_of_items(caisson_items listed) {
  PyObject* all = PyList_New(0);
  for (size_t i = 0; all != NULL && i < listed.count; ++i) {
    const caisson_item* const each = &listed.items[i];
    if (!deliver(all, Py_BuildValue("y#y#K", BYTES(each->key), BYTES(each->value.bytes),
                                    each->value.version)))
      Py_CLEAR(all);
  }
  return all;
}

static PyObject* tuple_of_outcome(caisson_outcome outcome) {
  PyObject* values = PyList_New(0);
  for (size_t i = 0; values != NULL && i < outcome.value_count; ++i) {
    if (!deliver(values, tuple_of_value(outcome.values[i]))) Py_CLEAR(values);
  }
  if (values == NULL) return NULL;
  return Py_BuildValue("NKN", PyBool_FromLong(outcome.applied != 0), outcome.version, values);
}

static PyObject* map_open(PyObject* module, PyObject* arguments) {
  Call call;
  caisson_recipe_options options;
  if (!begin_to_open(&call, arguments, &options)) return NULL;
  caisson_map* map;
  const caisson_code code = caisson_map_open(call.native, &options, &map);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_MAP, map) : NULL);
}

/* For the arguments (map, key). */
static bool begin_on_map(Call* call, PyObject* arguments, caisson_bytes* key) {
  PyObject* map;
  return PyArg_ParseTuple(arguments, "OO&", &map, to_bytes, key) &&
         begin(call, map, KIND_MAP, NULL);
}

static PyObject* map_get(PyObject* module, PyObject* arguments) {
  Call call;
  caisson_bytes key;
  if (!begin_on_map(&call, arguments, &key)) return NULL;
  caisson_value value;
  const caisson_code code = caisson_map_get(call.native, key, &value);
  return end(&call, resume(&call, code) ? tuple_of_value(value) : NULL);
}

static PyObject* map_list(PyObject* module, PyObject* arguments) {
  Call call;
  caisson_bytes prefix;
  if (!begin_on_map(&call, arguments, &prefix)) return NULL;
  caisson_items listed;
  const caisson_code code = caisson_map_list(call.native, prefix, &listed);
  return end(&call, resume(&call, code) ? list_of_items(listed) : NULL);
}

static PyObject* map_transact(PyObject* module, PyObject* arguments) {
  PyObject *map, *tuple, *result = NULL;
  if (!PyArg_ParseTuple(arguments, "OO!", &map, &PyTuple_Type, &tuple)) return NULL;
  const size_t count = (size_t)PyTuple_Size(tuple);
  caisson_step* const steps = PyMem_Calloc(count, sizeof *steps);
  if (steps == NULL) return PyErr_NoMemory();
  bool converted = true;
  for (size_t i = 0; converted && i < count; ++i) {
    caisson_step* const step = &steps[i];
    converted = PyArg_ParseTuple(PyTuple_GetItem(tuple, (Py_ssize_t)i), "O&O&O&O&O&", to_unsigned,
                                 &step->kind, to_bytes, &step->key, to_bytes, &step->value,
                                 to_unsigned, &step->version, to_signed, &step->by);
  }
  Call call;
  if (converted && begin(&call, map, KIND_MAP, NULL)) {
    caisson_outcome outcome;
    const caisson_code code = caisson_map_transact(call.native, steps, count, &outcome);
    result = end(&call, resume(&call, code) ? tuple_of_outcome(outcome) : NULL);
  }
  PyMem_Free(steps);
  return result;
}

static PyObject* watch_open(PyObject* module, PyObject* arguments) {
  PyObject *map, *from;
  caisson_bytes prefix;
  uint64_t version = 0;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&O", &map, to_bytes, &prefix, &from) ||
      (from != Py_None && !to_unsigned(from, &version)) || !begin(&call, map, KIND_MAP, NULL))
    return NULL;
  caisson_items initial = {0};
  caisson_watch* watch;
  const caisson_code code = from == Py_None
                                ? caisson_map_watch(call.native, prefix, &initial, &watch)
                                : caisson_map_watch_from(call.native, prefix, version, &watch);
  PyObject* const handle = resume(&call, code) ? adopt(&call, KIND_WATCH, watch) : NULL;
  return end(&call, handle != NULL ? Py_BuildValue("NN", handle, list_of_items(initial)) : NULL);
}

static PyObject* watch_fetch(PyObject* module, PyObject* arguments) {
  PyObject *watch, *into;
  uint64_t timeout_ns;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OOO&", &watch, &into, to_unsigned, &timeout_ns) ||
      !begin_to_fill(&call, watch, KIND_WATCH, into, &timeout_ns))
    return NULL;
  caisson_change change;
  const caisson_code code = caisson_watch_next(call.native, &change, timeout_ns);
  bool done = resume(&call, unless_quiet(code));
  if (code == CAISSON_OK) {
    PyObject* const value =
        change.erased ? Py_NewRef(Py_None) : PyBytes_FromStringAndSize(BYTES(change.value));
    done = deliver(into, Py_BuildValue("y#NK", BYTES(change.key), value, change.version));
  }
  return end(&call, done ? Py_NewRef(Py_None) : NULL);
}

/* ---- Sessions, locks and elections ---- */

static PyObject* coordinator_open(PyObject* module, PyObject* arguments) {
  Call call;
  caisson_recipe_options options;
  if (!begin_to_open(&call, arguments, &options)) return NULL;
  caisson_coordinator* coordinator;
  const caisson_code code = caisson_coordinator_open(call.native, &options, &coordinator);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_COORDINATOR, coordinator) : NULL);
}

/* For the arguments (coordinator, number). */
static bool begin_on_coordinator(Call* call, PyObject* arguments, uint64_t* number) {
  PyObject* coordinator;
  return PyArg_ParseTuple(arguments, "OO&", &coordinator, to_unsigned, number) &&
         begin(call, coordinator, KIND_COORDINATOR, NULL);
}

static PyObject* session_open(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t ttl_ns, session;
  if (!begin_on_coordinator(&call, arguments, &ttl_ns)) return NULL;
  const caisson_code code = caisson_coordinator_open_session(call.native, ttl_ns, &session);
  return end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(session) : NULL);
}

static PyObject* session_renew(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t session;
  if (!begin_on_coordinator(&call, arguments, &session)) return NULL;
  const caisson_code code = caisson_coordinator_renew(call.native, session);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

static PyObject* session_close(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t session;
  if (!begin_on_coordinator(&call, arguments, &session)) return NULL;
  const caisson_code code = caisson_coordinator_close_session(call.native, session);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

typedef struct {
  uint64_t session;
  int is_election;
  caisson_bytes name;
} Subject;

/* From the tuple (session, (is_election, name)), which must outlive the subject. */
static int to_subject(PyObject* tuple, void* out) {
  Subject* const it = out;
  return PyArg_ParseTuple(tuple, "O&(pO&)", to_unsigned, &it->session, &it->is_election, to_bytes,
                          &it->name);
}

static PyObject* tuple_of_standing(const caisson_standing* now) {
  return Py_BuildValue("Ky#KKKKKK", now->applied, BYTES(now->holder.value), now->holder.token.term,
                       now->holder.token.position, now->holder.session, now->holder_heard,
                       now->holder_ttl_ns, now->session_lasts);
}

static PyObject* enqueue(PyObject* module, PyObject* arguments) {
  PyObject* coordinator;
  Subject it;
  caisson_bytes value;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&O&", &coordinator, to_subject, &it, to_bytes, &value) ||
      !begin(&call, coordinator, KIND_COORDINATOR, NULL))
    return NULL;
  caisson_standing now;
  const caisson_code code =
      caisson_coordinator_enqueue(call.native, it.session, it.is_election, it.name, value, &now);
  return end(&call, resume(&call, code) ? tuple_of_standing(&now) : NULL);
}

static PyObject* release(PyObject* module, PyObject* arguments) {
  PyObject* coordinator;
  uint64_t session;
  int is_election;
  caisson_bytes name;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&(pO&)", &coordinator, to_unsigned, &session, &is_election,
                        to_bytes, &name) ||
      !begin(&call, coordinator, KIND_COORDINATOR, NULL))
    return NULL;
  const caisson_code code = is_election ? caisson_coordinator_resign(call.native, session, name)
                                        : caisson_coordinator_unlock(call.native, session, name);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

/* It never waits, so it keeps the GIL. */
static PyObject* standing_of(caisson_coordinator* coordinator, PyObject* subject) {
  Subject it;
  if (!to_subject(subject, &it)) return NULL;
  caisson_standing now;
  const caisson_code code =
      caisson_coordinator_standing(coordinator, it.session, it.is_election, it.name, &now);
  return code == CAISSON_OK ? tuple_of_standing(&now) : raise_error(code, caisson_message());
}

static PyObject* standings(PyObject* module, PyObject* arguments) {
  PyObject *coordinator, *subjects;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO!", &coordinator, &PyTuple_Type, &subjects) ||
      !begin(&call, coordinator, KIND_COORDINATOR, NULL))
    return NULL;
  resume(&call, CAISSON_OK);
  PyObject* all = PyList_New(0);
  for (Py_ssize_t i = 0; all != NULL && i < PyTuple_Size(subjects); ++i) {
    if (!deliver(all, standing_of(call.native, PyTuple_GetItem(subjects, i)))) Py_CLEAR(all);
  }
  return end(&call, all);
}

/* Any linearizable query brings the whole copy up to date. */
static PyObject* coordinator_sync(PyObject* module, PyObject* arguments) {
  PyObject* coordinator;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &coordinator) ||
      !begin(&call, coordinator, KIND_COORDINATOR, NULL))
    return NULL;
  caisson_holder unused;
  const caisson_code code = caisson_coordinator_leader(call.native, (caisson_bytes){0}, &unused);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

static PyObject* coordinator_poll(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t timeout_ns;
  if (!begin_on_coordinator(&call, arguments, &timeout_ns)) return NULL;
  const caisson_code code = caisson_coordinator_poll(call.native, timeout_ns);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

PyMethodDef recipe_functions[] = {FUNCTION(map_open),         FUNCTION(map_get),
                                  FUNCTION(map_list),         FUNCTION(map_transact),
                                  FUNCTION(watch_open),       FUNCTION(watch_fetch),
                                  FUNCTION(coordinator_open), FUNCTION(session_open),
                                  FUNCTION(session_renew),    FUNCTION(session_close),
                                  FUNCTION(enqueue),          FUNCTION(release),
                                  FUNCTION(standings),        FUNCTION(coordinator_sync),
                                  FUNCTION(coordinator_poll), {0}};
