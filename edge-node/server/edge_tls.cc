// See edge_tls.h.
#include "edge-node/server/edge_tls.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls_context.h"

namespace sextant::edge {
namespace {

// Whether the certificate of this process has a chain to its authority. One that has expired does.
bool IsCertifiedByAuthority() {
  const std::shared_ptr<SSL_CTX> context = rpc::TlsContextInUse()->Current();
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context.get(), &chain);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context.get()),
                      SSL_CTX_get0_certificate(context.get()), chain);
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
  const bool is_certified = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  return is_certified;
}

}  // namespace

absl::Status SetUpTls(rpc::TlsFiles files, bool has_login, frontend::ListenerTls* listeners) {
  if (files.key.empty()) files.key = files.cert;
  if (!files.cert.empty() && files.ca.empty()) {
    return absl::InvalidArgumentError(
        "--tls-cert: a server needs both this flag and --tls-ca, or neither; --frontend-tls-cert "
        "encrypts only the ports for clients");
  }
  if (files.cert.empty() && !files.ca.empty() && !has_login) {
    return absl::InvalidArgumentError(
        "--tls-ca: the edge needs a certificate of this authority (--tls-cert), or an admin's "
        "login (--login-file)");
  }
  if (const absl::Status used = rpc::UseTls(files); !used.ok()) {
    return absl::InvalidArgumentError(Text("--tls-cert: ", used.message()));
  }
  if (files.cert.empty() || !has_login || IsCertifiedByAuthority()) return absl::OkStatus();
  if (listeners->cert.empty()) {
    listeners->cert = files.cert;
    listeners->key = files.key;
  }
  return rpc::UseTls({.ca = std::move(files.ca)});
}

}  // namespace sextant::edge
