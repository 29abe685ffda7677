// StandIns: makes up pages on which SQLite can continue where the real ones are missing. Pure.
//
// Below an index's interior page, the stand-in is a leaf with a copy of the parent's entry. Below a
// table's, it is a leaf with the rows that SQLite may look for. Any other page is taken for an
// overflow page that leads to the next page number. Each is well formed by itself.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "sql/changes/btree.h"
#include "sql/sqlite/recent_nodes.h"

namespace sextant::sql {

class StandIns {
 public:
  // The serial type of every field of a row.
  enum Filling : char { kNulls = 0, kZeros = 8 };

  StandIns(std::string_view page_one, Filling filling);

  // SQLite has read this real page.
  void Note(PageNo page, const changes::PageBytes& bytes);
  std::string Make(PageNo page);

 private:
  struct IndexPage {
    changes::PageBytes bytes;
    std::vector<int64_t> rowids;  // They are parsed when they are first needed.
  };

  void NoteIndexPage(const changes::PageBytes& bytes);
  const std::vector<int64_t>& RowidsOf(IndexPage& page) const;
  std::vector<int64_t> RowidsBelow(const changes::Node& parent, uint32_t index);
  std::string MakeTableLeaf(const std::vector<int64_t>& rowids) const;

  const uint32_t page_bytes_, usable_;
  const Filling filling_;
  RecentNodes nodes_{512};
  std::deque<IndexPage> index_pages_[2];  // The first has interior pages, and the second leaves.
};

}  // namespace sextant::sql
