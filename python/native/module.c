/* SPDX-License-Identifier: BSD-3-Clause */
/* The module caisson._native, its errors, and the conversion of arguments. */
#include "python/native/native.h"

static PyObject* make_error; /* caisson.errors sets it */

PyObject* text_of(const char* utf8) {
  return PyUnicode_DecodeUTF8(utf8, (Py_ssize_t)strlen(utf8), "backslashreplace");
}

PyObject* raise_error(caisson_code code, const char* message) {
  PyObject* const error = PyObject_CallFunction(make_error != NULL ? make_error : PyExc_SystemError,
                                                "iN", code, text_of(message));
  if (error == NULL) return NULL;
  PyErr_SetObject((PyObject*)Py_TYPE(error), error);
  Py_DECREF(error);
  return NULL;
}

bool deliver(PyObject* deque, PyObject* item) {
  PyObject* const done = item != NULL ? PyObject_CallMethod(deque, "append", "(N)", item) : NULL;
  Py_XDECREF(done);
  return done != NULL;
}

static int refuse_number(const char* message) {
  if (PyErr_ExceptionMatches(PyExc_OverflowError)) {
    PyErr_Clear();
    raise_error(CAISSON_INVALID, message);
  }
  return 0;
}

int to_unsigned(PyObject* number, void* out) {
  PyObject* const whole = PyNumber_Index(number);
  if (whole == NULL) return 0;
  *(uint64_t*)out = PyLong_AsUnsignedLongLong(whole);
  Py_DECREF(whole);
  if (!PyErr_Occurred()) return 1;
  return refuse_number("a position, a term or a version is out of range: use 0 to 2**64 - 1");
}

int to_signed(PyObject* number, void* out) {
  *(int64_t*)out = PyLong_AsLongLong(number);
  if (!PyErr_Occurred()) return 1;
  return refuse_number("an increment or a time is out of range: use -2**63 to 2**63 - 1");
}

int to_text_or_null(PyObject* bytes, void* out) {
  *(char**)out = NULL;
  return bytes == Py_None || PyBytes_AsStringAndSize(bytes, out, NULL) == 0;
}

static PyObject* set_error_factory(PyObject* module, PyObject* arguments) {
  PyObject* factory;
  if (!PyArg_ParseTuple(arguments, "O", &factory)) return NULL;
  make_error = Py_NewRef(factory); /* an earlier one may be running, and stays */
  Py_RETURN_NONE;
}

static PyObject* version(PyObject* module, PyObject* unused) { return text_of(caisson_version()); }

PyMODINIT_FUNC PyInit__native(void) {
  static PyMethodDef functions[] = {FUNCTION(set_error_factory), FUNCTION(version), {0}};
  static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "caisson._native", .m_size = -1,
                                   .m_methods = functions};
  PyObject* const module = PyModule_Create(&definition);
  if (module != NULL && add_handle_types(module) &&
      PyModule_AddFunctions(module, handle_functions) == 0 &&
      PyModule_AddFunctions(module, client_functions) == 0 &&
      PyModule_AddFunctions(module, catalogue_functions) == 0 &&
      PyModule_AddFunctions(module, stream_functions) == 0 &&
      PyModule_AddFunctions(module, recipe_functions) == 0)
    return module;
  Py_XDECREF(module);
  return NULL;
}
