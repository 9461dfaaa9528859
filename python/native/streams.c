/* SPDX-License-Identifier: BSD-3-Clause */
/* The calls on appenders, subscriptions and events. */
#include "python/native/native.h"

enum {
  /* Four times the window of the log, so that the stream stays full while Python makes payloads. */
  OUTSTANDING_MAX = 4096,
  COMPLETIONS_AT_ONCE = 256, /* of caisson_appender_completions */
  ENTRIES_AT_ONCE = 256,
  ENTRY_BYTES_AT_ONCE = 1 << 16,
};

/* ---- Appending ---- */

static PyObject* appender_open(PyObject* module, PyObject* arguments) {
  caisson_appender_options options = {.size = sizeof options, .outstanding_max = OUTSTANDING_MAX};
  PyObject* log;
  int stop_at_refusal;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OpO&|O&", &log, &stop_at_refusal, to_unsigned,
                        &options.timeout_ns, to_unsigned, &options.client) ||
      !begin(&call, log, KIND_LOG, NULL))
    return NULL;
  options.stop_at_refusal = (uint32_t)stop_at_refusal;
  options.resume = options.compare_last = options.client != 0;
  caisson_appender* appender;
  const caisson_code code = caisson_log_appender(call.native, &options, &appender);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_APPENDER, appender) : NULL);
}

/* From the tuple (durability, timeout_ns, name), which must outlive the options. */
static int to_append_options(PyObject* tuple, void* out) {
  caisson_append_options* const options = out;
  *options = (caisson_append_options){.size = sizeof *options};
  return PyArg_ParseTuple(tuple, "O&O&y#", to_unsigned, &options->durability, to_unsigned,
                          &options->timeout_ns, &options->name.data, &options->name.size);
}

static PyObject* append(PyObject* module, PyObject* arguments) {
  PyObject *appender, *result = NULL;
  caisson_append_options options;
  Py_buffer payload;
  if (!PyArg_ParseTuple(arguments, "Oy*O&", &appender, &payload, to_append_options, &options))
    return NULL;
  Call call;
  if (begin(&call, appender, KIND_APPENDER, NULL)) {
    caisson_completion done;
    const caisson_code code =
        caisson_append(call.native, payload.buf, (size_t)payload.len, &options, &done);
    result = end(&call, resume(&call, code) ? PyLong_FromUnsignedLongLong(done.position) : NULL);
  }
  PyBuffer_Release(&payload);
  return result;
}

static PyObject* last_identity(PyObject* module, PyObject* arguments) {
  PyObject* appender;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &appender) || !begin(&call, appender, KIND_APPENDER, NULL))
    return NULL;
  caisson_identity last;
  const bool known = resume(&call, caisson_appender_last_identity(call.native, &last));
  return end(&call,
             known ? Py_BuildValue("KKK", last.client, last.incarnation, last.sequence) : NULL);
}

/* The payloads of a tuple. Their memory stays in place while the GIL is released. */
typedef struct {
  size_t count;
  Py_buffer* buffers;
  caisson_bytes* bytes;
} Payloads;

static void release_payloads(Payloads* payloads) {
  while (payloads->count != 0) PyBuffer_Release(&payloads->buffers[--payloads->count]);
  PyMem_Free(payloads->buffers);
  PyMem_Free(payloads->bytes);
}

/* False: an exception is set. The caller releases the payloads in both cases. */
static bool hold_payloads(PyObject* tuple, Payloads* out) {
  const size_t count = (size_t)PyTuple_Size(tuple);
  *out = (Payloads){0, PyMem_Malloc(count * sizeof(Py_buffer)),
                    PyMem_Malloc(count * sizeof(caisson_bytes))};
  if (out->buffers == NULL || out->bytes == NULL) return PyErr_NoMemory() != NULL;
  for (; out->count < count; ++out->count) {
    PyObject* const payload = PyTuple_GetItem(tuple, (Py_ssize_t)out->count);
    if (PyObject_GetBuffer(payload, &out->buffers[out->count], PyBUF_SIMPLE) != 0) return false;
    out->bytes[out->count] = bytes_of(&out->buffers[out->count]);
  }
  return true;
}

static PyObject* submit(PyObject* module, PyObject* arguments) {
  PyObject *appender, *tuple, *result = NULL;
  caisson_append_options options;
  uint64_t tag;
  if (!PyArg_ParseTuple(arguments, "OO!O&O&", &appender, &PyTuple_Type, &tuple, to_append_options,
                        &options, to_unsigned, &tag))
    return NULL;
  Payloads all;
  Call call;
  if (hold_payloads(tuple, &all) && begin(&call, appender, KIND_APPENDER, NULL)) {
    const caisson_code code =
        all.count == 1
            ? caisson_append_async(call.native, all.bytes->data, all.bytes->size, tag, &options)
            : caisson_append_batch_async(call.native, all.bytes, all.count, tag, &options);
    const bool done = resume(&call, code == CAISSON_AGAIN ? CAISSON_OK : code);
    result = end(&call, done ? PyBool_FromLong(code == CAISSON_OK) : NULL);
  }
  release_payloads(&all);
  return result;
}

