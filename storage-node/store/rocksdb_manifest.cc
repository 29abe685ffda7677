// See rocksdb_manifest.h.
#include "storage-node/store/rocksdb_manifest.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "storage-node/store/rocksdb_errors.h"
#include "storage-node/store/wal_salvage.h"

namespace sextant::storage {
namespace {

constexpr std::string_view kPrefix = "MANIFEST-";

// Of "MANIFEST-000012"; 0: it is no such name.
uint64_t NumberOf(const std::string& name) {
  if (!name.starts_with(kPrefix)) return 0;
  return std::strtoull(name.c_str() + kPrefix.size(), nullptr, 10);
}

std::string NameOf(uint64_t number) {
  std::string digits = std::to_string(number);
  digits.insert(0, 6 - std::min<size_t>(6, digits.size()), '0');
  return Text(kPrefix, digits);
}

}  // namespace

absl::Status NoteManifest(rocksdb::DB* db, Surroundings* surroundings) {
  std::vector<std::string> files;
  uint64_t bytes = 0;
  RETURN_IF_ERROR(FromRocks(db->GetLiveFiles(files, &bytes, /*flush_memtable=*/false), "manifest"));
  for (const std::string& file : files) {
    const uint64_t number = NumberOf(file.substr(file.rfind('/') + 1));
    if (number == 0) continue;
    surroundings->manifest_number = number;
    surroundings->manifest_bytes = bytes;
  }
  return absl::OkStatus();
}

absl::Status CheckManifest(rocksdb::Env* env, const std::string& store_path,
                           const Surroundings& seen) {
  const std::string current = store_path + "/CURRENT", seen_name = NameOf(seen.manifest_number);
  std::string name, bytes;
  (void)rocksdb::ReadFileToString(env, current, &name);  // lost: it names none
  const uint64_t number = NumberOf(name);
  const bool is_there =
      name == NameOf(number) + "\n" && env->FileExists(Text(store_path, "/", NameOf(number))).ok();
  // Each time that the database is opened it writes a new one, with a higher number.
  if (is_there && number > seen.manifest_number) return absl::OkStatus();
  const std::string path = Text(store_path, "/", seen_name);
  if (!rocksdb::ReadFileToString(env, path, &bytes).ok()) return absl::OkStatus();
  const bool is_long_enough = bytes.size() >= seen.manifest_bytes;
  bytes.resize(seen.manifest_bytes);
  // It has the format of a write-ahead log.
  if (!is_long_enough || SalvageWal(bytes).bytes != bytes) {
    return absl::DataLossError(Text(path, " is damaged, or has lost its end"));
  }
  if (is_there && number == seen.manifest_number) return absl::OkStatus();
  spdlog::error("store: {} was damaged; rewriting it", current);
  const std::string draft = Text(store_path, "/CURRENT.dbtmp");  // RocksDB removes what is left
  rocksdb::Status status =
      rocksdb::WriteStringToFile(env, seen_name + "\n", draft, /*should_sync=*/true);
  if (status.ok()) status = env->RenameFile(draft, current);
  return FromRocks(status, current);
}

}  // namespace sextant::storage
