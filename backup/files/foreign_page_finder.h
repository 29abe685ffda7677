// ForeignPageFinder: tells the pages of another engine from what a SQLite database leaves behind.
//
// Pages have no recorded owner, so their content, position and age decide. Behind the end of the
// database, these are not foreign: zeros, the archive's setting, scratch pages, and leftovers of a
// database that has shrunk, of a prepared commit or of an interrupted import.
// docs/design/archive.md, "Foreign pages".
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/ids.h"
#include "common/page/delta.h"

namespace sextant::backup {

// An import or a restore keeps this note on that page until its last commit.
inline constexpr uint64_t kImportNotePage = 1;
inline constexpr std::string_view kImportNote = "sextant import in progress\n";
inline constexpr std::string_view kOnlySqlPages = "sql ";  // It may follow kImportNote.
inline constexpr char kImportIsUnfinished[] =
    "a restore or import into this database has not finished, so it has only a part of the data: "
    "wait for that command, or repeat it if it was interrupted";

// What the note of an import says about the other pages of the volume.
enum class ImportClaim {
  kNone,      // There is no note.
  kSqlPages,  // The import has written nothing but pages of SQLite.
  kAllPages,  // Every page is the import's, whatever it holds.
};
inline ImportClaim ClaimOf(std::string_view note) {
  if (!note.starts_with(kImportNote)) return ImportClaim::kNone;
  note.remove_prefix(kImportNote.size());
  return note.starts_with(kOnlySqlPages) ? ImportClaim::kSqlPages : ImportClaim::kAllPages;
}

// Judges the written pages behind the end of one database.
class ForeignPageFinder {
 public:
  // `page_one` holds a SQLite header, or zeros if there is no database.
  explicit ForeignPageFinder(const page::PageImage& page_one);

  // The first page behind the database.
  PageNo begin() const { return begin_; }
  // Takes the written pages from begin() on, in order. False: a foreign one was found.
  bool Take(PageNo number, const page::PageImage& image);
  // After the last page.
  std::optional<PageNo> found() const { return found_ ? found_ : unproven_; }

  // The page that was found is the note of an import.
  bool is_import_unfinished() const { return is_import_unfinished_; }

  // A quick look at one page behind the database, without its neighbours. While there is no
  // database, whatever an import may be writing passes.
  bool LooksOwn(PageNo number, std::string_view page) const;

 private:
  bool IsNear(PageNo number, size_t page_bytes) const;
  bool IsLeftover(PageNo number, const page::PageImage& image) const;

  const bool has_database_;
  const Lsn resized_by_;  // the database has had its length since then at the latest
  const PageNo begin_;
  PageNo next_;  // behind the last leftover
  bool is_in_prepared_commit_ = false;
  bool has_seen_tree_ = false;
  bool is_import_unfinished_ = false;
  // Without a database: a page that is a leftover only if an import has left a tree as well.
  std::optional<PageNo> unproven_;
  std::optional<PageNo> found_;
};

}  // namespace sextant::backup
