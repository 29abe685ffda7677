// See data_directory.h.
#include "storage-node/store/data_directory.h"

#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <random>
#include <sstream>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/file_system_entry.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

constexpr char kMarker[] = "/SEXTANT";
constexpr char kKind[] = "sextant-storage-node";
// In place of kDirectoryFormat. Segment states have used the numbers between the two.
constexpr uint32_t kFormatWithJournal = 7;

absl::Status SystemError(std::string_view what, const std::string& path) {
  return absl::UnavailableError(Text(what, " ", path, ": ", std::strerror(errno)));
}

absl::Status Refused(const std::string& path, std::string_view why) {
  return absl::FailedPreconditionError(
      Text("data directory ", path, " ", why, "; nothing was changed in it"));
}

// "key: value" lines.
std::map<std::string, std::string> ParseMarker(std::istream& in) {
  std::map<std::string, std::string> fields;
  for (std::string line; std::getline(in, line);) {
    const size_t colon = line.find(": ");
    if (colon != std::string::npos) fields[line.substr(0, colon)] = line.substr(colon + 2);
  }
  return fields;
}

// No entries at all but the file system's own, or only the draft of a marker that a crash left
// behind.
absl::StatusOr<bool> IsEmpty(const std::string& path) {
  std::error_code error;
  for (std::filesystem::directory_iterator it(path, error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename().string();
    const bool is_draft = name == "SEXTANT.partial" || name == "SEXTANT.tmp";  // of older releases
    if (!is_draft && !IsFileSystemEntry(name)) return false;
  }
  if (error) return absl::UnavailableError(Text("cannot list ", path, ": ", error.message()));
  return true;
}

DirectoryId DrawId() {
  std::random_device entropy;
  const uint64_t high = entropy();
  return DirectoryId((high << 32 | entropy()) | 1);
}

absl::StatusOr<DirectoryId> ParseId(const std::string& text, const std::string& path) {
  uint64_t id = 0;
  if (text.empty() || absl::SimpleAtoi(text, &id)) return DirectoryId(id);
  return Refused(path, Text("has '", text, "' as the directory id in its marker"));
}

absl::Status WriteMarker(const std::string& path, const std::string& text) {
  return file::WriteAtomically(path + kMarker, text);
}

}  // namespace

absl::StatusOr<DataDirectory> DataDirectory::Open(const std::string& path,
                                                  const DirectoryOwner& owner) {
  struct stat info;
  if (::stat(path.c_str(), &info) != 0) {
    if (errno != ENOENT) return SystemError("cannot inspect data directory", path);
    const absl::Status made = file::MakePrivateDirectory(path);
    if (!made.ok()) return absl::UnavailableError(Text("data directory: ", View(made.message())));
  } else if (!S_ISDIR(info.st_mode)) {
    return Refused(path, "is not a directory");
  }
  std::ifstream marker(path + kMarker);
  if (!marker.is_open()) {
    ASSIGN_OR_RETURN(const bool is_empty, IsEmpty(path));
    if (!is_empty) {
      return Refused(path,
                     "is not empty and is not a Sextant directory (no file SEXTANT); give an empty "
                     "or a new one");
    }
    file::RestrictToOwner(path);
    DataDirectory directory(path, owner, DrawId(), /*is_new=*/true);
    RETURN_IF_ERROR(WriteMarker(path, directory.MarkerText(/*is_ready=*/false)));
    return directory;
  }
  auto fields = ParseMarker(marker);
  if (fields["kind"] != kKind) {
    return Refused(path, Text("belongs to '", fields["kind"], "', not to a storage node"));
  }
  const bool has_journal = fields["format"] == std::to_string(kFormatWithJournal);
  if (!has_journal && fields["format"] != std::to_string(kDirectoryFormat)) {
    return Refused(path, Text("has format ", fields["format"], ", this binary knows formats ",
                              kDirectoryFormat, " and ", kFormatWithJournal,
                              "; use the binary that wrote it"));
  }
  const bool has_moved = fields["zone"] != owner.zone;
  if (fields["node"] != owner.node ||
      (has_moved && std::ranges::count(owner.former_zones, fields["zone"]) == 0)) {
    return Refused(path, Text("belongs to node ", fields["node"], " in zone ", fields["zone"],
                              ", not to ", owner.node, " in ", owner.zone));
  }
  ASSIGN_OR_RETURN(const DirectoryId id, ParseId(fields["directory"], path));
  file::RestrictToOwner(path);  // older releases left it open
  DataDirectory directory(path, owner, id, /*is_new=*/fields["state"] != "ready");
  directory.has_journal_ = has_journal;
  if (has_moved) RETURN_IF_ERROR(WriteMarker(path, directory.MarkerText(!directory.is_new_)));
  return directory;
}

absl::Status DataDirectory::MendMarker(const std::string& path, const std::string& text) {
  if (file::Read(path + kMarker).value_or("") == text) return absl::OkStatus();
  spdlog::error("store: the marker of {} was damaged; rewriting it", path);
  return WriteMarker(path, text);
}

std::string DataDirectory::MarkerText(bool is_ready) const {
  std::ostringstream out;
  out << "kind: " << kKind << "\nformat: " << (has_journal_ ? kFormatWithJournal : kDirectoryFormat)
      << "\nnode: " << owner_.node << "\nzone: " << owner_.zone << "\ndirectory: " << id_
      << "\nstate: " << (is_ready ? "ready" : "creating") << "\n";
  return out.str();
}

absl::Status DataDirectory::MarkReady() {
  RETURN_IF_ERROR(file::SyncDirectory(path_));  // the entry of rocksdb/ itself
  RETURN_IF_ERROR(WriteMarker(path_, ReadyMarker()));
  is_new_ = false;
  return absl::OkStatus();
}

absl::Status DataDirectory::SetHasJournal(bool has_journal) {
  if (std::exchange(has_journal_, has_journal) == has_journal || is_new_) return absl::OkStatus();
  return WriteMarker(path_, ReadyMarker());
}

absl::StatusOr<uint64_t> FreeDiskBytes(const std::string& path) {
  struct statvfs info;
  if (::statvfs(path.c_str(), &info) != 0) return SystemError("cannot get the free space of", path);
  return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
}

}  // namespace sextant::storage
