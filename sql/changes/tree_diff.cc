// See tree_diff.h.
#include "sql/changes/tree_diff.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/changes/new_rows.h"

namespace sextant::changes {
namespace {

constexpr uint32_t kChildrenAhead = 64;

// Unlike ==, it tells 0.0 from -0.0.
bool IsIdentical(const sql::Value& a, const sql::Value& b) {
  const double* const x = std::get_if<double>(&a);
  const double* const y = std::get_if<double>(&b);
  return x && y ? std::bit_cast<uint64_t>(*x) == std::bit_cast<uint64_t>(*y) : a == b;
}

// Equal for the same row. NULLs in a key are distinct, so the rowid then counts too.
std::string EncodeKey(const TableShape& shape, const sql::Row& row, int64_t rowid) {
  std::string key;
  for (const size_t column : shape.key) {
    const sql::Value& value = row[column];
    const auto* text = std::get_if<std::string>(&value);
    if (const auto* const blob = std::get_if<sql::Blob>(&value)) text = &blob->bytes;
    int64_t number = text ? static_cast<int64_t>(text->size()) : rowid;
    if (const auto* const integer = std::get_if<int64_t>(&value)) number = *integer;
    if (const auto* const real = std::get_if<double>(&value)) {
      number = std::bit_cast<int64_t>(*real);
    }
    key += static_cast<char>(value.index());
    key.append(reinterpret_cast<const char*>(&number), sizeof number);
    if (text != nullptr) key += *text;
  }
  return key;
}

// The number of levels below the root.
absl::StatusOr<int> HeightOf(const Database& database, PageNumber root) {
  PageNumber page = root;
  for (int height = 0; height < kMaxDepth; ++height) {
    ASSIGN_OR_RETURN(const Node node, database.ReadNode(page));
    if (node.is_leaf()) return height;
    page = node.ChildAt(node.cell_count());
  }
  return DamagedPage(root, "its tree is too deep");
}

bool CanBeChild(const Database& database, PageNumber page) {
  return page > 1 && page <= database.page_count();
}

}  // namespace

// Holds where the new tree's rows lie, and finds each old row's partner among them as the old tree
// streams by. The old tree is never held, because a tiny commit can delete a huge table.
class TreeDiff::Pairing {
 public:
  Pairing(TreeDiff* diff, const Database& before, const Tree& old, const Database& after,
          const Tree& now, const Conversion& conversion, ChangeSink& sink)
      : diff_(*diff),
        before_(before),
        after_(after),
        old_(*old.shape),
        now_(now.shape),
        conversion_(conversion),
        sink_(sink),
        rows_(after) {}

  void AddNew(const Cell& cell, uint32_t index) {
    rows_.Add(cell.page, index);
    is_paired_.push_back(false);
  }

  absl::Status TakeOld(const Cell& cell) {
    ASSIGN_OR_RETURN(const std::optional<Cell> partner,
                     old_.rowid_column && now_->rowid_column ? PairByRowid(cell) : PairByKey(cell));
    if (partner && IsUnchanged(cell, *partner)) return absl::OkStatus();
    RowChange change{.table = now_};
    ASSIGN_OR_RETURN(sql::Row row, diff_.ReadRow(before_, old_, cell, /*is_new=*/false));
    const sql::Row& was = change.before.emplace(Convert(std::move(row)));
    if (partner) {
      ASSIGN_OR_RETURN(change.after, diff_.ReadRow(after_, *now_, *partner, /*is_new=*/true));
      if (!conversion_.tells_all &&
          std::equal(was.begin(), was.end(), change.after->begin(), IsIdentical)) {
        return absl::OkStatus();
      }
    }
    return sink_.OnRow(std::move(change));
  }

  absl::Status TellInserts() {
    rows_.BeginPass();
    for (size_t i = 0; i < rows_.size(); ++i) {
      if (is_paired_[i]) continue;
      ASSIGN_OR_RETURN(const Cell cell, rows_.At(i));
      ASSIGN_OR_RETURN(sql::Row row, diff_.ReadRow(after_, *now_, cell, /*is_new=*/true));
      RETURN_IF_ERROR(sink_.OnRow({.table = now_, .after = std::move(row)}));
    }
    return absl::OkStatus();
  }