static PyObject* completions(PyObject* module, PyObject* arguments) {
  PyObject* appender;
  uint64_t timeout_ns;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&", &appender, to_unsigned, &timeout_ns) ||
      !begin(&call, appender, KIND_APPENDER, &timeout_ns))
    return NULL;
  caisson_completion done[COMPLETIONS_AT_ONCE];
  size_t count;
  const caisson_code code =
      caisson_appender_completions(call.native, done, COMPLETIONS_AT_ONCE, timeout_ns, &count);
  PyObject* all = resume(&call, code) ? PyList_New(0) : NULL;
  for (size_t i = 0; all != NULL && i < count; ++i) {
    if (!deliver(all, Py_BuildValue("KiK", done[i].tag, done[i].code, done[i].position)))
      Py_CLEAR(all);
  }
  return end(&call, all);
}

static PyObject* explain(PyObject* module, PyObject* arguments) {
  PyObject* appender;
  int code;
  Call call;
  if (!PyArg_ParseTuple(arguments, "Oi", &appender, &code) ||
      !begin(&call, appender, KIND_APPENDER, NULL))
    return NULL;
  (void)caisson_appender_explain(call.native, code);
  resume(&call, CAISSON_OK);
  return end(&call, text_of(caisson_message()));
}

/* One round of a pipeline. It needs no GIL. */
typedef struct {
  size_t taken;         /* payloads */
  caisson_code stopped; /* why the stream takes no further payload; CAISSON_OK: it does */
  caisson_code failed;  /* the first completion that has failed; later ones are dropped */
  size_t acknowledged;
  uint64_t* positions; /* has room for OUTSTANDING_MAX, and one more for each payload */
} Round;

/* False: no completion has come, or one has failed. */
static bool collect(caisson_appender* appender, uint64_t timeout_ns, Round* round) {
  caisson_completion done[COMPLETIONS_AT_ONCE];
  size_t count;
  round->failed =
      caisson_appender_completions(appender, done, COMPLETIONS_AT_ONCE, timeout_ns, &count);
  for (size_t i = 0; i < count && (round->failed = done[i].code) == CAISSON_OK; ++i)
    round->positions[round->acknowledged++] = done[i].position;
  return count != 0 && round->failed == CAISSON_OK;
}

static void run_round(caisson_appender* appender, const Payloads* payloads,
                      const caisson_append_options* options, uint64_t timeout_ns, Round* round) {
  while (round->taken < payloads->count) {
    const caisson_bytes next = payloads->bytes[round->taken];
    const caisson_code code = caisson_append_async(appender, next.data, next.size, 0, options);
    if (code == CAISSON_OK) {
      ++round->taken;
    } else if (code != CAISSON_AGAIN) {
      round->stopped = code;
      return;
    } else if (!collect(appender, timeout_ns, round)) {
      return;
    }
  }
  if (payloads->count != 0) timeout_ns = 0;
  while (collect(appender, timeout_ns, round)) timeout_ns = 0;
}

static bool extend_positions(PyObject* list, const Round* round) {
  for (size_t i = 0; i < round->acknowledged; ++i) {
    PyObject* const position = PyLong_FromUnsignedLongLong(round->positions[i]);
    const bool added = position != NULL && PyList_Append(list, position) == 0;
    Py_XDECREF(position);
    if (!added) return false;
  }
  return true;
}

static PyObject* pipeline(PyObject* module, PyObject* arguments) {
  PyObject *appender, *tuple, *positions, *result = NULL;
  caisson_append_options options;
  uint64_t timeout_ns;
  if (!PyArg_ParseTuple(arguments, "OO!O&O!O&", &appender, &PyTuple_Type, &tuple, to_append_options,
                        &options, &PyList_Type, &positions, to_unsigned, &timeout_ns))
    return NULL;
  const size_t room = OUTSTANDING_MAX + (size_t)PyTuple_Size(tuple);
  Round round = {.positions = PyMem_Malloc(room * sizeof(uint64_t))};
  if (round.positions == NULL) return PyErr_NoMemory();
  Payloads all;
  Call call;
  if (hold_payloads(tuple, &all) && begin(&call, appender, KIND_APPENDER, NULL)) {
    run_round(call.native, &all, &options, timeout_ns, &round);
    resume(&call, CAISSON_OK);
    if (extend_positions(positions, &round))
      result = Py_BuildValue("nii", (Py_ssize_t)round.taken, round.stopped, round.failed);
    result = end(&call, result);
  }
  release_payloads(&all);
  PyMem_Free(round.positions);
  return result;
}

/* ---- Following ---- */

static PyObject* subscription_open(PyObject* module, PyObject* arguments) {
  caisson_subscribe_options options = {.size = sizeof options};
  PyObject* log;
  uint64_t from;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OO&(O&O&)s", &log, to_unsigned, &from, to_unsigned,
                        &options.seen_term, to_unsigned, &options.seen_position, &options.name) ||
      !begin(&call, log, KIND_LOG, NULL))
    return NULL;
  caisson_subscription* subscription;
  const caisson_code code = caisson_log_subscribe(call.native, from, &options, &subscription);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_SUBSCRIPTION, subscription) : NULL);
}

