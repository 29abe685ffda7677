// See secret.h.
#include "common/auth/secret.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>

#include "absl/strings/escaping.h"
#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::auth {
namespace {

std::string Digest(const EVP_MD* kind, std::string_view text) {
  std::string digest(static_cast<size_t>(EVP_MD_get_size(kind)), '\0');
  SEXTANT_CHECK(EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(&digest[0]),
                           nullptr, kind, nullptr) == 1);
  return digest;
}

std::string Twice(const EVP_MD* kind, std::string_view text) {
  return Digest(kind, Digest(kind, text));
}

bool AreEqual(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

// `reply` XOR `mask` is the secret's first hash, whose own hash is the kept one.
bool IsReplyOf(const EVP_MD* kind, std::string_view kept, const std::string& mask,
               std::string_view reply) {
  if (reply.size() != mask.size()) return false;
  std::string first = mask;
  for (size_t i = 0; i < first.size(); ++i) first[i] = static_cast<char>(first[i] ^ reply[i]);
  return AreEqual(Digest(kind, first), kept);
}

}  // namespace

std::string NewSecret() {
  std::array<unsigned char, 32> bytes;
  SEXTANT_CHECK(RAND_bytes(bytes.data(), bytes.size()) == 1) << "no random numbers";
  std::string secret = absl::WebSafeBase64Escape(
      absl::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
  OPENSSL_cleanse(bytes.data(), bytes.size());
  return secret;
}

SecretHashes HashSecret(std::string_view secret) {
  return {.sha256 = Twice(EVP_sha256(), secret), .sha1 = Twice(EVP_sha1(), secret)};
}

bool IsSecretOf(const SecretHashes& hashes, std::string_view secret) {
  return AreEqual(Twice(EVP_sha256(), secret), hashes.sha256);
}

bool IsNativeReplyOf(const SecretHashes& hashes, std::string_view scramble,
                     std::string_view reply) {
  return IsReplyOf(EVP_sha1(), hashes.sha1, Digest(EVP_sha1(), Text(scramble, hashes.sha1)), reply);
}

bool IsSha2ReplyOf(const SecretHashes& hashes, std::string_view scramble, std::string_view reply) {
  return IsReplyOf(EVP_sha256(), hashes.sha256, Digest(EVP_sha256(), Text(hashes.sha256, scramble)),
                   reply);
}

}  // namespace sextant::auth
