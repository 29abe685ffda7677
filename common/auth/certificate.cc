// OpenSSL's X.509. See certificate.h.
#include "common/auth/certificate.h"

#include <arpa/inet.h>
#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"

namespace sextant::auth {
namespace {

using Memory = std::unique_ptr<BIO, decltype(&BIO_free)>;
using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;
using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

struct Authority {
  Certificate certificate;
  Key key;
};

// What others' clocks may be behind by.
constexpr long kSecondsBefore = 3600;

std::string PathOf(const std::string& dir, const std::string& name) {
  return Text(dir, "/", name, ".pem");
}

std::string ContentOf(BIO* memory) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(memory, &bytes);
  return {bytes, static_cast<size_t>(size)};
}

absl::Status WriteFile(const std::string& path, mode_t mode, BIO* content) {
  return file::WriteAtomically(path, ContentOf(content), mode);
}

Certificate ReadCertificateFile(const std::string& path) {
  const Memory file(BIO_new_file(path.c_str(), "r"), &BIO_free);
  if (file == nullptr) return {nullptr, &X509_free};
  return {PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr), &X509_free};
}

std::optional<Authority> ParseAuthority(const std::string& text) {
  const auto open = [&text] {
    return Memory(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())), &BIO_free);
  };
  Authority authority{
      {PEM_read_bio_X509(open().get(), nullptr, nullptr, nullptr), &X509_free},
      {PEM_read_bio_PrivateKey(open().get(), nullptr, nullptr, nullptr), &EVP_PKEY_free}};
  if (authority.certificate == nullptr || authority.key == nullptr) return std::nullopt;
  return authority;
}

void AddExtension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  SEXTANT_CHECK(extension != nullptr) << value;
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

Key NewKey() {
  Key key(EVP_EC_gen("P-256"), &EVP_PKEY_free);
  SEXTANT_CHECK(key != nullptr) << "no random numbers";
  return key;
}

// An interrupted MakeAuthority leaves only the key, which may also be the last copy of one in use.
absl::StatusOr<Key> ReadOrMakeKey(const std::string& path) {
  const absl::StatusOr<std::string> text = file::Read(path);
  if (absl::IsNotFound(text.status())) {
    Key key = NewKey();
    const Memory secret(BIO_new(BIO_s_mem()), &BIO_free);
    PEM_write_bio_PKCS8PrivateKey(secret.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    RETURN_IF_ERROR(WriteFile(path, file::kPrivate, secret.get()));
    return key;
  }
  RETURN_IF_ERROR(text.status());
  const Memory pem(BIO_new_mem_buf(text->data(), static_cast<int>(text->size())), &BIO_free);
  Key key(PEM_read_bio_PrivateKey(pem.get(), nullptr, nullptr, nullptr), &EVP_PKEY_free);
  if (key != nullptr && EVP_PKEY_is_a(key.get(), "EC") == 1) return key;
  return absl::FailedPreconditionError(
      Text(path, " has no ca.pem beside it: put that back, or use another folder"));
}

// Without extensions and signature. `issuer`: null: itself.
Certificate NewCertificate(const std::string& name, EVP_PKEY* key, const X509* issuer,
                           absl::Duration life) {
  Certificate made(X509_new(), &X509_free);
  X509_set_version(made.get(), X509_VERSION_3);
  std::array<unsigned char, 16> serial;
  SEXTANT_CHECK(RAND_bytes(serial.data(), serial.size()) == 1) << "no random numbers";
  serial[0] &= 0x7f;  // it is a positive number
  BIGNUM* const number = BN_bin2bn(serial.data(), serial.size(), nullptr);
  BN_to_ASN1_INTEGER(number, X509_get_serialNumber(made.get()));
  BN_free(number);
  X509_gmtime_adj(X509_getm_notBefore(made.get()), -kSecondsBefore);
  // An agent whose clock is ahead renews its certificate, which must be valid after the correction.
  if (issuer != nullptr) X509_set1_notBefore(made.get(), X509_get0_notBefore(issuer));
  X509_gmtime_adj(X509_getm_notAfter(made.get()), absl::ToInt64Seconds(life));
  X509_set_pubkey(made.get(), key);
  X509_NAME* const subject = X509_get_subject_name(made.get());
  X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(name.data()),
                             static_cast<int>(name.size()), -1, 0);
  X509_set_issuer_name(made.get(), issuer == nullptr ? subject : X509_get_subject_name(issuer));
  return made;
}

