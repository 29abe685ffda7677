// FolderTarget: objects as files, in a folder that may be on another machine's disk.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/store/target.h"

namespace sextant::backup {

// The folder is made with the first object, but not the folder that it is in.
class FolderTarget final : public ObjectStore {
 public:
  explicit FolderTarget(std::string folder) : folder_(std::move(folder)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) override;
  absl::Status Delete(const std::string& name) override;
  absl::StatusOr<std::set<std::string>> ListFolders() override;
  absl::Status CreateFolder(const std::string& name) override;
  absl::StatusOr<uint64_t> Identify(bool may_create) override;
  std::string PathOf(const std::string& name) const override { return folder_ + "/" + name; }
  std::string ScratchPath(const std::string& name) const override { return PathOf(name); }

 private:
  const std::string folder_;
};

}  // namespace sextant::backup
