// See credentials.h.
#include "agent/server/credentials.h"

#include <algorithm>
#include <filesystem>

#include "absl/time/clock.h"
#include "agent/client/remote_cluster.h"
#include "agent/client/token.h"
#include "common/auth/certificate.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/peer_certificate.h"
#include "common/file/atomic_file.h"
#include "common/rpc/checked_tls.h"
#include "common/rpc/outside_tls.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kRenewAfter = absl::Hours(24 * 30);
constexpr char kMachineFile[] = "machine";

rpc::TlsFiles FilesIn(const std::string& dir) {
  const std::string both = Text(dir, "/tls/", kMachineFile, ".pem");
  return {.cert = both, .key = both, .ca = dir + "/tls/ca.pem"};
}

absl::Status CheckCredentials(const rpc::TlsFiles& files) {
  RETURN_IF_ERROR(rpc::CheckTlsFiles(files));
  return rpc::VerifyCertificate(files, rpc::Dates::kChecked);
}

// The new file, which has passed the checks and is not committed yet.
absl::StatusOr<file::AtomicFile> DraftCertificate(const std::string& path, const std::string& text,
                                                  const std::string& authority_path) {
  ASSIGN_OR_RETURN(file::AtomicFile next, file::AtomicFile::Create(path, file::Existing::kReplace));
  RETURN_IF_ERROR(next.Append(text));
  const std::string& partial = next.partial().path();
  RETURN_IF_ERROR(CheckCredentials({.cert = partial, .key = partial, .ca = authority_path}));
  return next;
}

bool IsOld(const std::string& path) {
  return auth::ExpiryOfCertificate(path).value_or(absl::InfinitePast()) <
         absl::Now() + kMachineCertificateLife - kRenewAfter;
}

bool HasJoined(const std::string& dir) {
  return ReadKnownCluster(dir).value_or(v1::KnownCluster()).state().stamp().cluster() != 0;
}

absl::Status StoreToken(const std::string& text, const std::string& dir) {
  const rpc::TlsFiles files = FilesIn(dir);
  ASSIGN_OR_RETURN(const TokenParts token, SplitToken(text));
  // It has two authorities while one replaces the other.
  const std::string trusted =
      HasJoined(dir) ? file::Read(files.ca).value_or(token.authority) : token.authority;
  if (std::ranges::count(PemBlocksOf(trusted), token.authority) == 0) {
    return absl::InvalidArgumentError(
        Text("it is from another authority than ", files.ca,
             ", which this machine's cluster uses. To change the authority, delete that file"));
  }
  ASSIGN_OR_RETURN(file::AtomicFile authority,
                   file::AtomicFile::Create(files.ca, file::Existing::kReplace, file::kPublic));
  RETURN_IF_ERROR(authority.Append(trusted));
  auto draft = DraftCertificate(files.cert, token.certificate, authority.partial().path());
  const absl::Status stored = draft.ok() ? draft->Commit() : draft.status();
  if (!absl::IsInvalidArgument(stored)) return stored.ok() ? authority.Commit() : stored;
  const std::string_view why = View(stored.message());
  return absl::InvalidArgumentError(
      Text("it is not valid (", why.substr(why.rfind(": ") + 2),
           "): check this machine's clock, or make a new one with `sextant token create`"));
}

}  // namespace

absl::StatusOr<rpc::TlsFiles> PrepareCredentials(const AgentFlags& flags, const std::string& dir) {
  if (flags.is_insecure) return rpc::TlsFiles();
  if (!flags.tls_cert.empty()) {
    const rpc::TlsFiles own{.cert = flags.tls_cert, .key = flags.tls_cert, .ca = flags.tls_ca};
    RETURN_IF_ERROR(CheckCredentials(own));
    return own;
  }
  const rpc::TlsFiles files = FilesIn(dir);
  const absl::Status present = CheckCredentials(files);
  if (present.ok() && HolderOfFile(files.cert).kind != auth::Holder::Kind::kToken) return files;
  if (!flags.token_file.empty()) {
    const auto text = file::Read(flags.token_file == "-" ? "/dev/stdin" : flags.token_file);
    const absl::Status stored = text.ok() ? StoreToken(*text, dir) : text.status();
    // An agent that restarts itself has read its standard input already.
    if (stored.ok() || (present.ok() && text.value_or("").empty())) return files;
    return absl::InvalidArgumentError(Text("cannot use the token in ",
                                           flags.token_file == "-" ? "the input" : flags.token_file,
                                           ": ", stored.message()));
  }
  if (present.ok()) return files;
  std::error_code error;
  return absl::InvalidArgumentError(
      std::filesystem::exists(files.cert, error)
          ? Text(present.message(), ". Give --token-file with a new token")
          : Text(dir,
                 " holds no certificate. If its disk is mounted and this machine is new, give "
                 "--token-file with a token from `sextant token create`"));
}

auth::Holder HolderOfFile(const std::string& path) {
  return channel::HolderOf(path.empty() ? "" : file::Read(path).value_or(""));
}

bool IsRenewalDue(const std::string& dir, const std::vector<std::string>& hosts) {
  const rpc::TlsFiles files = FilesIn(dir);
  return HolderOfFile(files.cert).kind != auth::Holder::Kind::kMachine ||
         !auth::IsIssuedBy(files.cert, files.ca) ||
         !auth::IsCertificateGood(dir + "/tls", kMachineFile, hosts,
                                  kMachineCertificateLife - kRenewAfter);
}

absl::Status StoreCertificate(const std::string& dir, const std::string& text) {
  const rpc::TlsFiles files = FilesIn(dir);
  ASSIGN_OR_RETURN(file::AtomicFile draft, DraftCertificate(files.cert, text, files.ca));
  if (!IsOld(draft.partial().path())) return draft.Commit();
  return absl::FailedPreconditionError(
      "a new one is a month old by this machine's clock: check the clocks of the machines");
}

absl::Status StoreAuthorities(const std::string& dir, const std::string& text) {
  const rpc::TlsFiles files = FilesIn(dir);
  ASSIGN_OR_RETURN(file::AtomicFile next,
                   file::AtomicFile::Create(files.ca, file::Existing::kReplace, file::kPublic));
  RETURN_IF_ERROR(next.Append(text));
  RETURN_IF_ERROR(
      CheckCredentials({.cert = files.cert, .key = files.key, .ca = next.partial().path()}));
  return next.Commit();
}

}  // namespace sextant::fleet
