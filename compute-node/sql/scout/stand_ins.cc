// See stand_ins.h. The format is that of https://www.sqlite.org/fileformat2.html, section 1.6.
#include "compute-node/sql/scout/stand_ins.h"

#include <algorithm>

#include "common/base/big_endian.h"
#include "common/base/check.h"
#include "compute-node/sql/space/free_list.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

constexpr size_t kRecentIndexPages = 6;
constexpr size_t kPageBytesPerRow = 32;

// SQLite accepts a varint that is longer than its value needs.
void PutPaddedVarint(std::string* out, uint64_t value, int bytes) {
  const int last_bits = bytes == 9 ? 8 : 7;
  for (int left = bytes - 2; left >= 0; --left)
    out->push_back(static_cast<char>(value >> (last_bits + 7 * left) | 0x80));
  out->push_back(static_cast<char>(value & ((1U << last_bits) - 1)));
}

// `cells` has `count` cells of equal size.
std::string MakeLeaf(PageKind kind, std::string_view cells, size_t count, size_t usable) {
  const size_t start = usable - cells.size();
  std::string page{kind, 0, 0};
  PutBigEndian(&page, count, 2);
  PutBigEndian(&page, start, 2);
  page.push_back(0);
  for (size_t i = 0; i < count; ++i) PutBigEndian(&page, start + i * (cells.size() / count), 2);
  SEXTANT_CHECK(page.size() + cells.size() <= usable);
  page.resize(start);
  page += cells;
  return page;
}

// From 2^25 on, a page number can begin as a b-tree's page does. The chain ends there.
std::string MakeOverflowPage(PageNo page) {
  std::string next;
  PutBigEndian(&next, page.value() + 2, 4);
  return IsInteriorPage(next) || next[0] == kIndexLeaf || next[0] == kTableLeaf ? "" : next;
}

}  // namespace

StandIns::StandIns(std::string_view page_one, Filling filling)
    : page_bytes_(page_one.size()), usable_(UsableBytes(page_one)), filling_(filling) {}

void StandIns::Note(PageNo page, const changes::PageBytes& bytes) {
  if (IsInteriorPage(*bytes)) nodes_.Add(page, bytes);
  if (bytes->front() == kIndexInterior || bytes->front() == kIndexLeaf) NoteIndexPage(bytes);
}

void StandIns::NoteIndexPage(const changes::PageBytes& bytes) {
  std::deque<IndexPage>& pages = index_pages_[bytes->front() == kIndexLeaf ? 1 : 0];
  if (std::ranges::count(pages, bytes, &IndexPage::bytes) > 0) return;
  if (pages.size() == kRecentIndexPages) pages.pop_front();
  pages.push_back({.bytes = bytes});
}

std::string StandIns::Make(PageNo page) {
  std::string made = MakeOverflowPage(page);
  const std::optional<TreePlace> place = nodes_.FindParent(page);
  const auto parent =
      place ? changes::Node::Parse(0, place->parent, usable_) : absl::NotFoundError("");
  if (place && parent.ok() && parent->cell_count() > 0) {
    if (parent->has_rowids()) {
      made = MakeTableLeaf(RowidsBelow(*parent, place->index));
    } else {
      NoteIndexPage(place->parent);
      std::string entry(parent->EntryAt(std::min<size_t>(place->index, parent->cell_count() - 1)));
      entry.resize(std::max<size_t>(entry.size(), 4));  // No cell is smaller.
      made = MakeLeaf(kIndexLeaf, entry, 1, usable_);
    }
  }
  made.resize(page_bytes_);
  return made;
}

const std::vector<int64_t>& StandIns::RowidsOf(IndexPage& page) const {
  if (!page.rowids.empty()) return page.rowids;
  const auto node = changes::Node::Parse(0, page.bytes, usable_);
  for (uint32_t i = 0; node.ok() && i < node->cell_count(); ++i) {
    page.rowids.push_back(
        changes::RowidOfEntry(node->CellAt(i).value_or(changes::Cell())).value_or(0));
  }
  return page.rowids;
}

// SQLite stops if an index names a row that the table lacks.
std::vector<int64_t> StandIns::RowidsBelow(const changes::Node& parent, uint32_t index) {
  const size_t most = usable_ / kPageBytesPerRow;
  const bool is_last = index == parent.cell_count();
  const int64_t high = is_last ? INT64_MAX : parent.SeparatorAt(index);
  const int64_t above = index == 0 ? INT64_MIN : parent.SeparatorAt(index - 1);
  if (above >= high) return {high};
  std::vector<int64_t> rowids;
  if (static_cast<uint64_t>(high) - static_cast<uint64_t>(above) <= most) {
    for (int64_t rowid = above; rowid < high;) rowids.push_back(++rowid);
    return rowids;
  }
  rowids.push_back(is_last ? above + 1 : high);
  for (std::deque<IndexPage>& pages : index_pages_) {
    for (IndexPage& page : pages) {
      std::ranges::copy_if(RowidsOf(page), std::back_inserter(rowids),
                           [=](int64_t rowid) { return above < rowid && rowid <= high; });
    }
  }
  std::ranges::sort(rowids);
  rowids.erase(std::unique(rowids.begin(), rowids.end()), rowids.end());
  // The first child has no lower bound here, so its rows are the highest ones.
  const auto kept = static_cast<ptrdiff_t>(std::min(rowids.size(), most));
  const auto first = index == 0 ? rowids.end() - kept : rowids.begin();
  return {first, first + kept};
}

// The rows fill most of the page, or a DELETE would merge it with neighbours that it does not need.
// A record is all header, since its fields take no bytes.
std::string StandIns::MakeTableLeaf(const std::vector<int64_t>& rowids) const {
  constexpr int kSizeBytes = 3, kRowidBytes = 9;
  const size_t record_bytes = usable_ * 7 / 10 / rowids.size() - kSizeBytes - kRowidBytes;
  std::string cells;
  cells.reserve(usable_);
  for (const int64_t rowid : rowids) {
    PutPaddedVarint(&cells, record_bytes, kSizeBytes);
    PutPaddedVarint(&cells, rowid, kRowidBytes);
    PutPaddedVarint(&cells, record_bytes, kSizeBytes);
    cells.append(record_bytes - kSizeBytes, filling_);
  }
  return MakeLeaf(kTableLeaf, cells, rowids.size(), usable_);
}

}  // namespace sextant::sql