 private:
  using Partner = absl::StatusOr<std::optional<Cell>>;

  // SQLite overwrites overflow pages in place, so equal cells are not enough.
  bool IsUnchanged(const Cell& a, const Cell& b) const {
    return conversion_.keeps_records && a.rowid == b.rowid && a.size == b.size &&
           a.overflow == b.overflow && a.local == b.local &&
           (a.overflow == 0 || (diff_.marks_.Get(a.overflow) & kTouched) == 0);
  }

  sql::Row Convert(sql::Row row) const {
    if (conversion_.origins.empty()) return row;
    sql::Row converted;
    for (const std::optional<size_t>& origin : conversion_.origins) {
      const sql::Value& fill = now_->columns[converted.size()].fill;
      converted.push_back(origin ? std::move(row[*origin]) : sql::Value(fill));
    }
    return converted;
  }

  // Reads overflow pages only if the key reaches into them.
  absl::StatusOr<std::string> KeyOf(const Database& database, const TableShape& shape,
                                    const Cell& cell) {
    const auto last = std::find_first_of(shape.fields.rbegin(), shape.fields.rend(),
                                         shape.key.begin(), shape.key.end());
    const auto field_count = static_cast<size_t>(shape.fields.rend() - last);
    std::optional<sql::Row> row = DecodeRow(shape, cell.rowid, cell.local, field_count);
    if (row) return EncodeKey(shape, *row, cell.rowid);
    ASSIGN_OR_RETURN(const sql::Row whole, diff_.ReadRow(database, shape, cell, /*is_new=*/false));
    return EncodeKey(shape, whole, cell.rowid);
  }

  Partner Pair(size_t row, const Cell& partner) {
    if (is_paired_[row]) return DamagedPage(partner.page, "a key occurs twice");
    is_paired_[row] = true;
    next_ = row + 1;
    return std::optional(partner);
  }

  // Both trees are sorted by their rowids.
  Partner PairByRowid(const Cell& cell) {
    for (; next_ < rows_.size(); ++next_) {
      ASSIGN_OR_RETURN(const Cell other, rows_.At(next_));
      if (other.rowid == cell.rowid) return Pair(next_, other);
      if (other.rowid > cell.rowid) break;
    }
    return std::optional<Cell>();
  }

  Partner PairByKey(const Cell& cell) {
    if (rows_.size() == 0) return std::optional<Cell>();
    std::optional<Cell> next;
    if (next_ < rows_.size()) {
      ASSIGN_OR_RETURN(next, rows_.At(next_));
    }
    if (next && IsUnchanged(cell, *next)) return Pair(next_, *next);
    ASSIGN_OR_RETURN(const std::string key, KeyOf(before_, old_, cell));
    if (next) {
      ASSIGN_OR_RETURN(const std::string next_key, KeyOf(after_, *now_, *next));
      if (next_key == key) return Pair(next_, *next);
    }
    if (!std::exchange(is_indexed_, true)) RETURN_IF_ERROR(IndexUnpaired());
    const uint64_t hash = HashOf(key);
    for (auto entry = std::ranges::lower_bound(by_hash_, hash);
         entry != by_hash_.end() && *entry - hash < rows_.size(); ++entry) {
      ASSIGN_OR_RETURN(const Cell other, rows_.At(*entry - hash));
      ASSIGN_OR_RETURN(const std::string other_key, KeyOf(after_, *now_, other));
      if (other_key == key) return Pair(*entry - hash, other);
    }
    return std::optional<Cell>();
  }

  // The low bits are left free for the number of a row.
  uint64_t HashOf(const std::string& key) const {
    return std::hash<std::string>()(key) << std::bit_width(rows_.size());
  }

  absl::Status IndexUnpaired() {
    by_hash_.reserve(rows_.size() - next_);
    for (size_t i = next_; i < rows_.size(); ++i) {
      ASSIGN_OR_RETURN(const Cell cell, rows_.At(i));
      ASSIGN_OR_RETURN(const std::string key, KeyOf(after_, *now_, cell));
      by_hash_.push_back(HashOf(key) + i);
    }
    std::ranges::sort(by_hash_);
    rows_.BeginPass();
    return absl::OkStatus();
  }

