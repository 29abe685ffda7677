// See node_folders.h. docs/design/formats.md has the marker of a data directory.
#include "agent/server/node_folders.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>

#include "absl/strings/match.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fleet {
namespace {

// The device tells it on old kernels, except for a bind mount.
bool IsMountPoint(const std::filesystem::path& path) {
  struct statx own {
  }, parent{};
  return statx(AT_FDCWD, path.c_str(), 0, 0, &own) != 0 ||
         statx(AT_FDCWD, path.parent_path().c_str(), 0, 0, &parent) != 0 ||
         (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
         own.stx_dev_major != parent.stx_dev_major || own.stx_dev_minor != parent.stx_dev_minor;
}

std::string MountPointOf(const std::string& folder) {
  std::error_code missing;
  std::filesystem::path path = std::filesystem::canonical(folder, missing);
  while (path.has_relative_path() && !IsMountPoint(path)) path = path.parent_path();
  return path.string();
}

}  // namespace

std::string DataFolderOf(const MachineSetup& setup, const std::string& node) {
  for (const AdoptedServer& adopted : setup.adopted) {
    if (adopted.server.name() == node && !adopted.data_dir.empty()) return adopted.data_dir;
  }
  return cli::DataPath(setup.dir, node);
}

std::string MountOf(const MachineSetup& setup, const std::string& node) {
  const std::string mount = MountPointOf(DataFolderOf(setup, node));
  return mount == MountPointOf(setup.dir) ? "" : mount;
}

absl::Status CheckDiskIsMounted(const MachineSetup& setup, const MachineRecord::Disk& disk) {
  if (MountOf(setup, disk.name()) == disk.mount() ||
      absl::StrContains(file::Read(DataFolderOf(setup, disk.name()) + "/SEXTANT").value_or(""),
                        Text("\ndirectory: ", disk.directory(), "\n"))) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      Text("its disk is not mounted at ", disk.mount(), ". Mount it or a new one, or run `sextant ",
           "node start --without-disk ", disk.name(), "` to use the folder as it is"));
}

}  // namespace sextant::fleet
