// See tls.h.
#include "common/rpc/tls.h"

#include <grpcpp/security/auth_context.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/server_context.h>
#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/peer_certificate.h"
#include "common/rpc/outside_tls.h"
#include "common/rpc/revoked_callers.h"
#include "common/rpc/status.h"
#include "common/rpc/stop_signals_blocked.h"
#include "common/rpc/tls_context.h"

namespace sextant::rpc {
namespace {

constexpr unsigned kLookEverySeconds = 1;

// OpenSSL frees its state in an exit handler, while gRPC's threads and those of live clients still
// use it. Only its first caller can prevent that, so this runs before all static constructors.
[[gnu::constructor(101)]] void KeepOpenSslAtExit() {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
}

struct Tls {
  TlsFiles files;
  std::shared_ptr<grpc::experimental::FileWatcherCertificateProvider> provider;
  std::shared_ptr<grpc::ChannelCredentials> channel;
  std::shared_ptr<TlsContext> context;
};
Tls& InUse() {
  static auto* const tls = new Tls;  // gRPC's threads may outlive main()
  return *tls;
}

using File = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;
using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

// Without this OpenSSL would ask the terminal.
int NoPassphrase(char*, int, int, void*) { return 0; }

absl::StatusOr<Certificate> ReadCertificate(const std::string& path) {
  const File file(BIO_new_file(path.c_str(), "r"), &BIO_free);
  if (file == nullptr) return absl::InvalidArgumentError(Text("cannot read ", path));
  Certificate found(PEM_read_bio_X509(file.get(), nullptr, NoPassphrase, nullptr), &X509_free);
  if (found != nullptr) return found;
  return absl::InvalidArgumentError(Text(path, " holds no certificate in PEM"));
}

using Provider = grpc::experimental::FileWatcherCertificateProvider;

std::shared_ptr<Provider> Watch(const TlsFiles& files) {
  return std::make_shared<Provider>(files.key, files.cert, files.ca, kLookEverySeconds);
}

// gRPC has verified the authority's signature before it asks this.
class AnyHost final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  using Check = grpc::experimental::TlsCustomVerificationCheckRequest;
  bool Verify(Check* check, std::function<void(grpc::Status)>, grpc::Status* outcome) override {
    const grpc::string_ref pem = check->peer_cert();
    *outcome = ToGrpc(channel::CheckNotRevoked(channel::HolderOf({pem.data(), pem.size()})));
    return true;
  }
  void Cancel(Check*) override {}
};

std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const TlsFiles& files,
                                                        std::shared_ptr<Provider> provider,
                                                        bool checks_hosts = true) {
  grpc::experimental::TlsChannelCredentialsOptions options;
  if (!checks_hosts) {
    options.set_certificate_verifier(AnyHost::Create<AnyHost>());
    options.set_check_call_host(false);
  }
  options.set_certificate_provider(std::move(provider));
  options.watch_root_certs();
  if (!files.cert.empty()) options.watch_identity_key_cert_pairs();
  return grpc::experimental::TlsCredentials(options);
}

}  // namespace

absl::Status CheckTlsFiles(const TlsFiles& files) {
  if (files.cert.empty() != files.key.empty()) {
    return absl::InvalidArgumentError("a TLS certificate and its key go together: give both");
  }
  RETURN_IF_ERROR(ReadCertificate(files.ca).status());
  if (files.cert.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const Certificate certificate, ReadCertificate(files.cert));
  const File file(BIO_new_file(files.key.c_str(), "r"), &BIO_free);
  if (file == nullptr) return absl::InvalidArgumentError(Text("cannot read ", files.key));
  const Key key(PEM_read_bio_PrivateKey(file.get(), nullptr, NoPassphrase, nullptr),
                &EVP_PKEY_free);
  if (key == nullptr) {
    return absl::InvalidArgumentError(
        Text(files.key, " holds no private key in PEM without a passphrase"));
  }
  if (X509_check_private_key(certificate.get(), key.get()) == 1) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("the key in ", files.key, " does not match the certificate in ", files.cert));
}

std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsFrom(const TlsFiles& files) {
  return CredentialsOf(files, Watch(files));
}

absl::Status UseTls(const TlsFiles& files) {
  Tls& tls = InUse();
  if (files.ca.empty()) {
    if (!files.cert.empty() || !files.key.empty()) {
      return absl::InvalidArgumentError(
          "TLS also needs the authority's certificate, to verify peers");
    }
    tls = {};
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckTlsFiles(files));
  ASSIGN_OR_RETURN(tls.context, TlsContext::Make(files));
  tls.files = files;
  const StopSignalsBlocked blocked;
  tls.provider = Watch(files);
  tls.channel = CredentialsOf(files, tls.provider, tls.context->checks_hosts());
  return absl::OkStatus();
}

bool IsTlsOn() { return !InUse().files.ca.empty(); }

const TlsFiles& TlsInUse() { return InUse().files; }

std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials() {
  return IsTlsOn() ? InUse().channel : grpc::InsecureChannelCredentials();
}

std::shared_ptr<TlsContext> TlsContextInUse() { return InUse().context; }

std::shared_ptr<grpc::ServerCredentials> ServerCredentials(bool needs_certificate) {
  // An edge that logs in by a password has no certificate, and offers only the health service.
  const bool is_only_client = InUse().files.cert.empty() && !needs_certificate;
  if (!IsTlsOn() || is_only_client) return grpc::InsecureServerCredentials();
  SEXTANT_CHECK(!InUse().files.cert.empty()) << "a server needs a certificate";
  grpc::experimental::TlsServerCredentialsOptions options(InUse().provider);
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_cert_request_type(needs_certificate
                                    ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
                                    : GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY);
  auto credentials = grpc::experimental::TlsServerCredentials(options);
  CheckCallersOf(credentials.get());
  return credentials;
}

bool HasCertificate(const grpc::ServerContextBase& context) {
  WatchCaller(context);  // so that what the certificate grants ends with its revocation
  const auto peer = context.auth_context();
  return IsTlsOn() && peer != nullptr && peer->IsPeerAuthenticated();
}

}  // namespace sextant::rpc