  TreeDiff& diff_;
  const Database& before_;
  const Database& after_;
  const TableShape& old_;
  const Shape& now_;
  const Conversion& conversion_;
  ChangeSink& sink_;
  NewRows rows_;
  std::vector<bool> is_paired_;
  size_t next_ = 0;  // the likely partner of the next old row
  // The index is made when the order first fails, so exactly the rows before `next_` are paired.
  std::vector<uint64_t> by_hash_;
  bool is_indexed_ = false;
};

absl::StatusOr<std::vector<PageNumber>> TreeDiff::Touch(const Database& before,
                                                        const std::vector<PageNo>& changed) {
  std::vector<PageNumber> touched;
  is_schema_touched_ = false;
  for (const PageNo first : changed) {
    if (first.value() >= before.page_count()) continue;  // the old trees do not have it
    auto page = static_cast<PageNumber>(first.value() + 1);
    while (page != 0 && page <= before.page_count() && marks_.Get(page) != kTouched) {
      marks_.At(page) = kTouched;
      touched.push_back(page);
      ASSIGN_OR_RETURN(page,
                       before.has_pointer_map() ? before.MappedParent(page) : parents_.Get(page));
      is_schema_touched_ |= page == 1;
    }
  }
  return touched;
}

void TreeDiff::Untouch(const std::vector<PageNumber>& touched) {
  for (const PageNumber page : touched) marks_.At(page) = 0;
}

inline void TreeDiff::SetMark(PageNumber page, Mark mark) {
  uint8_t& marks = marks_.At(page);
  if ((marks & ~kTouched) == 0) marked_.push_back(page);
  marks |= mark;
}

void TreeDiff::ClearMarks() {
  for (const PageNumber page : marked_) marks_.At(page) &= kTouched;
  marked_.clear();
}

inline void TreeDiff::Note(const Database& database, PageNumber page, PageNumber parent) {
  if (!database.has_pointer_map() && page <= database.page_count()) parents_.At(page) = parent;
}

// Goes down both trees level by level, counted from the leaves, so that a new root shifts nothing.
absl::Status TreeDiff::FindShared(const Database& before, PageNumber old_root,
                                  const Database& after, PageNumber new_root) {
  struct Side {
    const Database& database;
    Mark mark;
    std::vector<PageNumber> pages;
    int height = 0;
  } sides[] = {{before, kInOld, {old_root}}, {after, kInNew, {new_root}}};
  for (Side& side : sides) {
    ASSIGN_OR_RETURN(side.height, HeightOf(side.database, side.pages[0]));
    SetMark(side.pages[0], side.mark);
  }
  for (int height = std::max(sides[0].height, sides[1].height); height > 0; --height) {
    for (Side& side : sides) {
      if (side.height < height) continue;
      for (const PageNumber page : std::exchange(side.pages, {})) {
        if (IsShared(page)) continue;
        ASSIGN_OR_RETURN(const Node node, side.database.ReadNode(page));
        if (node.is_leaf()) return DamagedPage(page, "it is a leaf above the lowest level");
        for (uint32_t i = 0; i <= node.cell_count(); ++i) {
          const PageNumber child = node.ChildAt(i);
          if (!CanBeChild(side.database, child)) return DamagedPage(page, "a child is invalid");
          if ((marks_.Get(child) & side.mark) != 0) return DamagedPage(child, "it is used twice");
          SetMark(child, side.mark);
          if (height > 1) side.pages.push_back(child);
        }
      }
    }
  }
  return absl::OkStatus();
}

uint32_t TreeDiff::PrefetchChildren(const Database& database, const Node& node,
                                    uint32_t first) const {
  const uint32_t end = std::min(first + kChildrenAhead, node.cell_count() + 1);
  std::vector<PageNo> pages;
  for (uint32_t i = first; i < end; ++i) {
    const PageNumber child = node.ChildAt(i);
    if (CanBeChild(database, child) && !IsShared(child)) pages.emplace_back(child - 1);
  }
  if (pages.size() > 1) database.Prefetch(pages);
  return end;
}

absl::Status TreeDiff::Descend(const Database& database, PageNumber page, int depth, bool is_new,
                               const Visit& visit) {
  if (depth == kMaxDepth) return DamagedPage(page, "its tree is too deep");
  const Mark visited = is_new ? kVisitedNew : kVisitedOld;
  if ((marks_.Get(page) & visited) != 0) return DamagedPage(page, "it is used twice");
  ASSIGN_OR_RETURN(const Node node, database.ReadNode(page));
  SetMark(page, visited);
  uint32_t prefetched = 0;
  for (uint32_t i = 0; i <= node.cell_count(); ++i) {
    if (!node.is_leaf()) {
      const PageNumber child = node.ChildAt(i);
      if (!CanBeChild(database, child)) return DamagedPage(page, "a child is invalid");
      if (is_new) Note(database, child, page);
      if (!IsShared(child)) {
        if (i >= prefetched) prefetched = PrefetchChildren(database, node, i);
        RETURN_IF_ERROR(Descend(database, child, depth + 1, is_new, visit));
      }
    }
    if (i == node.cell_count() || !node.has_rows()) continue;
    const std::optional<Cell> cell = node.CellAt(i);
    if (!cell) return DamagedPage(page, "a cell is malformed");
    if (is_new && cell->overflow != 0) Note(database, cell->overflow, page);
    RETURN_IF_ERROR(visit(*cell, i));
  }
  return absl::OkStatus();
}

absl::Status TreeDiff::Walk(const Database& database, PageNumber root, bool is_new,
                            const Visit& visit) {
  if (is_new) Note(database, root, 0);
  return IsShared(root) ? absl::OkStatus() : Descend(database, root, 0, is_new, visit);
}

absl::StatusOr<sql::Row> TreeDiff::ReadRow(const Database& database, const TableShape& shape,
                                           const Cell& cell, bool is_new) {
  std::string whole;
  if (cell.size > cell.local.size()) {
    whole = cell.local;
    const auto link = [&](PageNumber page, PageNumber parent) {
      if (is_new) Note(database, page, parent);
    };
    RETURN_IF_ERROR(database.ReadOverflow(cell, link, &whole));
  }
  std::optional<sql::Row> row =
      DecodeRow(shape, cell.rowid, whole.empty() ? cell.local : whole, shape.fields.size());
  if (!row) return DamagedPage(cell.page, Text("a row of table ", shape.name, " is malformed"));
  return *std::move(row);
}

absl::Status TreeDiff::ReadAll(const Database& database, const Tree& tree, const TakeRow& take) {
  RETURN_IF_ERROR(Walk(database, tree.root, /*is_new=*/true, [&](const Cell& cell, uint32_t) {
    absl::StatusOr<sql::Row> row = ReadRow(database, *tree.shape, cell, /*is_new=*/true);
    return row.ok() ? take(*std::move(row)) : row.status();
  }));
  ClearMarks();
  return absl::OkStatus();
}

absl::Status TreeDiff::NoteAll(const Database& database, const Tree& tree) {
  const Database::Link link = [&](PageNumber page, PageNumber parent) {
    Note(database, page, parent);
  };
  RETURN_IF_ERROR(Walk(database, tree.root, /*is_new=*/true, [&](const Cell& cell, uint32_t) {
    return database.ReadOverflow(cell, link, nullptr);
  }));
  ClearMarks();
  return absl::OkStatus();
}

absl::Status TreeDiff::Compare(const Database& before, const Tree& old, const Database& after,
                               const Tree& now, const Conversion& conversion, ChangeSink& sink) {
  if (old.root == 0) {
    return ReadAll(after, now, [&](sql::Row row) {
      return sink.OnRow({.table = now.shape, .after = std::move(row)});
    });
  }
  if (conversion.keeps_records) {
    if (old.root == now.root && marks_.Get(old.root) != kTouched) return absl::OkStatus();
    RETURN_IF_ERROR(FindShared(before, old.root, after, now.root));
  }
  Pairing pairing(this, before, old, after, now, conversion, sink);
  RETURN_IF_ERROR(Walk(after, now.root, /*is_new=*/true, [&](const Cell& cell, uint32_t index) {
    pairing.AddNew(cell, index);
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(Walk(before, old.root, /*is_new=*/false,
                       [&](const Cell& cell, uint32_t) { return pairing.TakeOld(cell); }));
  ClearMarks();
  return pairing.TellInserts();
}

}  // namespace sextant::changes
