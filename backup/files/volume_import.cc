// See volume_import.h. Sparse files are in sparse_import.cc.
#include "backup/files/volume_import.h"

#include <algorithm>
#include <vector>

#include "backup/archive/setting.h"
#include "backup/files/foreign_pages.h"
#include "backup/files/page_loader.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

absl::Status CheckOverwritesNothing(client::Volume* volume, const SqliteFile& file,
                                    const page::PageImage& page_one, ImportClaim earlier) {
  if (earlier == ImportClaim::kAllPages) {
    return absl::FailedPreconditionError(
        "the import of a raw volume into this database has not finished: repeat that, or use a new "
        "database");
  }
  ForeignPageFinder finder(page_one);
  const auto take = [&](uint64_t number, const client::Page& page) {
    const bool is_leftover =
        earlier == ImportClaim::kSqlPages &&
        (number == kImportNotePage || finder.LooksOwn(PageNo(number), page.bytes));
    return is_leftover || file.Read(number, 1).value_or("") == page.bytes ||
           finder.Take(PageNo(number), {Lsn(page.lsn), page.bytes});
  };
  RETURN_IF_ERROR(VisitWritten(volume, 1, std::max(file.pages(), kImportNotePage + 1), take));
  const std::optional<PageNo> page = finder.found();
  if (!page) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("page ", *page,
           " holds data of another engine, which the import would overwrite: create a new "
           "cluster with `sextant cluster up --dir NEW`, and import there. A database created "
           "with `--engine raw` keeps an engine apart from SQL"));
}

absl::StatusOr<std::vector<client::PageEdit>> EditsOf(const SqliteFile& file, uint64_t first,
                                                      uint64_t count) {
  ASSIGN_OR_RETURN(const std::string bytes, file.Read(first, count));
  std::vector<client::PageEdit> edits;
  const uint64_t setting = SettingPage(file.page_bytes()).value();  // not the database's
  for (uint64_t i = 0; i < count; ++i) {
    if (first + i == setting) continue;
    edits.push_back(
        {.page = first + i, .image = bytes.substr(i * file.page_bytes(), file.page_bytes())});
  }
  return edits;
}

}  // namespace

absl::StatusOr<CopiedDatabase> ImportVolume(const std::string& address, const SqliteFile& file,
                                            const Progress& progress) {
  PageLoader loader(address);
  ASSIGN_OR_RETURN(const client::Page first, loader.Begin());
  ASSIGN_OR_RETURN(const client::Page note, loader.volume().ReadPage(kImportNotePage));
  RETURN_IF_ERROR(CheckOverwritesNothing(&loader.volume(), file, {Lsn(first.lsn), first.bytes},
                                         ClaimOf(note.bytes)));
  std::string second(file.page_bytes(), '\0');
  if (file.pages() > kImportNotePage) {
    ASSIGN_OR_RETURN(second, file.Read(kImportNotePage, 1));
  }
  RETURN_IF_ERROR(loader.Claim(note, ImportClaim::kSqlPages));
  RETURN_IF_ERROR(loader.Load(
      kImportNotePage + 1, file.pages(), file.page_bytes(),
      [&file](uint64_t from, uint64_t count) { return EditsOf(file, from, count); }, progress));
  RETURN_IF_ERROR(file.CheckUnchanged());
  ASSIGN_OR_RETURN(const std::string image, file.FirstPage());
  ASSIGN_OR_RETURN(const Lsn lsn, loader.Finish({image, second}));
  return CopiedDatabase{file.page_bytes(), file.pages(), lsn};
}

}  // namespace sextant::backup
