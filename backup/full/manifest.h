// Manifest: what a backup consists of. Written when everything else is there, it makes it one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/files/database_scan.h"

namespace sextant::backup {

// A piece of the copied file, compressed, in a file of their own. Checksums are CRC32C.
struct Chunk {
  std::string file;
  uint64_t stored_bytes = 0;
  uint32_t stored_checksum = 0;
  uint64_t bytes = 0;  // of the pages
  uint32_t checksum = 0;
};

struct Manifest {
  std::string volume;
  absl::Time begun;
  CopiedDatabase database;
  std::vector<Chunk> chunks;
  std::optional<bool> is_secure;  // whether the cluster had TLS; unset: by an older release

  uint64_t StoredBytes() const;
};

// What came of restoring a backup to see whether it can be.
struct Proof {
  absl::Time at;
  std::string fault;    // of the backup; empty: there is none
  std::string warning;  // what SQLite finds wrong with the database, which the volume had too
};

std::string ToJson(const Proof& proof);
// nullopt: it is damaged.
std::optional<Proof> ProofFromJson(std::string_view text);

std::string ToJson(const Manifest& manifest);
// DATA_LOSS: it is damaged. UNIMPLEMENTED: it is of a later format.
absl::StatusOr<Manifest> ManifestFromJson(std::string_view text);

}  // namespace sextant::backup
