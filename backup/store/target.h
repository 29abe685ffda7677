// Target: where the objects of archives and backups lie. A folder, or an S3 bucket.
//
// As little as every kind of storage can do: whole objects by name. Nothing is written over, so a
// list that is old, or an answer that got lost, does no harm (backup/archive/object_names.h).
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/object_names.h"

namespace sextant::backup {

// Thread-safety: all methods from any thread. Names are made of letters, digits, '-', '.' and '/'.
// Errors: UNAVAILABLE: try again; RESOURCE_EXHAUSTED: it is full; PERMISSION_DENIED.
class Target {
 public:
  virtual ~Target() = default;

  // Once it returns, the object is there, whole and to stay. After an error it may be.
  virtual absl::Status Put(const std::string& name, std::string_view bytes) = 0;
  virtual absl::StatusOr<std::string> Get(const std::string& name) = 0;  // NOT_FOUND: there is none
  // All whose names begin with it, in any order. It may be old. No error where there are none.
  virtual absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) = 0;
  virtual absl::Status Delete(const std::string& name) = 0;  // OK, too, where there is none

  // A number other than 0 that changes when the path leads to other storage, as a mount point
  // does without its disk. NOT_FOUND: the path leads nowhere, and `may_create` is not set.
  virtual absl::StatusOr<uint64_t> Identify(bool /*may_create*/) { return 1; }

  // For messages.
  virtual std::string PathOf(const std::string& name) const = 0;
  // Where a temporary file of this name has room for a whole database.
  virtual std::string ScratchPath(const std::string& name) const = 0;
};

// A target as a user names it, with one folder for each archive and each full backup.
class ObjectStore : public Target {
 public:
  // The folders at the top, without looking into them. NOT_FOUND: the store's path leads nowhere.
  virtual absl::StatusOr<std::set<std::string>> ListFolders() = 0;
  // ALREADY_EXISTS: for all callers but one, even if they call at the same time.
  virtual absl::Status CreateFolder(const std::string& name) = 0;
};

// An object that must be there. DATA_LOSS: it is missing.
absl::StatusOr<std::string> GetRequired(Target* target, const std::string& name);

// `text`: a folder, or s3://BUCKET/PREFIX. Contacts nobody yet. INVALID_ARGUMENT: it is neither, or
// the environment lacks what S3 needs (s3_access.h).
absl::StatusOr<std::shared_ptr<ObjectStore>> OpenTarget(const std::string& text);
// INVALID_ARGUMENT: no target is written so. The environment is not looked at.
absl::Status CheckTarget(const std::string& text);

}  // namespace sextant::backup
