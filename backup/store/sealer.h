// Sealer: objects as they are stored: compressed, with a checksum, or encrypted by a key file.
//
// An object is sealed together with its name, so that the right bytes in the wrong place are
// refused like damaged ones. With a key it is AES-256-GCM, which also finds what somebody without
// the key has changed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "backup/archive/page_index.h"

namespace sextant::backup {

std::string Compress(std::string_view bytes);                    // one zstd frame
absl::StatusOr<std::string> Decompress(std::string_view frame);  // DATA_LOSS: it is damaged

Digest DigestOf(std::string_view bytes);  // SHA-256
std::string HexOf(const Digest& digest);

class Sealer {
 public:
  // `key_file` holds 32 bytes or more, by chance made; line ends behind them do not count. Empty:
  // nothing is encrypted. INVALID_ARGUMENT: it is too short.
  static absl::StatusOr<Sealer> Make(const std::string& key_file);

  // One that encrypts nothing.
  static Sealer Plain() { return Sealer(""); }
  bool HasSameKey(const Sealer& other) const { return key_ == other.key_; }

  // Releases without sparse snapshots refuse an object with `is_sparse` as that of a later one.
  std::string Seal(std::string_view name, std::string_view bytes, bool is_sparse = false) const;
  // DATA_LOSS: it is damaged, cut short, or of another name. FAILED_PRECONDITION: it is encrypted,
  // and not with this key; or it is not, though there is a key.
  absl::StatusOr<std::string> Open(std::string_view name, std::string_view sealed) const;

 private:
  explicit Sealer(std::string key_file) : key_file_(std::move(key_file)) {}
  std::string Encrypt(std::string_view name, std::string_view bytes) const;
  absl::StatusOr<std::string> Decrypt(std::string_view name, std::string_view sealed) const;

  std::string key_file_;
  std::optional<Digest> key_;
  std::string key_id_;  // tells keys apart, and nothing about them
};

}  // namespace sextant::backup