/* Takes the entries that follow the first one without a wait. Each call of the library ends the
 * life of a payload, so all but the last one are copied. A failure shows in the next fetch. */
static size_t take_entries(caisson_subscription* subscription, caisson_entry* entries, size_t most,
                           char* copies) {
  size_t count = 1, used = 0;
  for (; count < most; ++count) {
    caisson_bytes* const last = &entries[count - 1].payload;
    if (last->size > ENTRY_BYTES_AT_ONCE - used) break;
    if (last->size != 0) last->data = memcpy(copies + used, last->data, last->size);
    used += last->size;
    if (caisson_subscription_next(subscription, &entries[count], 0) != CAISSON_OK) break;
  }
  return count;
}

static PyObject* subscription_fetch(PyObject* module, PyObject* arguments) {
  PyObject *subscription, *into;
  uint64_t timeout_ns;
  if (!PyArg_ParseTuple(arguments, "OOO&", &subscription, &into, to_unsigned, &timeout_ns))
    return NULL;
  /* With entries in the deque, the call only shows the node that this reader is alive. */
  const size_t most = PyObject_Size(into) == 0 ? ENTRIES_AT_ONCE : 1;
  if (PyErr_Occurred()) return NULL;
  caisson_entry* const entries = PyMem_Malloc(most * sizeof *entries + ENTRY_BYTES_AT_ONCE);
  if (entries == NULL) return PyErr_NoMemory();
  PyObject* result = NULL;
  Call call;
  if (begin_to_fill(&call, subscription, KIND_SUBSCRIPTION, into, &timeout_ns)) {
    const caisson_code code = caisson_subscription_next(call.native, entries, timeout_ns);
    const size_t count =
        code == CAISSON_OK ? take_entries(call.native, entries, most, (char*)&entries[most]) : 0;
    bool done = resume(&call, unless_quiet(code));
    for (const caisson_entry* each = entries; done && each != entries + count; ++each)
      done = deliver(into, Py_BuildValue("KKy#", each->position, each->term, BYTES(each->payload)));
    uint64_t passed = 0; /* it stays 0 after a failure */
    (void)caisson_subscription_passed(call.native, &passed);
    result = end(&call, done ? PyLong_FromUnsignedLongLong(passed) : NULL);
  }
  PyMem_Free(entries);
  return result;
}

static PyObject* events_open(PyObject* module, PyObject* arguments) {
  PyObject* log;
  Call call;
  if (!PyArg_ParseTuple(arguments, "O", &log) || !begin(&call, log, KIND_LOG, NULL)) return NULL;
  caisson_events* events;
  const caisson_code code = caisson_log_events(call.native, &events);
  return end(&call, resume(&call, code) ? adopt(&call, KIND_EVENTS, events) : NULL);
}

static PyObject* events_fetch(PyObject* module, PyObject* arguments) {
  PyObject *events, *into;
  uint64_t timeout_ns;
  Call call;
  if (!PyArg_ParseTuple(arguments, "OOO&", &events, &into, to_unsigned, &timeout_ns) ||
      !begin_to_fill(&call, events, KIND_EVENTS, into, &timeout_ns))
    return NULL;
  caisson_event event;
  const caisson_code code = caisson_events_next(call.native, &event, timeout_ns);
  bool done = resume(&call, unless_quiet(code));
  if (code == CAISSON_OK)
    done = deliver(into, Py_BuildValue("KKKK", event.kind, event.replica, event.term, event.view));
  return end(&call, done ? Py_NewRef(Py_None) : NULL);
}

static PyObject* descriptor(PyObject* module, PyObject* arguments) {
  PyObject* handle;
  if (!PyArg_ParseTuple(arguments, "O", &handle)) return NULL;
  const Kind kind = is_of_kind(handle, KIND_EVENTS)         ? KIND_EVENTS
                    : is_of_kind(handle, KIND_SUBSCRIPTION) ? KIND_SUBSCRIPTION
                                                            : KIND_APPENDER;
  Call call;
  if (!begin(&call, handle, kind, NULL)) return NULL;
  int made;
  const caisson_code code = kind == KIND_EVENTS ? caisson_events_descriptor(call.native, &made)
                            : kind == KIND_SUBSCRIPTION
                                ? caisson_subscription_descriptor(call.native, &made)
                                : caisson_appender_descriptor(call.native, &made);
  return end(&call, resume(&call, code) ? PyLong_FromLong(made) : NULL);
}

PyMethodDef stream_functions[] = {FUNCTION(appender_open),
                                  FUNCTION(append),
                                  FUNCTION(last_identity),
                                  FUNCTION(submit),
                                  FUNCTION(completions),
                                  FUNCTION(explain),
                                  FUNCTION(pipeline),
                                  FUNCTION(subscription_open),
                                  FUNCTION(subscription_fetch),
                                  FUNCTION(events_open),
                                  FUNCTION(events_fetch),
                                  FUNCTION(descriptor),
                                  {0}};
