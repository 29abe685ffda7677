// See data_folder.h.
#include "postgres/data_folder.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {

absl::StatusOr<DataFolder::Owner> DataFolder::FindOwner(const std::string& name) {
  if (name.empty() && geteuid() != 0) return Owner{.user = geteuid()};
  const std::string wanted = name.empty() ? "postgres" : name;
  const passwd* const user = getpwnam(wanted.c_str());
  if (user == nullptr) {
    return absl::InvalidArgumentError(
        Text("there is no user ", wanted, ". Name the user who runs PostgreSQL with --owner"));
  }
  if (geteuid() == 0) return Owner{user->pw_uid, user->pw_gid};
  if (user->pw_uid == geteuid()) return Owner{.user = geteuid()};
  return absl::InvalidArgumentError(Text("only root can give the folder to ", wanted));
}

absl::Status DataFolder::Give(const std::string& path, Owner owner) {
  if (chown(path.c_str(), owner.user, owner.group) == 0) return absl::OkStatus();
  return file::Error("change the owner of", path, errno);
}

absl::StatusOr<std::unique_ptr<DataFolder>> DataFolder::Create(const std::string& path,
                                                               const std::string& owner) {
  ASSIGN_OR_RETURN(const Owner user, FindOwner(owner));
  std::optional<Owner> previous;
  if (struct stat facts{}; stat(path.c_str(), &facts) == 0) {
    std::error_code error;
    if (!S_ISDIR(facts.st_mode) || !std::filesystem::is_empty(path, error)) {
      return absl::AlreadyExistsError(
          Text(path, " exists and is not an empty folder. Choose another, or move it away"));
    }
    previous = Owner{.user = facts.st_uid};
    RETURN_IF_ERROR(Give(path, {.user = geteuid()}));
    if (chmod(path.c_str(), 0700) != 0) return file::Error("change the mode of", path, errno);
  } else if (mkdir(path.c_str(), 0700) != 0) {
    return file::Error("create", path, errno);
  }
  return std::unique_ptr<DataFolder>(new DataFolder(path, user, previous));
}

DataFolder::~DataFolder() {
  if (is_committed_) return;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(path_, error), end; !error && entry != end;
       entry.increment(error)) {
    std::filesystem::remove_all(entry->path(), error);
  }
  if (previous_.has_value()) {
    Give(path_, *previous_).IgnoreError();
  } else {
    rmdir(path_.c_str());
  }
}

absl::Status DataFolder::AddFolder(const std::string& path) {
  const std::string full = Text(path_, "/", path);
  if (mkdir(full.c_str(), 0700) != 0 && errno != EEXIST) return file::Error("create", full, errno);
  return Give(full, owner_);
}

absl::Status DataFolder::AddFile(const std::string& path) {
  const std::string full = Text(path_, "/", path);
  ASSIGN_OR_RETURN(file_, file::File::Open(full, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW));
  return Give(full, owner_);
}

absl::StatusOr<std::optional<std::string>> DataFolder::Read(const std::string& path) const {
  const absl::StatusOr<std::string> content = file::Read(Text(path_, "/", path));
  if (absl::IsNotFound(content.status())) return std::optional<std::string>();
  RETURN_IF_ERROR(content.status());
  return std::optional(*content);
}

absl::Status DataFolder::Write(const std::string& path, std::string_view content) {
  RETURN_IF_ERROR(AddFile(path));
  return AppendToFile(content);
}

absl::Status DataFolder::ZeroFrom(const std::string& path, uint64_t offset) const {
  ASSIGN_OR_RETURN(const file::File file, file::File::Open(Text(path_, "/", path), O_WRONLY));
  ASSIGN_OR_RETURN(const uint64_t size, file.Size());
  RETURN_IF_ERROR(file.Truncate(offset));
  return file.Truncate(size);
}

absl::Status DataFolder::MakeReadOnly(const std::string& folder) const {
  const std::string full = Text(path_, "/", folder);
  if (chmod(full.c_str(), 0500) != 0) return file::Error("change the mode of", full, errno);
  return absl::OkStatus();
}

absl::Status DataFolder::Commit() {
  // Recovery would take WAL that a power loss has cut short for all there is.
  if (syncfs(file_.fd()) != 0) return file::Error("sync", path_, errno);
  RETURN_IF_ERROR(AddFile("recovery.signal"));
  RETURN_IF_ERROR(file_.Sync());
  RETURN_IF_ERROR(Give(path_, owner_));
  RETURN_IF_ERROR(file::SyncDirectory(path_));
  is_committed_ = true;
  return absl::OkStatus();
}

}  // namespace sextant::postgres
