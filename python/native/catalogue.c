/* SPDX-License-Identifier: BSD-3-Clause */
/* The calls that change the logs of a cluster. */
#include "python/native/native.h"

typedef struct {
  Call call;
  const char* name;
  uint64_t in[6];
  caisson_changed changed;
} Change;

/* For the arguments (client, name), and up to six numbers. */
static bool begin_change(Change* change, PyObject* arguments) {
  PyObject* client;
  uint64_t* const in = change->in;
  memset(in, 0, sizeof change->in);
  return PyArg_ParseTuple(arguments, "Os|O&O&O&O&O&O&", &client, &change->name, to_unsigned, &in[0],
                          to_unsigned, &in[1], to_unsigned, &in[2], to_unsigned, &in[3],
                          to_unsigned, &in[4], to_unsigned, &in[5]) &&
         begin(&change->call, client, KIND_CLIENT, NULL);
}

static PyObject* end_change(Change* change, caisson_code code) {
  const caisson_changed* const done = &change->changed;
  if (!resume(&change->call, code)) return end(&change->call, NULL);
  return end(&change->call, Py_BuildValue("KKK", done->version, done->adopted, done->unconfirmed));
}

static PyObject* create_log(PyObject* module, PyObject* arguments) {
  Change it;
  if (!begin_change(&it, arguments)) return NULL;
  const caisson_log_settings settings = {sizeof settings, it.in[0], it.in[1], it.in[2],
                                         it.in[3],        it.in[4], it.in[5]};
  return end_change(&it,
                    caisson_client_create_log(it.call.native, it.name, &settings, &it.changed));
}

static PyObject* set_retention(PyObject* module, PyObject* arguments) {
  Change it;
  if (!begin_change(&it, arguments)) return NULL;
  return end_change(&it, caisson_client_set_retention(it.call.native, it.name, it.in[0], it.in[1],
                                                      it.in[2], &it.changed));
}

static PyObject* resize_log(PyObject* module, PyObject* arguments) {
  Change it;
  if (!begin_change(&it, arguments)) return NULL;
  return end_change(
      &it, caisson_client_resize_log(it.call.native, it.name, it.in[0], it.in[1], &it.changed));
}

static PyObject* remove_log(PyObject* module, PyObject* arguments) {
  Change it;
  if (!begin_change(&it, arguments)) return NULL;
  return end_change(&it, caisson_client_remove_log(it.call.native, it.name, it.in[0], &it.changed));
}

static PyObject* restore_log(PyObject* module, PyObject* arguments) {
  Change it;
  if (!begin_change(&it, arguments)) return NULL;
  return end_change(&it, caisson_client_restore_log(it.call.native, it.name, &it.changed));
}

static PyObject* list_of_logs(const caisson_log_listing* logs, size_t count) {
  /* A finalizer that asks for a list would end the life of this one. */
  const int collects = PyGC_Disable();
  PyObject* all = PyList_New(0);
  for (size_t i = 0; all != NULL && i < count; ++i) {
    const caisson_log_listing* const log = &logs[i];
    if (!deliver(all, Py_BuildValue("NKKKKKKKK", text_of(log->name), log->id, log->phase,
                                    log->ring_bytes, log->quorum, log->retention_bytes,
                                    log->retention_age_ms, log->archive, log->nodes)))
      Py_CLEAR(all);
  }
  if (collects) PyGC_Enable();
  return all;
}

static PyObject* list_logs(PyObject* module, PyObject* arguments) {
  PyObject* client;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &client) || !begin(&call, client, KIND_CLIENT, NULL))
    return NULL;
  const caisson_log_listing* logs;
  size_t count;
  const caisson_code code = caisson_client_list_logs(call.native, &logs, &count);
  return end(&call, resume(&call, code) ? list_of_logs(logs, count) : NULL);
}

static PyObject* log_replaced(PyObject* module, PyObject* arguments) {
  PyObject* log;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &log) || !begin(&call, log, KIND_LOG, NULL)) return NULL;
  int replaced;
  const caisson_code code = caisson_log_replaced(call.native, &replaced);
  return end(&call, resume(&call, code) ? PyBool_FromLong(replaced) : NULL);
}

PyMethodDef catalogue_functions[] = {
    FUNCTION(create_log),  FUNCTION(set_retention), FUNCTION(resize_log),   FUNCTION(remove_log),
    FUNCTION(restore_log), FUNCTION(list_logs),     FUNCTION(log_replaced), {0}};
