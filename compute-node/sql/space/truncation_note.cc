// See truncation_note.h.
//
// Of the numbers in a range, the one with the most trailing zero bits is both the range's start
// rounded up and its last number rounded down, to some power of two. The note lies at all roundings
// of the last number, so it is found from any end to which the database has grown again. Each place
// is one page behind the round number, which may be the page of the lock byte.
#include "compute-node/sql/space/truncation_note.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/page/scratch.h"

namespace sextant::sql {
namespace {

// No page of SQLite begins like this.
constexpr std::string_view kNoteMagic = "\xff\xff\xff\xffSXT1";
constexpr uint64_t kMinNotedPages = 256;
constexpr uint64_t kFinestRounding = 64;
constexpr uint64_t kCoarsestRounding = uint64_t{1} << 31;

// The scratch mark tells backups, of earlier releases too, that the page holds nobody's data.
std::string NotePrefix() { return std::string(kNoteMagic) + page::ScratchMark(); }

absl::StatusOr<std::optional<TruncationNote>> FindNextNote(PageNo from, PageNo volume_end,
                                                           const ReadPageFunction& read) {
  const uint64_t least = std::max<uint64_t>(from.value(), 2) - 1;
  for (uint64_t unit = kFinestRounding; unit <= kCoarsestRounding; unit *= 2) {
    const PageNo place((least + unit - 1) / unit * unit + 1);
    if (place >= volume_end) break;
    ASSIGN_OR_RETURN(const compute::PageRef page, read(place));
    const std::optional<CutPages> cut = DecodeTruncationNote(place, page->bytes);
    if (cut && cut->end <= volume_end) return std::optional(TruncationNote{*cut, page->lsn});
  }
  return std::optional<TruncationNote>();
}

}  // namespace

std::vector<PageNo> PlacesOfNote(CutPages cut) {
  std::vector<PageNo> places;
  if (cut.end < cut.begin + kMinNotedPages) return places;
  for (uint64_t unit = kCoarsestRounding; unit >= kFinestRounding; unit /= 2) {
    const uint64_t round = (cut.end.value() - 2) / unit * unit;
    const PageNo place(round + 1);
    if (round > 0 && place >= cut.begin && (places.empty() || places.back() != place)) {
      places.push_back(place);
    }
  }
  return places;
}

absl::StatusOr<std::vector<compute::PageWrite>> WriteTruncationNote(CutPages cut,
                                                                    const ReadPageFunction& read) {
  std::vector<compute::PageWrite> writes;
  for (const PageNo place : PlacesOfNote(cut)) {
    std::string note = NotePrefix();
    PutFixed32(&note, static_cast<uint32_t>(cut.begin.value()));
    PutFixed32(&note, static_cast<uint32_t>(cut.end.value()));
    ASSIGN_OR_RETURN(compute::PageRef base, read(place));
    note.append(base->bytes, note.size());
    writes.push_back({place, std::move(base), std::move(note)});
  }
  return writes;
}

std::optional<CutPages> DecodeTruncationNote(PageNo number, std::string_view page) {
  if (!page.starts_with(kNoteMagic)) return std::nullopt;
  const std::string prefix = NotePrefix();
  std::string_view in = page.substr(prefix.size());
  uint32_t begin = 0;
  uint32_t end = 0;
  if (!page.starts_with(prefix) || !GetFixed32(&in, &begin) || !GetFixed32(&in, &end)) {
    return std::nullopt;
  }
  const CutPages cut{PageNo(begin), PageNo(end)};
  return std::ranges::binary_search(PlacesOfNote(cut), number) ? std::optional(cut) : std::nullopt;
}

absl::StatusOr<std::optional<TruncationNote>> FindTruncationNote(PageNo end, PageNo volume_end,
                                                                 const ReadPageFunction& read) {
  std::optional<TruncationNote> farthest;
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<TruncationNote> next,
                     FindNextNote(farthest ? farthest->cut.end : end, volume_end, read));
    if (!next) return farthest;
    farthest = next;
  }
}

}  // namespace sextant::sql
