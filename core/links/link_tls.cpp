// SPDX-License-Identifier: BSD-3-Clause
#include "core/links/link_tls.hpp"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <asio/error.hpp>
#include <asio/ssl/error.hpp>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <optional>
#include <utility>

#include "base/files.hpp"
#include "core/links/fingerprint.hpp"
#include "core/links/open_files.hpp"
#include "core/links/pass_phrase.hpp"
#include "core/links/scope_mark.hpp"
#include "core/links/utc.hpp"
#include "transport/openssl_use.hpp"

namespace caisson::links {
namespace {

constexpr const char* kIssueCure = "issue a new one with `caisson cert make`";
constexpr const char* kRenewCure = "renew it, see `caisson cert renew --help`";

using Time = std::chrono::system_clock::time_point;

tl::unexpected<Error> openssl_has_ended() {
  return fail(Code::closed, "this process has ended OpenSSL, so it can use TLS no more");
}

void free_context(asio::ssl::context* context) {
  if (const transport::OpenSslUse use; use) delete context;
}

Result<void> expect_readable(const std::string& path) {
  if (Descriptor(path, O_RDONLY)) return {};
  const int error = errno;
  const std::string what = path + ": " + std::strerror(error);
  if (error == ENOENT) return fail(Code::not_found, what + "; make it with `caisson cert make`");
  return fail(error == EACCES ? Code::denied : Code::io,
              what + "; make it readable for the user who runs this");
}

std::optional<Identity> identity_of(X509* certificate) {
  auto* names = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::optional<Identity> identity;
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names, i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* text = name->d.uniformResourceIdentifier;
    const auto one = parse_identity({reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                                     static_cast<size_t>(ASN1_STRING_length(text))});
    if (!one) continue;
    if (identity) {  // two identities count as none
      identity.reset();
      break;
    }
    identity = one;
  }
  GENERAL_NAMES_free(names);
  return identity;
}

// X509_V_OK, or why the authorities of `context` do not vouch for the certificate now.
int verification_of(SSL_CTX* context, X509* certificate, STACK_OF(X509) * chain) {
  using Judge = std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)>;
  const Judge judge(X509_STORE_CTX_new(), &X509_STORE_CTX_free);
  const bool accepted =
      judge != nullptr &&
      X509_STORE_CTX_init(judge.get(), SSL_CTX_get_cert_store(context), certificate, chain) == 1 &&
      X509_verify_cert(judge.get()) == 1;
  ERR_clear_error();
  if (accepted) return X509_V_OK;
  const int error = judge != nullptr ? X509_STORE_CTX_get_error(judge.get()) : X509_V_OK;
  return error != X509_V_OK ? error : X509_V_ERR_OUT_OF_MEM;
}

Error denied(std::string message) { return Error{Code::denied, std::move(message)}; }

// Returns an error if the certificate of the cluster's authority has expired, by the clock of this
// machine. OpenSSL says that a certificate of a chain has expired, but not which.
std::optional<Error> expired_authority(SSL* ssl) {
  const auto ends = certificate_ends(SSL_get_SSL_CTX(ssl));
  if (!ends || ends->authority > std::chrono::system_clock::now()) return std::nullopt;
  return denied("the certificate of this cluster's authority (tls.ca) has expired, on " +
                utc_text(ends->authority) + ": " + kRenewCure);
}

Error explain_verification(long result, SSL* ssl, const std::string& who) {
  const std::string theirs = "the certificate of " + who;
  switch (result) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      if (auto authority = expired_authority(ssl)) return *authority;
      return denied(theirs + " has expired, by the clock here: " + kRenewCure);
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return denied(theirs + " is not valid yet: check both clocks");
    case X509_V_ERR_INVALID_PURPOSE:
      return denied(theirs +
                    " is not made for that end of a link: a node needs a node's certificate");
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return Error{
          Code::wrong_cluster,
          theirs + " is not signed by this cluster's authority: check tls.ca and the address"};
    default:
      return denied(theirs + " is not accepted (" + X509_verify_cert_error_string(result) +
                    "): " + kIssueCure);
  }
}

