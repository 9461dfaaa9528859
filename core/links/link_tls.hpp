// SPDX-License-Identifier: BSD-3-Clause
// TLS of control links, in version 1.3 only. Both sides show a certificate of the cluster's own
// authority, and no other authority of the machine counts.
#pragma once

#include <asio/ssl/context.hpp>
#include <memory>
#include <optional>
#include <string>

#include "caisson/options.hpp"
#include "core/links/certs.hpp"
#include "core/links/identity.hpp"
#include "core/links/link_key.hpp"

namespace caisson::links {

using TlsContext = std::shared_ptr<asio::ssl::context>;

// The files are read again while a program runs, and the program may change its directory.
TlsOptions with_absolute_paths(TlsOptions options);

// Null where TLS is not enabled. not_found, denied, invalid, io: the message names the file and the
// cure.
Result<TlsContext> make_tls_context(const TlsOptions& options);

// The identity in our own certificate. invalid: it has none.
Result<Identity> own_identity(const TlsOptions& options, asio::ssl::context& context);

// Nothing without a certificate.
std::optional<CertificateEnds> certificate_ends(SSL_CTX* context);

// Checks that others who trust the same authority accept our certificate now. denied: the
// certificate is outside its term; wrong_cluster: another authority signed it.
Result<void> check_acceptable(const TlsOptions& options, asio::ssl::context& context);

// True if a handshake with `context` would accept the certificate that a client has shown on `ssl`.
bool still_accepts_client(asio::ssl::context& context, SSL* ssl);

struct Proven {
  Identity identity;
  std::string key;  // its fingerprint
  std::chrono::system_clock::time_point ends;
  config::Scope scope = config::Scope::unlimited;
};
// The certificate of the other side. denied: it proves no identity.
Result<Proven> proven_identity(SSL* ssl);

// A key of this session that its other end derives, too. Nothing before the end of the handshake.
std::optional<LinkKey> derive_key(SSL* ssl);

// Why a connection to `who` ended, as the error, the verification result and TLS's alerts tell.
Error explain(const asio::error_code& error, SSL* ssl, const std::string& who);

}  // namespace caisson::links
