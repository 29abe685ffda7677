// A truncation note records which pages a commit has cut off the end of a database.
//
// Those pages keep their content until the writer erases them (free_pages.h). Other engines may
// have pages behind a database too, so the eraser must know the range exactly, also after a
// failover. The commit therefore writes the note into a few of the pages that it cuts off.
// docs/design/formats.md, "Truncation note".
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::sql {

// The pages [begin, end).
struct CutPages {
  PageNo begin, end;
  bool operator==(const CutPages&) const = default;
};

using ReadPageFunction = std::function<absl::StatusOr<compute::PageRef>(PageNo)>;

// Where the note is written, in ascending order. A small cut gets no note.
std::vector<PageNo> PlacesOfNote(CutPages cut);
// What the commit must write in addition.
absl::StatusOr<std::vector<compute::PageWrite>> WriteTruncationNote(CutPages cut,
                                                                    const ReadPageFunction& read);
std::optional<CutPages> DecodeTruncationNote(PageNo number, std::string_view page);

struct TruncationNote {
  CutPages cut;
  Lsn lsn;  // a page of the range that is not newer than this was the database's
};

// The farthest note behind a database that ends at `end`. The nearer ones lead to it, so it must be
// erased first.
absl::StatusOr<std::optional<TruncationNote>> FindTruncationNote(PageNo end, PageNo volume_end,
                                                                 const ReadPageFunction& read);

}  // namespace sextant::sql
