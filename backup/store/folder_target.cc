// See folder_target.h.
#include "backup/store/folder_target.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "common/file/directory_origin.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;

absl::Status MakeWithParents(const std::string& folder) {
  const std::string parent = fs::path(folder).parent_path().string();
  if (!parent.empty() && parent != folder && access(parent.c_str(), F_OK) != 0) {
    RETURN_IF_ERROR(MakeWithParents(parent));
  }
  return file::MakePrivateDirectory(folder);
}

}  // namespace

absl::Status FolderTarget::Put(const std::string& name, std::string_view bytes) {
  const std::string path = PathOf(name);
  if (access(path.substr(0, path.rfind('/')).c_str(), F_OK) != 0) {
    RETURN_IF_ERROR(file::MakePrivateDirectory(folder_));
    for (size_t slash = name.find('/'); slash != std::string::npos;
         slash = name.find('/', slash + 1)) {
      RETURN_IF_ERROR(file::MakePrivateDirectory(PathOf(name.substr(0, slash))));
    }
  }
  return file::WriteAtomically(path, bytes);
}

absl::StatusOr<uint64_t> FolderTarget::Identify(bool may_create) {
  if (may_create) RETURN_IF_ERROR(MakeWithParents(folder_));
  const std::optional<uint64_t> identity = file::IdentityOfDirectory(folder_);
  if (!identity) return file::Error("find", folder_, errno);
  return *identity;
}

absl::StatusOr<std::string> FolderTarget::Get(const std::string& name) {
  return file::Read(PathOf(name));
}

absl::StatusOr<std::vector<StoredObject>> FolderTarget::List(const std::string& prefix) {
  const std::string root = prefix.substr(0, prefix.rfind('/') + 1);
  while (true) {
    std::vector<StoredObject> objects;
    std::error_code error;
    fs::recursive_directory_iterator entries(PathOf(root), error);
    if (error == std::errc::no_such_file_or_directory) return objects;
    while (!error && entries != fs::recursive_directory_iterator()) {
      std::error_code gone;  // it may be deleted meanwhile
      const bool is_file = entries->is_regular_file(gone);
      const uint64_t bytes = is_file ? entries->file_size(gone) : 0;
      std::string name = entries->path().string().substr(folder_.size() + 1);
      if (is_file && !gone && name.starts_with(prefix)) objects.push_back({std::move(name), bytes});
      entries.increment(error);
    }
    if (!error) return objects;
    // So may a folder, with its last file; that ends the walk.
    if (error == std::errc::no_such_file_or_directory) continue;
    return file::Error("read", PathOf(root), error.value());
  }
}

absl::StatusOr<std::set<std::string>> FolderTarget::ListFolders() {
  std::set<std::string> names;
  std::error_code error;
  for (fs::directory_iterator entry(folder_, error), end; !error && entry != end;
       entry.increment(error)) {
    std::error_code gone;
    if (entry->is_directory(gone)) names.insert(entry->path().filename().string());
  }
  if (error) return file::Error("read", folder_, error.value());
  return names;
}

absl::Status FolderTarget::CreateFolder(const std::string& name) {
  RETURN_IF_ERROR(file::MakePrivateDirectory(folder_));
  if (mkdir(PathOf(name).c_str(), S_IRWXU) == 0) return file::SyncDirectory(folder_);
  return errno == EEXIST ? absl::AlreadyExistsError(PathOf(name) + " exists already")
                         : file::Error("make", PathOf(name), errno);
}

absl::Status FolderTarget::Delete(const std::string& name) {
  const std::string path = PathOf(name);
  if (unlink(path.c_str()) != 0 && errno != ENOENT && errno != ENOTDIR) {
    return file::Error("delete", path, errno);
  }
  // The folder goes with its last file. One that still holds something stays by itself.
  const size_t slash = name.rfind('/');
  if (slash != std::string::npos) rmdir(PathOf(name.substr(0, slash)).c_str());
  return absl::OkStatus();
}

}  // namespace sextant::backup
