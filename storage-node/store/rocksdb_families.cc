// See rocksdb_families.h.
#include "storage-node/store/rocksdb_families.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <string_view>

#include "common/base/text.h"
#include "storage-node/store/rocksdb_open.h"

namespace sextant::storage {
namespace {

struct Name {
  std::string_view base;
  uint64_t generation = 0;
};

Name Parse(std::string_view name) {
  const size_t dot = name.rfind('.');
  Name parsed{.base = name.substr(0, dot)};
  if (dot != std::string_view::npos) {
    std::from_chars(name.data() + dot + 1, name.data() + name.size(), parsed.generation);
  }
  return parsed;
}

}  // namespace

std::string NextFamilyName(const std::string& name) {
  const Name parsed = Parse(name);
  return Text(parsed.base, ".", parsed.generation + 1);
}

rocksdb::Status OpenFamilies(const rocksdb::DBOptions& db,
                             const std::vector<rocksdb::ColumnFamilyDescriptor>& wanted,
                             const std::string& path, RocksDatabase* database) {
  std::vector<std::string> names;
  const rocksdb::Status listed = rocksdb::DB::ListColumnFamilies(db, path, &names);
  if (!listed.ok() && !(db.create_if_missing && listed.IsPathNotFound())) return listed;
  std::map<std::string_view, std::map<uint64_t, std::string_view>> found;
  for (const std::string& name : names) found[Parse(name).base][Parse(name).generation] = name;

  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors = wanted;
  for (rocksdb::ColumnFamilyDescriptor& descriptor : descriptors) {
    const auto generations = found.find(descriptor.name);
    if (generations != found.end()) descriptor.name = generations->second.begin()->second;
  }
  for (size_t i = 0; i < wanted.size(); ++i) {
    for (const auto& [generation, name] : found[wanted[i].name]) {
      if (name != descriptors[i].name)
        descriptors.emplace_back(std::string(name), wanted[i].options);
    }
  }

  // RocksDB writes all its options down anew for each family that it makes while it opens, and once
  // for all that are made afterwards.
  std::vector<rocksdb::ColumnFamilyDescriptor> missing;
  if (db.create_missing_column_families) {
    const auto first = std::find_if(
        descriptors.begin() + 1, descriptors.end(),
        [&](const auto& family) { return std::ranges::count(names, family.name) == 0; });
    missing.assign(first, descriptors.end());
    descriptors.erase(first, descriptors.end());
  }

  RocksDatabase opened;
  rocksdb::Status status = OpenDb(&opened.db, db, path, descriptors, &opened.families);
  if (status.ok() && !missing.empty()) {
    std::vector<rocksdb::ColumnFamilyHandle*> made;
    status = opened.db->CreateColumnFamilies(missing, &made);
    opened.families.insert(opened.families.end(), made.begin(), made.end());
  }
  while (status.ok() && opened.families.size() > wanted.size()) {
    status = opened.db->DropColumnFamily(opened.families.back());
    opened.db->DestroyColumnFamilyHandle(opened.families.back());
    opened.families.pop_back();
  }
  *database = std::move(opened);
  return status;
}

}  // namespace sextant::storage
