/* SPDX-License-Identifier: BSD-3-Clause */
/* The calls on a client and on a log. */
#include "python/native/native.h"

/* The library may call this on its own thread, also at exit, so it never touches the interpreter.
 * The context is the end of a pipe that does not block. A full pipe drops the whole line. */
static void write_line(void* context, const char* line) {
  char record[PIPE_BUF];
  const size_t bytes = strnlen(line, sizeof record - 1);
  memcpy(record, line, bytes);
  record[bytes] = '\0';
  const ssize_t written = write((int)(intptr_t)context, record, bytes + 1);
  (void)written;
}

static PyObject* client_open(PyObject* module, PyObject* arguments) {
  caisson_client_options options = {.size = sizeof options, .on_log = write_line};
  PyObject* listed;
  int pipe;
  if (!PyArg_ParseTuple(arguments, "O&O!O&O&O&O&O&i", to_text_or_null, &options.configuration_file,
                        &PyTuple_Type, &listed, to_text_or_null, &options.ca_file, to_text_or_null,
                        &options.certificate_file, to_text_or_null, &options.key_file, to_unsigned,
                        &options.timeout_ns, to_unsigned, &options.no_quorum_after_ns, &pipe))
    return NULL;
  options.log_context = (void*)(intptr_t)pipe;
  options.address_count = (size_t)PyTuple_Size(listed);
  const char** const addresses = PyMem_Calloc(options.address_count, sizeof *addresses);
  if (addresses == NULL) return PyErr_NoMemory();
  options.addresses = addresses;
  bool converted = true;
  for (size_t i = 0; converted && i < options.address_count; ++i)
    converted = to_text_or_null(PyTuple_GetItem(listed, (Py_ssize_t)i), &addresses[i]);
  PyObject* result = NULL;
  if (converted) {
    Call call;
    caisson_client* client;
    begin_without_handle(&call);
    const caisson_code code = caisson_client_open(&options, &client);
    result = end(&call, resume(&call, code) ? adopt(&call, KIND_CLIENT, client) : NULL);
  }
  PyMem_Free(addresses);
  return result;
}

static PyObject* tuple_of_state(const caisson_client_state* state) {
  /* A finalizer that asks for a state would end the life of these pointers. */
  const int collects = PyGC_Disable();
  PyObject* all = PyList_New(0);
  for (size_t i = 0; all != NULL && i < state->connection_count; ++i) {
    const caisson_connection* const each = &state->connections[i];
    if (!deliver(all, Py_BuildValue("NNKKK", text_of(each->log), text_of(each->address),
                                    each->replica, each->leads, each->silent_ns)))
      Py_CLEAR(all);
  }
  if (all != NULL)
    all = Py_BuildValue("NKN", all, state->reconnections, text_of(state->last_problem));
  if (collects) PyGC_Enable();
  return all;
}

static PyObject* client_state(PyObject* module, PyObject* arguments) {
  PyObject* client;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &client) || !begin(&call, client, KIND_CLIENT, NULL))
    return NULL;
  caisson_client_state state;
  const caisson_code code = caisson_client_get_state(call.native, &state);
  return end(&call, resume(&call, code) ? tuple_of_state(&state) : NULL);
}

static PyObject* client_timeout(PyObject* module, PyObject* arguments) {
  PyObject* client;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &client) || !begin(&call, client, KIND_CLIENT, NULL))
    return NULL;
  uint64_t timeout_ns;
  const caisson_code code = caisson_client_timeout(call.native, &timeout_ns);
  return end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(timeout_ns) : NULL);
}

static PyObject* log_open(PyObject* module, PyObject* arguments) {
  PyObject* client;
  const char* name;
  Call call;
  if (!PyArg_ParseTuple(arguments, "Os", &client, &name) ||
      !begin(&call, client, KIND_CLIENT, NULL))
    return NULL;
  caisson_log* log;
  const caisson_code code = caisson_client_open_log(call.native, name, &log);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_LOG, log) : NULL);
}

