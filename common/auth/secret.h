// Secrets that users log in with, and what is kept of them.
//
// A secret is made by the product: 256 random bits, in 43 letters, digits, "-" and "_". Nobody can
// guess one, so a plain hash needs neither salt nor stretching. What is kept is hashed twice, in
// the two ways that MySQL's logins need. Whoever reads it cannot log in with it.
#pragma once

#include <string>
#include <string_view>

namespace sextant::auth {

std::string NewSecret();

struct SecretHashes {
  std::string sha256;  // SHA256(SHA256(secret)), 32 bytes
  std::string sha1;    // SHA1(SHA1(secret)), 20 bytes
  bool operator==(const SecretHashes&) const = default;
};
SecretHashes HashSecret(std::string_view secret);

// All of these take as long whatever is wrong.
bool IsSecretOf(const SecretHashes& hashes, std::string_view secret);
// What a client makes of its secret and the server's `scramble`, without sending the secret:
// SHA1(secret) XOR SHA1(scramble + SHA1(SHA1(secret))).
bool IsNativeReplyOf(const SecretHashes& hashes, std::string_view scramble, std::string_view reply);
// SHA256(secret) XOR SHA256(SHA256(SHA256(secret)) + scramble).
bool IsSha2ReplyOf(const SecretHashes& hashes, std::string_view scramble, std::string_view reply);

}  // namespace sextant::auth
