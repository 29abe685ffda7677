// See checked_tls.h.
#include "common/rpc/checked_tls.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <spdlog/spdlog.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "common/auth/certificate.h"
#include "common/auth/member_name.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/logging.h"
#include "common/rpc/outside_tls.h"
#include "common/rpc/stop_signals_blocked.h"
#include "common/rpc/tls_context.h"
#include "common/run/periodic_task.h"

namespace sextant::rpc {
namespace {

constexpr absl::Duration kReloadInterval = absl::Seconds(1);

struct Refusal {
  std::mutex mutex;
  absl::Status status;
};
Refusal& LastRefusal() {
  static auto* const refusal = new Refusal;  // the reloader's thread may outlive main()
  return *refusal;
}

std::string PathOf(int descriptor) { return Text("/proc/self/fd/", descriptor); }

absl::StatusOr<std::array<std::string, 3>> ReadTexts(const TlsFiles& files) {
  ASSIGN_OR_RETURN(std::string cert, file::Read(files.cert));
  // A renewal between two reads of one file would pair a certificate with another one's key.
  ASSIGN_OR_RETURN(std::string key, files.key == files.cert ? cert : file::Read(files.key));
  ASSIGN_OR_RETURN(std::string ca, file::Read(files.ca));
  return std::array{std::move(cert), std::move(key), std::move(ca)};
}

// The descriptor of a new file in memory.
absl::StatusOr<int> Copy(const std::string& text) {
  const int descriptor = memfd_create("tls", MFD_CLOEXEC);
  if (descriptor < 0) return absl::UnavailableError(file::Error("copy", "a file", errno).message());
  const absl::StatusOr<file::File> copy = file::File::Open(PathOf(descriptor), O_WRONLY);
  const absl::Status written = copy.ok() ? copy->Write(text) : copy.status();
  if (written.ok()) return descriptor;
  close(descriptor);
  return absl::UnavailableError(written.message());
}

// Whoever opens the copy by its name reads all of the old text or all of the new.
absl::Status Replace(int copy, const std::string& text) {
  ASSIGN_OR_RETURN(const int fresh, Copy(text));
  const int error = dup3(fresh, copy, O_CLOEXEC) < 0 ? errno : 0;
  close(fresh);
  return error == 0 ? absl::OkStatus() : file::Error("replace", PathOf(copy), error);
}

// The thread that reloads the files, and logs each change of the outcome.
class Reloader {
 public:
  explicit Reloader(CheckedTlsFiles files) : files_(std::move(files)) {
    const StopSignalsBlocked blocked;
    task_.Start(
        "tls-files", [this] { return Step(); }, kReloadInterval);
  }

 private:
  absl::Duration Step() {
    const absl::StatusOr<bool> has_changed = files_.Reload();
    if (has_changed.value_or(false)) spdlog::info("changed TLS files are now in use");
    if (!has_changed.ok() && has_changed.status() != TlsFilesRefusal()) {
      spdlog::error("changed TLS files are refused; the previous ones stay in use{}",
                    Fields("error", has_changed.status()));
    }
    const std::lock_guard lock(LastRefusal().mutex);
    LastRefusal().status = has_changed.status();
    return kReloadInterval;
  }

  CheckedTlsFiles files_;
  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace

absl::Status VerifyCertificate(const TlsFiles& files, Dates dates) {
  ASSIGN_OR_RETURN(const std::shared_ptr<TlsContext> tls, TlsContext::Make(files));
  const std::shared_ptr<SSL_CTX> context = tls->Current();
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context.get(), &chain);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              &X509_STORE_CTX_free);
  X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context.get()),
                      SSL_CTX_get0_certificate(context.get()), chain);
  if (dates == Dates::kIgnored) X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_NO_CHECK_TIME);
  const bool is_verified = X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  if (is_verified) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("the authority in ", files.ca, " does not accept the certificate in ", files.cert, ": ",
           X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()))));
}

