// SPDX-License-Identifier: BSD-3-Clause
// The library shares OpenSSL with the program around it. An OpenSslUse encloses the calls that may
// touch OpenSSL's global state, and two events of the process wait for its end:
//  - fork(), because the child would inherit the locks that such a call holds;
//  - OPENSSL_cleanup(), which frees that state. No call may follow it.
#pragma once

namespace caisson::transport {

// Any thread. Uses may nest, and must not wait for the network.
class OpenSslUse {
 public:
  OpenSslUse();  // waits while another thread forks
  ~OpenSslUse();
  OpenSslUse(const OpenSslUse&) = delete;
  OpenSslUse& operator=(const OpenSslUse&) = delete;

  // False: OpenSSL has ended. Call none of its functions, not even one that frees.
  explicit operator bool() const { return allowed_; }
  static bool ended();

 private:
  bool allowed_ = false;
};

}  // namespace caisson::transport