// The other side has checked our certificate by its own clock. It says "expired" of a certificate
// that has ended, and "bad" of one that has not begun. If the clock here disagrees, one of the
// clocks is wrong, and a new certificate would be refused as well.
Error explain_our_term(int reason, SSL* ssl, const std::string& who) {
  const auto now = std::chrono::system_clock::now();
  const bool expired = reason == SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED;
  const std::string says = who + (expired ? " says that our certificate has expired"
                                          : " does not accept our certificate");
  const auto ends = ssl != nullptr ? certificate_ends(SSL_get_SSL_CTX(ssl)) : std::nullopt;
  if (!ends) return denied(says + ": " + kIssueCure);
  if (auto authority = expired ? expired_authority(ssl) : std::nullopt) return *authority;
  if (expired && ends->own <= now) {
    return denied(says + ", on " + utc_text(ends->own) + ": " + kRenewCure);
  }
  return denied(says + ", which is valid from " + utc_text(ends->own_starts) + " to " +
                utc_text(ends->own) + ": check both clocks");
}

std::optional<Error> explain_alert(int reason, SSL* ssl, const std::string& who) {
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return denied(who + " shows no certificate: give it one with `caisson cert make`");
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return denied(who + " wants a certificate: name one in [tls]");
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE: return explain_our_term(reason, ssl, who);
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return Error{Code::wrong_cluster,
                   who +
                       " does not know the authority of our certificate: check "
                       "tls.ca, tls.certificate and the address"};
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      return denied(who + " does not accept our certificate: " + kIssueCure);
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_UNEXPECTED_MESSAGE:
      return Error{Code::invalid, who +
                                      " does not speak TLS 1.3 here: check the port, and that "
                                      "tls.enabled is the same at both ends"};
    default: return std::nullopt;
  }
}

// Neither key can be guessed, and the shorter one is faster. The machine's configuration decides
// which suites are allowed.
void prefer_short_key(SSL_CTX* context) {
  std::string first, others;
  const auto* const allowed = SSL_CTX_get_ciphers(context);
  for (int i = 0; i < sk_SSL_CIPHER_num(allowed); ++i) {
    const SSL_CIPHER* const suite = sk_SSL_CIPHER_value(allowed, i);
    const std::string name = SSL_CIPHER_get_name(suite);
    if (name == "TLS_AES_128_GCM_SHA256") {
      first = name;
    } else if (SSL_CIPHER_get_kx_nid(suite) == NID_kx_any) {  // of TLS 1.3
      others += ":" + name;
    }
  }
  if (!first.empty()) SSL_CTX_set_ciphersuites(context, (first + others).c_str());
}

}  // namespace

TlsOptions with_absolute_paths(TlsOptions options) {
  for (std::string* const path : {&options.ca_file, &options.certificate_file, &options.key_file}) {
    std::error_code error;
    const auto absolute = std::filesystem::absolute(*path, error);
    if (options.enabled && !path->empty() && !error) *path = absolute.string();
  }
  return options;
}

