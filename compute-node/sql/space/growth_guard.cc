// See growth_guard.h.
#include "compute-node/sql/space/growth_guard.h"

#include <string>

#include "common/base/text.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {

GrowthGuard::GrowthGuard(const page::PageImage& page_one, uint64_t volume_pages, bool is_shard)
    : finder_(page_one),
      resized_by_(IsSqliteDatabase(page_one.bytes) ? page_one.lsn : Lsn()),
      volume_pages_(volume_pages),
      is_shard_(is_shard) {}

bool GrowthGuard::IsForeign(PageNo number, const page::PageImage& image) const {
  if (image.lsn == Lsn()) return false;
  // SQLite changes page one when it shrinks, and an import writes it last.
  if (resized_by_ != Lsn() && image.lsn > resized_by_)
    return !finder_.LooksOwn(number, image.bytes);
  // An overflow page may link to any page that the database ever had.
  if (is_shard_ || ReadBigEndian32(image.bytes.data()) <= volume_pages_) return false;
  // Without a database, the finder accepts every kind of page that SQLite has.
  static const backup::ForeignPageFinder kAnyKind({Lsn(), std::string(512, '\0')});
  return !kAnyKind.LooksOwn(number, image.bytes);
}

absl::Status WouldOverwrite(PageNo page) {
  return absl::OutOfRangeError(
      Text("the database would grow over page ", page,
           ", which holds data of another engine: move that engine to a raw volume (`sextant "
           "database create NAME --engine raw`), and free its pages here with Volume::Free"));
}

}  // namespace sextant::sql
