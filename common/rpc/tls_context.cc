// See tls_context.h.
#include "common/rpc/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>

#include "common/auth/member_name.h"
#include "common/base/check.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::rpc {
namespace {

// "::1" of "[::1%eth0]:7001".
std::string CertifiedHost(const std::string& address) {
  std::string host = HostOf(address);
  host = host.substr(0, host.find('%'));
  // OpenSSL takes no name at all for one that need not be compared.
  const bool is_name = !host.empty() && host.find('\0') == std::string::npos;
  return is_name ? host : "nobody.invalid";
}

std::unique_ptr<SSL, decltype(&SSL_free)> NewSsl(SSL_CTX* context) {
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context), &SSL_free);
  SEXTANT_CHECK(ssl != nullptr) << "no memory";
  return ssl;
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> Read(const TlsFiles& files) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  SEXTANT_CHECK(context != nullptr) << "no memory";
  SSL_CTX* const made = context.get();
  SSL_CTX_set_min_proto_version(made, TLS1_2_VERSION);
  // Each connection shows its certificate: none goes on with what an earlier one was granted.
  SSL_CTX_set_options(made, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(made, 0);
  SSL_CTX_set_session_cache_mode(made, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(made, SSL_MODE_RELEASE_BUFFERS);  // thousands may be idle
  // As gRPC: an authority that is itself signed by another needs not that one's certificate.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(made),
                       X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
  // Without this OpenSSL would ask the terminal for a passphrase.
  SSL_CTX_set_default_passwd_cb(made, [](char*, int, int, void*) { return 0; });
  ERR_clear_error();
  const bool has_own = !files.cert.empty();
  const bool has_authority = !files.ca.empty();  // ports for SQL clients verify nobody
  if ((!has_authority || SSL_CTX_load_verify_file(made, files.ca.c_str()) == 1) &&
      (!has_own || (SSL_CTX_use_certificate_chain_file(made, files.cert.c_str()) == 1 &&
                    SSL_CTX_use_PrivateKey_file(made, files.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
                    SSL_CTX_check_private_key(made) == 1))) {
    return context;
  }
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return absl::InvalidArgumentError(Text("cannot set up TLS from ", files.ca,
                                         has_own && has_authority ? " with " : "", files.cert, ": ",
                                         reason != nullptr ? reason : "a file cannot be read"));
}

bool IsOfMember(SSL_CTX* context) {
  X509* const own = SSL_CTX_get0_certificate(context);
  return own != nullptr &&
         X509_check_host(own, auth::kMemberName, 0, X509_CHECK_FLAG_NO_WILDCARDS, nullptr) == 1;
}

}  // namespace

TlsContext::TlsContext(std::unique_ptr<Contexts> contexts)
    : contexts_(std::move(contexts)), checks_hosts_(!IsOfMember(contexts_->Newest().get())) {}

absl::StatusOr<std::shared_ptr<TlsContext>> TlsContext::Make(const TlsFiles& files) {
  ASSIGN_OR_RETURN(
      std::unique_ptr<Contexts> contexts,
      Contexts::Begin({files.cert, files.key, files.ca}, [files] { return Read(files); }));
  return std::shared_ptr<TlsContext>(new TlsContext(std::move(contexts)));
}

std::unique_ptr<channel::TlsEnd> TlsContext::Connect(const std::string& address) {
  auto ssl = NewSsl(contexts_->Newest().get());
  SSL_set_connect_state(ssl.get());
  SSL_set_verify(ssl.get(), SSL_VERIFY_PEER, nullptr);
  if (!checks_hosts_) return std::make_unique<channel::TlsEnd>(ssl.release());
  const std::string host = CertifiedHost(address);
  X509_VERIFY_PARAM* const demands = SSL_get0_param(ssl.get());
  X509_VERIFY_PARAM_set_hostflags(demands, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  if (X509_VERIFY_PARAM_set1_ip_asc(demands, host.c_str()) != 1) {
    SEXTANT_CHECK(X509_VERIFY_PARAM_set1_host(demands, host.data(), host.size()) == 1);
    SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  }
  return std::make_unique<channel::TlsEnd>(ssl.release());
}

std::unique_ptr<channel::TlsEnd> TlsContext::Accept(bool needs_certificate) {
  auto ssl = NewSsl(contexts_->Newest().get());
  SSL_set_accept_state(ssl.get());
  SSL_set_verify(ssl.get(),
                 SSL_VERIFY_PEER | (needs_certificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                 nullptr);
  return std::make_unique<channel::TlsEnd>(ssl.release());
}

}  // namespace sextant::rpc
