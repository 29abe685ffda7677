// See volume_export.h.
#include "backup/files/volume_export.h"

#include "backup/shards/merge.h"
#include "common/base/status.h"

namespace sextant::backup {

absl::StatusOr<CopiedDatabase> ExportVolume(const std::string& address, const RestorePoint& moment,
                                            const std::string& path, file::Existing existing,
                                            const Progress& progress) {
  return ExportPages(PagesOfNode(address, moment), path, existing, progress);
}

absl::StatusOr<CopiedDatabase> ExportPages(const PageSource& source, const std::string& path,
                                           file::Existing existing, const Progress& progress) {
  ASSIGN_OR_RETURN(file::AtomicFile file, file::AtomicFile::Create(path, existing));
  ASSIGN_OR_RETURN(
      const CopiedDatabase copied,
      ScanPages(source, progress, [&file](std::string_view pages) { return file.Append(pages); }));
  if (!copied.is_sparse) RETURN_IF_ERROR(CheckIsWholeDatabase(file.partial().path()));
  RETURN_IF_ERROR(file.Commit());
  return copied;
}

}  // namespace sextant::backup
