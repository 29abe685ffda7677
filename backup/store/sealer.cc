// See sealer.h. Layout: magic | 'p' | crc32c u32 | zstd frame, or
// magic | 'e' | key id [8] | nonce [12] | AES-256-GCM of the frame | tag [16].
#include "backup/store/sealer.h"

#include <openssl/evp.h>
#include <openssl/rand.h>
#include <zstd.h>

#include <memory>

#include "absl/strings/escaping.h"
#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"

namespace sextant::backup {
namespace {

constexpr std::string_view kMagic = "SXA1";
constexpr char kPlain = 'p';
constexpr char kEncrypted = 'e';
constexpr char kPlainSparse = 'P';
constexpr char kEncryptedSparse = 'E';
constexpr size_t kLeastKeyBytes = 32;
constexpr size_t kKeyIdBytes = 8;
constexpr size_t kNonceBytes = 12;
constexpr size_t kTagBytes = 16;

absl::Status Damaged(std::string_view how) {
  return absl::DataLossError(Text("it is damaged: ", how));
}

using Cipher = std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)>;
Cipher NewCipher() { return {EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free}; }

unsigned char* Bytes(std::string* text, size_t at = 0) {
  return reinterpret_cast<unsigned char*>(text->data() + at);
}
const unsigned char* Bytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

}  // namespace

std::string Compress(std::string_view bytes) {
  std::string out(ZSTD_compressBound(bytes.size()), '\0');
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(),
                                                                   ZSTD_freeCCtx);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);  // for `zstd -d`
  const size_t size =
      ZSTD_compress2(context.get(), out.data(), out.size(), bytes.data(), bytes.size());
  SEXTANT_CHECK(!ZSTD_isError(size)) << ZSTD_getErrorName(size);
  out.resize(size);
  return out;
}

absl::StatusOr<std::string> Decompress(std::string_view frame) {
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size == ZSTD_CONTENTSIZE_ERROR || size == ZSTD_CONTENTSIZE_UNKNOWN) {
    return Damaged("it holds no compressed data");
  }
  std::string out(size, '\0');
  const size_t got = ZSTD_decompress(out.data(), out.size(), frame.data(), frame.size());
  if (ZSTD_isError(got) || got != out.size()) return Damaged("it cannot be decompressed");
  return out;
}

Digest DigestOf(std::string_view bytes) {
  Digest digest;
  SEXTANT_CHECK(
      EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr) == 1);
  return digest;
}

std::string HexOf(const Digest& digest) {
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

absl::StatusOr<Sealer> Sealer::Make(const std::string& key_file) {
  Sealer sealer(key_file);
  if (key_file.empty()) return sealer;
  ASSIGN_OR_RETURN(std::string secret, file::Read(key_file));
  while (secret.ends_with('\n') || secret.ends_with('\r')) secret.pop_back();
  if (secret.size() < kLeastKeyBytes) {
    return absl::InvalidArgumentError(Text(key_file, " holds ", secret.size(),
                                           " bytes, too few for a key: `openssl rand -hex 32 > ",
                                           key_file, "` makes a good one"));
  }
  sealer.key_ = DigestOf("sextant archive key:" + secret);
  const Digest id = DigestOf("sextant archive key id:" + secret);
  sealer.key_id_ = std::string(reinterpret_cast<const char*>(id.data()), kKeyIdBytes);
  return sealer;
}

std::string Sealer::Seal(std::string_view name, std::string_view bytes, bool is_sparse) const {
  const std::string frame = Compress(bytes);
  std::string out(kMagic);
  if (key_) return out + (is_sparse ? kEncryptedSparse : kEncrypted) + Encrypt(name, frame);
  out += is_sparse ? kPlainSparse : kPlain;
  PutFixed32(&out, Crc32c(frame, Crc32c(name)));
  return out + frame;
}

absl::StatusOr<std::string> Sealer::Open(std::string_view name, std::string_view sealed) const {
  std::string_view magic, kind;
  if (!GetBytes(&sealed, kMagic.size(), &magic) || magic != kMagic ||
      !GetBytes(&sealed, 1, &kind)) {
    return Damaged("it has no archive object header");
  }
  if (kind[0] == kEncrypted || kind[0] == kEncryptedSparse) {
    ASSIGN_OR_RETURN(const std::string frame, Decrypt(name, sealed));
    return Decompress(frame);
  }
  if (kind[0] != kPlain && kind[0] != kPlainSparse) {
    return absl::UnimplementedError("it was written by a later release");
  }
  if (key_) {
    return absl::FailedPreconditionError(
        "it is not encrypted, although a key file was given: anyone with write access to the "
        "target could have created it. Omit the key file to accept it as it is");
  }
  uint32_t checksum = 0;
  if (!GetFixed32(&sealed, &checksum) || Crc32c(sealed, Crc32c(name)) != checksum) {
    return Damaged("its checksum differs");
  }
  return Decompress(sealed);
}

std::string Sealer::Encrypt(std::string_view name, std::string_view bytes) const {
  std::string out = key_id_;
  out.resize(kKeyIdBytes + kNonceBytes + bytes.size() + kTagBytes);
  unsigned char* const nonce = Bytes(&out, kKeyIdBytes);
  unsigned char* const to = nonce + kNonceBytes;
  const Cipher cipher = NewCipher();
  int size = 0;
  const bool is_done =
      RAND_bytes(nonce, kNonceBytes) == 1 &&
      EVP_EncryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, key_->data(), nonce) == 1 &&
      EVP_EncryptUpdate(cipher.get(), nullptr, &size, Bytes(name), static_cast<int>(name.size())) ==
          1 &&
      EVP_EncryptUpdate(cipher.get(), to, &size, Bytes(bytes), static_cast<int>(bytes.size())) ==
          1 &&
      EVP_EncryptFinal_ex(cipher.get(), to + size, &size) == 1 &&
      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, kTagBytes, to + bytes.size()) == 1;
  SEXTANT_CHECK(is_done) << "OpenSSL cannot encrypt";
  return out;
}

absl::StatusOr<std::string> Sealer::Decrypt(std::string_view name, std::string_view sealed) const {
  std::string_view id, nonce;
  if (!GetBytes(&sealed, kKeyIdBytes, &id) || !GetBytes(&sealed, kNonceBytes, &nonce) ||
      sealed.size() < kTagBytes) {
    return Damaged("it is truncated");
  }
  if (!key_)
    return absl::FailedPreconditionError("it is encrypted: specify the key with --key-file");
  if (id != key_id_) {
    return absl::FailedPreconditionError(
        Text("it is encrypted with a different key than the one in ", key_file_));
  }
  std::string tag(sealed.substr(sealed.size() - kTagBytes));
  sealed.remove_suffix(kTagBytes);
  std::string out(sealed.size(), '\0');
  const Cipher cipher = NewCipher();
  int size = 0;
  const bool is_whole =
      EVP_DecryptInit_ex(cipher.get(), EVP_aes_256_gcm(), nullptr, key_->data(), Bytes(nonce)) ==
          1 &&
      EVP_DecryptUpdate(cipher.get(), nullptr, &size, Bytes(name), static_cast<int>(name.size())) ==
          1 &&
      EVP_DecryptUpdate(cipher.get(), Bytes(&out), &size, Bytes(sealed),
                        static_cast<int>(sealed.size())) == 1 &&
      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, kTagBytes, tag.data()) == 1 &&
      EVP_DecryptFinal_ex(cipher.get(), Bytes(&out, out.size()), &size) == 1;
  if (!is_whole) return Damaged("it was modified after it was written");
  return out;
}

}  // namespace sextant::backup
