// DataFolder: the data folder of PostgreSQL while a restore builds it.
//
// Until Commit only the calling user can enter it, and PostgreSQL cannot start from it. Without
// Commit, the destructor removes what was written.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file/file.h"
#include "postgres/core/tar_reader.h"

namespace sextant::postgres {

class DataFolder final : public TarReader::Sink {
 public:
  // `path` must be missing or empty. `owner` names the user who gets the folder. Empty stands for
  // the calling user, and for "postgres" if that is root.
  static absl::StatusOr<std::unique_ptr<DataFolder>> Create(const std::string& path,
                                                            const std::string& owner);
  ~DataFolder() override;

  // All paths are relative to the folder.
  absl::Status AddFolder(const std::string& path) override;
  absl::Status AddFile(const std::string& path) override;
  absl::Status AppendToFile(std::string_view bytes) override { return file_.Write(bytes); }
  // The one that was added last.
  const file::File& file() const { return file_; }

  // Nullopt if there is no such file.
  absl::StatusOr<std::optional<std::string>> Read(const std::string& path) const;
  absl::Status Write(const std::string& path, std::string_view content);
  // Replaces the content from `offset` on with zeros.
  absl::Status ZeroFrom(const std::string& path, uint64_t offset) const;
  absl::Status MakeReadOnly(const std::string& folder) const;

  // Makes the folder durable, requests a recovery, and hands the folder to its owner.
  absl::Status Commit();

 private:
  struct Owner {
    uid_t user = 0;
    gid_t group = static_cast<gid_t>(-1);  // unchanged
  };

  DataFolder(std::string path, Owner owner, std::optional<Owner> previous)
      : path_(std::move(path)), owner_(owner), previous_(previous) {}
  static absl::StatusOr<Owner> FindOwner(const std::string& name);
  static absl::Status Give(const std::string& path, Owner owner);

  const std::string path_;
  const Owner owner_;
  const std::optional<Owner> previous_;  // of the empty folder, if there was one
  file::File file_;
  bool is_committed_ = false;
};

}  // namespace sextant::postgres
