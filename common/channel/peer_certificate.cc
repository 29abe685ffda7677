// See peer_certificate.h.
#include "common/channel/peer_certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <atomic>
#include <charconv>
#include <map>
#include <memory>
#include <mutex>

#include "absl/strings/escaping.h"
#include "common/auth/member_name.h"

namespace sextant::channel {
namespace {

constexpr size_t kMostParsedCertificates = 1000;

struct PeerCertificates {
  std::atomic<uintptr_t> changes = 0;  // of `revocations`
  std::mutex mutex;                    // of what follows
  auth::Revocations revocations;
  // gRPC gives the text for every call, and parsing it takes longer than most calls.
  std::map<std::string, auth::Holder, std::less<>> parsed;
};
PeerCertificates& Peers() {
  static auto* const peers = new PeerCertificates;  // gRPC's threads may outlive main()
  return *peers;
}

std::string_view BytesOf(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<size_t>(ASN1_STRING_length(text))};
}

std::string SerialIdOf(const X509* certificate) {
  return "serial-" +
         absl::BytesToHexString(std::string(BytesOf(X509_get0_serialNumber(certificate))));
}

void NoteMark(std::string_view name, auth::Holder* holder) {
  if (!name.ends_with(auth::kMarkSuffix)) return;
  if (name == auth::kMemberName && holder->kind == auth::Holder::Kind::kOther) {
    holder->id = auth::IdOfName(holder->name);
  }
  name.remove_suffix(std::string_view(auth::kMarkSuffix).size());
  if (name.starts_with(auth::kHolderPrefix)) {
    holder->kind = auth::Holder::Kind::kMachine;
    holder->id = name;
  } else if (name.starts_with(auth::kClusterPrefix)) {
    holder->cluster = name.substr(std::string_view(auth::kClusterPrefix).size());
  } else if (name.starts_with(auth::kTokenPrefix)) {
    name.remove_prefix(std::string_view(auth::kTokenPrefix).size());
    std::from_chars(name.data(), name.data() + name.size(), holder->token_time.emplace(0));
  }
}

auth::Holder HolderOfCertificate(const X509* certificate) {
  std::array<char, 256> name{};
  X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name.data(),
                            name.size());
  auth::Holder holder{.name = name.data(), .id = SerialIdOf(certificate)};
  if (holder.name == auth::kTokenName) {
    holder = {auth::Holder::Kind::kToken, holder.name, auth::kTokenName, 0};
  }
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* const each = sk_GENERAL_NAME_value(names.get(), i);
    if (each->type == GEN_DNS) NoteMark(BytesOf(each->d.dNSName), &holder);
  }
  return holder;
}

}  // namespace

auth::Holder HolderOf(std::string_view pem) {
  if (pem.empty()) return {};
  PeerCertificates& peers = Peers();
  const std::lock_guard lock(peers.mutex);
  if (const auto known = peers.parsed.find(pem); known != peers.parsed.end()) return known->second;
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), &X509_free);
  ERR_clear_error();
  if (certificate == nullptr) return {};
  if (peers.parsed.size() >= kMostParsedCertificates) peers.parsed.clear();
  return peers.parsed[std::string(pem)] = HolderOfCertificate(certificate.get());
}

bool UseRevocations(const auth::Revocations& revocations) {
  const std::lock_guard lock(Peers().mutex);
  if (Peers().revocations == revocations) return false;
  Peers().revocations = revocations;
  ++Peers().changes;
  return true;
}

absl::Status CheckNotRevoked(const auth::Holder& holder) {
  const std::lock_guard lock(Peers().mutex);
  return Peers().revocations.Check(holder);
}

absl::Status CheckNotRevoked(SSL* connection) {
  // The connection remembers the number of the last change that it has passed.
  const uintptr_t changes = Peers().changes;
  if (changes == reinterpret_cast<uintptr_t>(SSL_get_app_data(connection))) return absl::OkStatus();
  const X509* const certificate = SSL_get0_peer_certificate(connection);
  if (certificate == nullptr) return absl::OkStatus();
  absl::Status verdict = CheckNotRevoked(HolderOfCertificate(certificate));
  if (verdict.ok()) SSL_set_app_data(connection, reinterpret_cast<void*>(changes));
  return verdict;
}

}  // namespace sextant::channel
