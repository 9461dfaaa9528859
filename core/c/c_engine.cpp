// SPDX-License-Identifier: BSD-3-Clause
// The C functions of an engine. The library for clients lacks them.
#include "core/c/c_calls.hpp"

// NOLINTBEGIN(google-build-using-namespace): C functions are in no namespace
using namespace caisson;
using namespace caisson::c;
// NOLINTEND(google-build-using-namespace)

caisson_code caisson_engine_create(const char* configuration_file, int joining) {
  return call({configuration_file}, [&] {
    return Engine::create(configuration_file,
                          joining != 0 ? Engine::Creation::joining : Engine::Creation::founding);
  });
}
caisson_code caisson_engine_open(const char* configuration_file, caisson_engine** out) {
  return call({configuration_file, out},
              [&] { return hand_out(Engine::open(configuration_file), out); });
}
caisson_code caisson_engine_wait_ready(caisson_engine* engine, uint64_t timeout_ns) {
  return call({engine}, [&] { return of(engine)->wait_ready(timeout_ns); });
}
caisson_code caisson_engine_open_log(caisson_engine* engine, const char* name, caisson_log** out) {
  return call({engine, name, out}, [&] { return hand_out(of(engine)->open_log(name), out); });
}
caisson_code caisson_engine_poll(caisson_engine* engine, uint32_t* work) {
  return call({engine, work}, [&] { *work = of(engine)->poll(); });
}
caisson_code caisson_engine_suspected(caisson_engine* engine, uint64_t* replicas) {
  return call({engine, replicas}, [&] { *replicas = of(engine)->suspected().bits; });
}
caisson_code caisson_engine_metrics(caisson_engine* engine, const char** out) {
  return call({engine, out}, [&] {
    return of(engine)->metrics().map([&](std::string text) {
      buffers().metrics = std::move(text);
      *out = buffers().metrics.c_str();
    });
  });
}
caisson_code caisson_engine_close(caisson_engine* engine) {
  return call({engine}, [&] { return closed_with(of(engine)->close_within(client::kLingerNs)); });
}
void caisson_engine_free(caisson_engine* engine) { delete of(engine); }
