// Finds pages of another engine beside a volume's SQLite database. A copy of the database would
// leave them out.
//
// Pages have no recorded owner, so their content, position and age decide. Behind the end of the
// database, these are not foreign: zeros, the archive's setting, scratch pages, and leftovers of a
// database that has shrunk, of a prepared commit or of an interrupted import.
// docs/design/rationale.md, "Foreign pages".
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/volume.h"
#include "common/recovery/written_pages.h"

namespace sextant::backup {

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
  // Without a database: a page that is a leftover only if an import has left a tree as well.
  std::optional<PageNo> unproven_;
  std::optional<PageNo> found_;
};

// The checks fail with FAILED_PRECONDITION if the volume has a foreign page, and with
// INVALID_ARGUMENT if it begins with one.

// `read` gives the next written pages of a volume with `page_count` pages.
using ReadWritten = std::function<absl::StatusOr<compute::WrittenPages>(PageNo from)>;
absl::Status CheckOnlyDatabase(const page::PageImage& page_one, uint64_t page_count,
                               const ReadWritten& read);
// Through a compute node. One of a release that cannot list pages passes.
absl::Status CheckOnlyDatabase(client::Volume* volume, const client::ReadPoint& at);

// For a tool that is about to overwrite the pages [first, end): gives it those that are written
// now, until it returns false. A node of a release that cannot list pages gives none.
absl::Status VisitWritten(client::Volume* volume, uint64_t first, uint64_t end,
                          const client::Volume::TakeWritten& visit);

}  // namespace sextant::backup