Result<TlsContext> make_tls_context(const TlsOptions& options) {
  if (!options.enabled) return TlsContext{};
  for (const std::string* path : {&options.ca_file, &options.certificate_file, &options.key_file}) {
    if (auto readable = expect_readable(*path); !readable) {
      return tl::unexpected(std::move(readable.error()));
    }
  }
  const transport::OpenSslUse use;
  if (!use) return openssl_has_ended();
  // OPENSSL_cleanup() refuses new contexts before it waits for `use`, and gives no reason. asio
  // would take that for a success.
  SSL_CTX* const native = SSL_CTX_new(TLS_method());
  if (native == nullptr && OPENSSL_init_crypto(0, nullptr) == 0) return openssl_has_ended();
  if (native == nullptr) {
    ERR_clear_error();
    return fail(Code::io, "OpenSSL cannot start TLS: check its configuration, and the free memory");
  }
  const TlsContext context(new asio::ssl::context(native), free_context);
  SSL_CTX_set_min_proto_version(native, TLS1_3_VERSION);
  SSL_CTX_set_num_tickets(native, 0);  // no session is ever resumed
  SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_verify(native, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_verify_depth(native, 1);
  // The other end has the authority's certificate. Sending it makes a handshake much slower.
  SSL_CTX_set_mode(native, SSL_MODE_NO_AUTO_CHAIN);
  prefer_short_key(native);
  SSL_CTX_set_default_passwd_cb(native, refuse_pass_phrase);
  const bool authority = SSL_CTX_load_verify_file(native, options.ca_file.c_str()) == 1;
  const bool certificate =
      SSL_CTX_use_certificate_chain_file(native, options.certificate_file.c_str()) == 1;
  bool encrypted = false;
  SSL_CTX_set_default_passwd_cb_userdata(native, &encrypted);
  const bool key =
      SSL_CTX_use_PrivateKey_file(native, options.key_file.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_check_private_key(native) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(native, nullptr);  // asio would delete it
  ERR_clear_error();
  if (!authority) {
    return fail(Code::invalid, options.ca_file + ": holds no PEM certificate of an authority");
  }
  if (!certificate)
    return fail(Code::invalid, options.certificate_file + ": holds no PEM certificate");
  if (!key && encrypted) return refuse_encrypted_key(options.key_file);
  if (!key) {
    return fail(Code::invalid, options.key_file + ": is not the PEM key of " +
                                   options.certificate_file +
                                   ": install the certificate and the key that were made together");
  }
  // OpenSSL stores what it finds out about a certificate in the certificate itself. This call makes
  // it do so now, while only one thread uses the certificates.
  (void)certificate_ends(native);
  return context;
}

Result<Identity> own_identity(const TlsOptions& options, asio::ssl::context& context) {
  const transport::OpenSslUse use;
  if (!use) return openssl_has_ended();
  X509* certificate = SSL_CTX_get0_certificate(context.native_handle());
  const auto identity = certificate != nullptr ? identity_of(certificate) : std::nullopt;
  if (!identity) {
    return fail(Code::invalid,
                options.certificate_file +
                    ": names no caisson identity; make one with `caisson cert make`");
  }
  return *identity;
}

std::optional<CertificateEnds> certificate_ends(SSL_CTX* context) {
  const transport::OpenSslUse use;
  if (!use) return std::nullopt;
  X509* own = SSL_CTX_get0_certificate(context);
  if (own == nullptr) return std::nullopt;
  CertificateEnds ends{time_of(X509_get0_notBefore(own)), time_of(X509_get0_notAfter(own)), {}};
  // Among several authorities, and several certificates of one, the one that lasts longest counts.
  STACK_OF(X509)* const authorities = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
  for (int i = 0; i < sk_X509_num(authorities); ++i) {
    X509* authority = sk_X509_value(authorities, i);
    if (X509_check_issued(authority, own) != X509_V_OK) continue;
    ends.authority = std::max(ends.authority, time_of(X509_get0_notAfter(authority)));
  }
  sk_X509_pop_free(authorities, X509_free);
  if (ends.authority == Time{})
    ends.authority = ends.own;  // no authority signed it; the links will report that
  return ends;
}

Result<void> check_acceptable(const TlsOptions& options, asio::ssl::context& context) {
  const transport::OpenSslUse use;
  if (!use) return openssl_has_ended();
  SSL_CTX* native = context.native_handle();
  const int error = verification_of(native, SSL_CTX_get0_certificate(native), nullptr);
  if (error == X509_V_OK) return {};
  const bool term = error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
  return fail(term ? Code::denied : Code::wrong_cluster,
              options.certificate_file + " would be refused by others (" +
                  X509_verify_cert_error_string(error) + "): " +
                  (term ? std::string("check the clock, or ") + kRenewCure
                        : "name the authority that signed it in " + options.ca_file));
}

bool still_accepts_client(asio::ssl::context& context, SSL* ssl) {
  const transport::OpenSslUse use;
  if (!use) return false;
  // With the same authorities only the time can have changed the result, and signatures are dear.
  const STACK_OF(X509)* const chain = SSL_get0_verified_chain(ssl);
  const time_t now = ::time(nullptr);
  bool unchanged = SSL_get_SSL_CTX(ssl) == context.native_handle();
  for (int i = 0; i < sk_X509_num(chain); ++i)
    unchanged &= ASN1_TIME_cmp_time_t(X509_get0_notAfter(sk_X509_value(chain, i)), now) > 0;
  return unchanged || verification_of(context.native_handle(), SSL_get0_peer_certificate(ssl),
                                      SSL_get_peer_cert_chain(ssl)) == X509_V_OK;
}

Result<Proven> proven_identity(SSL* ssl) {
  const transport::OpenSslUse use;
  if (!use) return openssl_has_ended();
  X509* certificate = SSL_get0_peer_certificate(ssl);
  const auto identity = certificate != nullptr && SSL_get_verify_result(ssl) == X509_V_OK
                            ? identity_of(certificate)
                            : std::nullopt;
  if (!identity) {
    return fail(Code::denied,
                "its certificate names no caisson identity: make one with `caisson cert make`");
  }
  std::string key = key_fingerprint(certificate);
  if (key.empty()) return fail(Code::io, "OpenSSL cannot hash its key: check the free memory");
  return Proven{*identity, std::move(key), time_of(X509_get0_notAfter(certificate)),
                scope_in(certificate)};
}

std::optional<LinkKey> derive_key(SSL* ssl) {
  const transport::OpenSslUse use;
  if (!use) return std::nullopt;
  constexpr std::string_view kLabel = "EXPORTER-caisson-express";
  LinkKey key;
  if (SSL_export_keying_material(ssl, key.data(), key.size(), kLabel.data(), kLabel.size(), nullptr,
                                 0, 0) != 1) {
    return std::nullopt;
  }
  return key;
}

Error explain(const asio::error_code& error, SSL* ssl, const std::string& who) {
  const transport::OpenSslUse use;
  if (ssl != nullptr) {
    if (!use) return openssl_has_ended().value();
    if (const long result = SSL_get_verify_result(ssl); result != X509_V_OK) {
      return explain_verification(result, ssl, who);
    }
  }
  if (error.category() == asio::error::get_ssl_category()) {
    const int reason = ERR_GET_REASON(static_cast<unsigned long>(error.value()));
    if (auto known = explain_alert(reason, ssl, who)) return *known;
    return Error{Code::invalid, who + ": TLS failed: " + error.message()};
  }
  if (error == asio::error::connection_refused) {
    return Error{Code::closed,
                 who +
                     " refuses connections: no node runs there, start it or check the "
                     "address"};
  }
  if (error == asio::error::no_descriptors) {
    return Error{Code::io, who + " cannot be dialled: " + error.message() + ": " + kOpenFilesCure};
  }
  if (error == asio::error::timed_out) {
    return Error{Code::timed_out, who + " does not answer: check the address and the network"};
  }
  if (error == asio::error::host_unreachable || error == asio::error::network_unreachable) {
    return Error{Code::closed, who + " cannot be reached: check the address and the network"};
  }
  if (error == asio::error::host_not_found_try_again) {
    return Error{Code::closed, who + ": no such host for now: check the name, and the name server"};
  }
  if (error == asio::error::host_not_found) {
    return Error{Code::not_found, who + ": no such host: check the name"};
  }
  return Error{Code::closed, who + " hung up (" + error.message() + ")"};
}

}  // namespace caisson::links
