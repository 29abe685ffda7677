// TreeDiff: the rows in which two states of one table's b-tree differ. It opens only the pages that
// the two do not share. Internal to sql/changes.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "sql/changes/btree.h"

namespace sextant::changes {

// A number for each page, zero at first. It takes memory only near pages that were set.
template <typename T>
class PageTable {
 public:
  T Get(PageNumber page) const {
    const size_t chunk = page / kChunk;
    return chunk < chunks_.size() && chunks_[chunk] ? (*chunks_[chunk])[page % kChunk] : 0;
  }
  T& At(PageNumber page) {
    const size_t chunk = page / kChunk;
    if (chunk >= chunks_.size() || !chunks_[chunk]) Add(chunk);
    return (*chunks_[chunk])[page % kChunk];
  }

 private:
  static constexpr size_t kChunk = 4096;
  // Out of line, so that At is inlined into the loops over a page's children.
  [[gnu::noinline]] void Add(size_t chunk) {
    if (chunk >= chunks_.size()) chunks_.resize(chunk + 1);
    chunks_[chunk] = std::make_unique<std::array<T, kChunk>>();
  }

  std::vector<std::unique_ptr<std::array<T, kChunk>>> chunks_;
};

// One state of a table. Root 0: it does not exist.
struct Tree {
  Shape shape;
  PageNumber root = 0;
  PageNumber key_root = 0;  // of the shape's key_index
};

// How the rows of a table's old shape are compared with those of its new one.
struct Conversion {
  std::vector<std::optional<size_t>> origins;  // as in SchemaChange; empty: the same columns
  bool keeps_records = true;                   // equal records mean equal rows
  bool tells_all = false;                      // equal rows too
};

class TreeDiff {
 public:
  // Marks the changed pages and their ancestors in `before` as touched, and returns them all.
  absl::StatusOr<std::vector<PageNumber>> Touch(const Database& before,
                                                const std::vector<PageNo>& changed);
  void Untouch(const std::vector<PageNumber>& touched);
  // Whether the last Touch led to page one from below.
  bool is_schema_touched() const { return is_schema_touched_; }

  // Each of these notes the parents of the pages that it opens in the newer tree.
  absl::Status Compare(const Database& before, const Tree& old, const Database& after,
                       const Tree& now, const Conversion& conversion, ChangeSink& sink);
  using TakeRow = std::function<absl::Status(sql::Row)>;
  absl::Status ReadAll(const Database& database, const Tree& tree, const TakeRow& take);
  absl::Status NoteAll(const Database& database, const Tree& tree);

 private:
  class Pairing;
  enum Mark : uint8_t { kTouched = 1, kInOld = 2, kInNew = 4, kVisitedOld = 8, kVisitedNew = 16 };
  using Visit = std::function<absl::Status(const Cell&, uint32_t index)>;

  bool IsShared(PageNumber page) const { return marks_.Get(page) == (kInOld | kInNew); }
  void SetMark(PageNumber page, Mark mark);
  void ClearMarks();  // all but kTouched
  absl::Status FindShared(const Database& before, PageNumber old_root, const Database& after,
                          PageNumber new_root);
  // Visits the rows of the pages that are not shared, in the tree's order.
  absl::Status Walk(const Database& database, PageNumber root, bool is_new, const Visit& visit);
  // Returns the index behind the last.
  uint32_t PrefetchChildren(const Database& database, const Node& node, uint32_t first) const;
  absl::Status Descend(const Database& database, PageNumber page, int depth, bool is_new,
                       const Visit& visit);
  void Note(const Database& database, PageNumber page, PageNumber parent);
  absl::StatusOr<sql::Row> ReadRow(const Database& database, const TableShape& shape,
                                   const Cell& cell, bool is_new);

  // Without a pointer map: the page that points to each page of a table. An entry of any other page
  // may be stale, which costs reads and does no harm.
  PageTable<PageNumber> parents_;
  PageTable<uint8_t> marks_;
  std::vector<PageNumber> marked_;  // with more than kTouched
  bool is_schema_touched_ = false;
};

}  // namespace sextant::changes