bool IsAddress(const std::string& host) {
  ASN1_OCTET_STRING* const address = a2i_IPADDRESS(host.c_str());
  ASN1_OCTET_STRING_free(address);
  return address != nullptr;
}

bool IsHostName(const std::string& host) {
  return !host.empty() && host.size() <= 253 && std::all_of(host.begin(), host.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_';
  });
}

bool IsFor(X509* certificate, const std::string& host) {
  return IsAddress(host) ? X509_check_ip_asc(certificate, host.c_str(), 0) == 1
                         : X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
}

// Nothing for other kinds of names, such as a mail address.
std::optional<std::string> HostOf(const GENERAL_NAME* name) {
  int kind = 0;
  const auto* const value = static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(name, &kind));
  if (kind != GEN_DNS && kind != GEN_IPADD) return std::nullopt;
  const unsigned char* const bytes = ASN1_STRING_get0_data(value);
  const auto size = static_cast<size_t>(ASN1_STRING_length(value));
  if (kind == GEN_DNS) return std::string(bytes, bytes + size);
  if (size != sizeof(in_addr) && size != sizeof(in6_addr)) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(size == sizeof(in_addr) ? AF_INET : AF_INET6, bytes, text.data(), text.size());
}

}  // namespace

absl::Status MakeAuthority(const std::string& dir) {
  if (ExportAuthority(dir).ok()) return absl::OkStatus();
  std::error_code error;
  if (std::filesystem::exists(PathOf(dir, "ca"), error)) {
    return absl::FailedPreconditionError(
        Text("the certificate authority in ", dir,
             " cannot sign, because ca-key.pem is missing or a file is unreadable. Put it back, or "
             "use another folder for a new authority. If a cluster of agents has lost the key, run "
             "`sextant certificate rotate`"));
  }
  std::filesystem::create_directories(dir, error);
  if (error) return absl::UnavailableError(Text("cannot make ", dir, ": ", error.message()));
  ASSIGN_OR_RETURN(const Key key, ReadOrMakeKey(PathOf(dir, "ca-key")));
  const Certificate made =
      NewCertificate("authority of a Sextant cluster", key.get(), nullptr, kAuthorityLife);
  AddExtension(made.get(), made.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  AddExtension(made.get(), made.get(), NID_key_usage, "critical,keyCertSign,cRLSign");
  AddExtension(made.get(), made.get(), NID_subject_key_identifier, "hash");
  SEXTANT_CHECK(X509_sign(made.get(), key.get(), EVP_sha256()) > 0);
  const Memory open(BIO_new(BIO_s_mem()), &BIO_free);
  PEM_write_bio_X509(open.get(), made.get());
  return WriteFile(PathOf(dir, "ca"), file::kPublic, open.get());
}

absl::StatusOr<std::string> ExportAuthority(const std::string& dir) {
  std::string text = Text(file::Read(PathOf(dir, "ca")).value_or(""), "\n",
                          file::Read(PathOf(dir, "ca-key")).value_or(""));
  if (ParseAuthority(text).has_value()) return text;
  return absl::NotFoundError(
      Text("no certificate authority found in ", dir, ": expected ca.pem and ca-key.pem"));
}

absl::Status MakeCertificate(const std::string& dir, const std::string& name,
                             const std::vector<std::string>& hosts, absl::Duration life) {
  const absl::StatusOr<std::string> authority = ExportAuthority(dir);
  const absl::StatusOr<std::string> both =
      IssueCertificate(authority.value_or(""), name, hosts, life);
  if (absl::IsNotFound(both.status())) return authority.status();
  return both.ok() ? file::WriteAtomically(PathOf(dir, name), *both) : both.status();
}

absl::StatusOr<std::string> IssueCertificate(const std::string& authority, const std::string& name,
                                             const std::vector<std::string>& hosts,
                                             absl::Duration life) {
  if (!IsHostName(name) || name.size() > 64 || name.front() == '.' || name == "ca" ||
      name == "ca-key") {
    return absl::InvalidArgumentError(Text(
        "\"", name, "\" is not a valid certificate name: use up to 64 letters, digits, \"-\""));
  }
  std::string known_as = Text("DNS:", name);
  for (const std::string& host : hosts) {
    if (!IsAddress(host) && !IsHostName(host)) {
      return absl::InvalidArgumentError(Text("\"", host, "\" is not a host name or an address"));
    }
    known_as += Text(IsAddress(host) ? ",IP:" : ",DNS:", host);
  }
  const std::optional<Authority> signer = ParseAuthority(authority);
  if (!signer.has_value()) return absl::NotFoundError("the authority lacks its certificate or key");
  X509* const issuer = signer->certificate.get();
  const Key key = NewKey();
  const Certificate made = NewCertificate(name, key.get(), issuer, life);
  AddExtension(made.get(), issuer, NID_basic_constraints, "critical,CA:FALSE");
  AddExtension(made.get(), issuer, NID_key_usage, "critical,digitalSignature");
  AddExtension(made.get(), issuer, NID_ext_key_usage, "serverAuth,clientAuth");
  AddExtension(made.get(), issuer, NID_authority_key_identifier, "keyid");
  AddExtension(made.get(), issuer, NID_subject_alt_name, known_as);
  SEXTANT_CHECK(X509_sign(made.get(), signer->key.get(), EVP_sha256()) > 0);
  const Memory both(BIO_new(BIO_s_mem()), &BIO_free);
  PEM_write_bio_X509(both.get(), made.get());
  PEM_write_bio_PKCS8PrivateKey(both.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  return ContentOf(both.get());
}

bool IsIssuedBy(const std::string& path, const std::string& authority) {
  const Certificate certificate = ReadCertificateFile(path),
                    issuer = ReadCertificateFile(authority);
  return certificate != nullptr && issuer != nullptr &&
         X509_check_issued(issuer.get(), certificate.get()) == X509_V_OK;
}

std::optional<absl::Time> ExpiryOfCertificate(const std::string& path) {
  const Certificate certificate = ReadCertificateFile(path);
  tm end{};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) != 1) {
    return std::nullopt;
  }
  return absl::FromTM(end, absl::UTCTimeZone());
}

bool IsCertificateGood(const std::string& dir, const std::string& name,
                       const std::vector<std::string>& hosts, absl::Duration life) {
  const Certificate there = ReadCertificateFile(PathOf(dir, name));
  if (there == nullptr) return false;
  time_t then = absl::ToTimeT(absl::Now() + life);
  if (X509_cmp_time(X509_get0_notAfter(there.get()), &then) < 0) return false;
  return std::ranges::all_of(hosts,
                             [&](const std::string& host) { return IsFor(there.get(), host); });
}

std::vector<std::string> HostsOfCertificate(const std::string& path) {
  const Certificate certificate = ReadCertificateFile(path);
  if (certificate == nullptr) return {};
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate.get(), NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  std::vector<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    std::optional<std::string> host = HostOf(sk_GENERAL_NAME_value(names.get(), i));
    if (host.has_value()) hosts.push_back(*std::move(host));
  }
  return hosts;
}

bool IsCertificateFor(const std::string& path, const std::string& host) {
  const Certificate certificate = ReadCertificateFile(path);
  return certificate != nullptr && IsFor(certificate.get(), host);
}

}  // namespace sextant::auth