CheckedTlsFiles::CheckedTlsFiles(TlsFiles files, std::string host, Texts texts, Descriptors copies)
    : files_(std::move(files)), host_(std::move(host)), texts_(std::move(texts)), copies_(copies) {}

absl::StatusOr<CheckedTlsFiles> CheckedTlsFiles::Open(const TlsFiles& files, std::string host) {
  RETURN_IF_ERROR(CheckTlsFiles(files));
  RETURN_IF_ERROR(TlsContext::Make(files).status());
  ASSIGN_OR_RETURN(Texts texts, ReadTexts(files));
  Descriptors copies{};
  for (size_t i = 0; i < copies.size(); ++i) {
    ASSIGN_OR_RETURN(copies[i], Copy(texts[i]));
  }
  return CheckedTlsFiles(files, std::move(host), std::move(texts), copies);
}

TlsFiles CheckedTlsFiles::copies() const {
  return {.cert = PathOf(copies_[0]), .key = PathOf(copies_[1]), .ca = PathOf(copies_[2])};
}

// A node that listens on 0.0.0.0 cannot know which of its names the peers use.
std::vector<std::string> CheckedTlsFiles::NeededHosts() const {
  const std::string in_use = copies().cert;
  if (auth::IsCertificateFor(in_use, auth::kMemberName)) return {auth::kMemberName};
  if (!host_.empty() && auth::IsCertificateFor(in_use, host_)) return {host_};
  return auth::HostsOfCertificate(in_use);
}

absl::Status CheckedTlsFiles::CheckRenewal() const {
  RETURN_IF_ERROR(CheckTlsFiles(files_));
  // Peers may know the certificate of this node by another authority than it knows theirs by.
  const bool has_own_authority = VerifyCertificate(copies(), Dates::kIgnored).ok();
  RETURN_IF_ERROR(has_own_authority ? VerifyCertificate(files_, Dates::kChecked)
                                    : TlsContext::Make(files_).status());
  for (const std::string& host : NeededHosts()) {
    if (auth::IsCertificateFor(files_.cert, host)) continue;
    return absl::InvalidArgumentError(
        Text("the certificate in ", files_.cert, " is not valid for ", host,
             ", unlike the one in use: add that name, or restart the node to drop it"));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> CheckedTlsFiles::Reload() {
  ASSIGN_OR_RETURN(Texts texts, ReadTexts(files_));
  if (texts == texts_) return false;
  RETURN_IF_ERROR(CheckRenewal());
  ASSIGN_OR_RETURN(const Texts after_checks, ReadTexts(files_));
  if (after_checks != texts) return false;  // still being written
  for (size_t i = 0; i < copies_.size(); ++i) RETURN_IF_ERROR(Replace(copies_[i], texts[i]));
  texts_ = std::move(texts);
  return true;
}

absl::Status UseCheckedTls(const TlsFiles& files, const std::string& host) {
  if (files.cert.empty() || files.ca.empty()) return UseTls(files);
  absl::StatusOr<CheckedTlsFiles> checked = CheckedTlsFiles::Open(files, host);
  if (absl::IsUnavailable(checked.status())) {
    spdlog::warn("changed TLS files will be used unchecked{}", Fields("error", checked.status()));
    return UseTls(files);
  }
  RETURN_IF_ERROR(checked.status());
  RETURN_IF_ERROR(UseTls(checked->copies()));
  static auto* const reloader = new std::unique_ptr<Reloader>;  // its thread may outlive main()
  *reloader = std::make_unique<Reloader>(*std::move(checked));
  return absl::OkStatus();
}

std::optional<absl::Time> ExpiryOfTlsInUse() {
  const std::optional<absl::Time> own = auth::ExpiryOfCertificate(TlsInUse().cert);
  const std::optional<absl::Time> authority = auth::ExpiryOfCertificate(TlsInUse().ca);
  if (!own.has_value() || !authority.has_value()) return std::nullopt;
  return std::min(*own, *authority);
}

absl::Status TlsFilesRefusal() {
  const std::lock_guard lock(LastRefusal().mutex);
  return LastRefusal().status;
}

}  // namespace sextant::rpc