/* For the arguments (log), (log, number) and (log, number, number). */
static bool begin_on_log(Call* call, PyObject* arguments, uint64_t numbers[2]) {
  PyObject* log;
  numbers[0] = numbers[1] = 0;
  return PyArg_ParseTuple(arguments, "O|O&O&", &log, to_unsigned, &numbers[0], to_unsigned,
                          &numbers[1]) &&
         begin(call, log, KIND_LOG, NULL);
}

static PyObject* log_read(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2], term;
  if (!begin_on_log(&call, arguments, in)) return NULL;
  caisson_bytes payload;
  const caisson_code code = caisson_log_read(call.native, in[0], &payload, &term);
  return end(&call, resume(&call, code) ? PyBytes_FromStringAndSize(BYTES(payload)) : NULL);
}

static PyObject* log_read_point(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2], position;
  if (!begin_on_log(&call, arguments, in)) return NULL;
  const caisson_code code =
      caisson_log_read_point(call.native, CAISSON_READ_LEADER, in[0], &position);
  return end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(position) : NULL);
}

static PyObject* log_position_at(PyObject* module, PyObject* arguments) {
  PyObject* log;
  int64_t unix_ns;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&", &log, to_signed, &unix_ns) ||
      !begin(&call, log, KIND_LOG, NULL))
    return NULL;
  uint64_t position;
  const caisson_code code = caisson_log_position_at(call.native, unix_ns, &position);
  return end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(position) : NULL);
}

static PyObject* log_wait_for(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2];
  if (!begin_on_log(&call, arguments, in)) return NULL;
  const caisson_code code = caisson_log_wait_for(call.native, in[0], in[1]);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

static PyObject* log_marks(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2];
  if (!begin_on_log(&call, arguments, in)) return NULL;
  caisson_marks now;
  if (!resume(&call, caisson_log_marks(call.native, &now))) return end(&call, NULL);
  return end(&call, Py_BuildValue("KKKKKKK", now.submitted, now.replicated, now.persisted,
                                  now.committed, now.delivered, now.applied, now.trimmed));
}

static PyObject* log_status(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2];
  if (!begin_on_log(&call, arguments, in)) return NULL;
  const char* json;
  const caisson_code code = caisson_log_status_json(call.native, &json);
  return end(&call, resume(&call, code) ? text_of(json) : NULL);
}

static PyObject* log_trimmable(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2], position;
  if (!begin_on_log(&call, arguments, in)) return NULL;
  const caisson_code code = caisson_log_trimmable(call.native, &position);
  return end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(position) : NULL);
}

static PyObject* log_trim(PyObject* module, PyObject* arguments) {
  Call call;
  uint64_t in[2];
  if (!begin_on_log(&call, arguments, in)) return NULL;
  const caisson_code code = caisson_log_trim(call.native, in[0]);
  return end(&call, resume(&call, code) ? Py_NewRef(Py_None) : NULL);
}

static PyObject* log_was_repeat(PyObject* module, PyObject* arguments) {
  PyObject* log;
  caisson_identity request;
  caisson_completion done = {0};
  Call call;
  if (!PyArg_ParseTuple(arguments, "O(KKK)K", &log, &request.client, &request.incarnation,
                        &request.sequence, &done.position) ||
      !begin(&call, log, KIND_LOG, NULL))
    return NULL;
  int repeat;
  const caisson_code code = caisson_log_was_repeat(call.native, &request, &done, &repeat);
  return end(&call, resume(&call, code) ? PyBool_FromLong(repeat) : NULL);
}

PyMethodDef client_functions[] = {FUNCTION(client_open),    FUNCTION(client_state),
                                  FUNCTION(log_open),       FUNCTION(log_read),
                                  FUNCTION(log_read_point), FUNCTION(log_position_at),
                                  FUNCTION(log_wait_for),   FUNCTION(log_marks),
                                  FUNCTION(log_status),     FUNCTION(log_trimmable),
                                  FUNCTION(log_trim),       FUNCTION(client_timeout),
                                  FUNCTION(log_was_repeat), {0}};
