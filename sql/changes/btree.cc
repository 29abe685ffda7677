// See btree.h.
#include "sql/changes/btree.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <utility>

#include "common/base/big_endian.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::changes {
namespace {

constexpr std::string_view kFileMagic("SQLite format 3\0", 16);
constexpr uint32_t kFileHeaderBytes = 100;
constexpr uint32_t kMinUsableBytes = 480;
constexpr uint64_t kMaxRecordBytes = (uint64_t{1} << 31) - 1;
constexpr uint64_t kLockByte = uint64_t{1} << 30;  // its page is never used
constexpr uint64_t kOverflowAhead = 64;
constexpr uint8_t kFieldBytes[] = {0, 1, 2, 3, 4, 6, 8, 8, 0, 0};  // by serial type

PageNumber PageNumberAt(std::string_view bytes, size_t at) {
  PageNumber number = 0;
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return __builtin_bswap32(number);
}

inline bool TakeVarint(std::string_view* in, uint64_t* value) {
  *value = 0;
  for (size_t i = 0; i < in->size(); ++i) {
    const auto byte = static_cast<uint8_t>((*in)[i]);
    *value = i == 8 ? *value << 8 | byte : *value << 7 | (byte & 0x7f);
    if (i < 8 && byte >= 0x80) continue;
    in->remove_prefix(i + 1);
    return true;
  }
  return false;
}

bool TakeValue(uint64_t type, std::string_view* in, sql::Value* value) {
  if (type == 10 || type == 11) return false;
  const uint64_t size = type < 10 ? kFieldBytes[type] : (type - 12) / 2;
  if (size > in->size()) return false;
  if (type >= 12) {
    std::string bytes(in->substr(0, size));
    *value = type % 2 == 1 ? sql::Value(std::move(bytes)) : sql::Blob{std::move(bytes)};
  } else if (type >= 8) {
    *value = static_cast<int64_t>(type - 8);
  } else if (type == 7) {
    const auto real = std::bit_cast<double>(GetBigEndian(*in, 0, size));
    *value = std::isnan(real) ? sql::Value() : real;
  } else if (type > 0) {
    const uint64_t unused_bits = 64 - 8 * size;
    *value = static_cast<int64_t>(GetBigEndian(*in, 0, size) << unused_bits) >> unused_bits;
  }
  in->remove_prefix(size);
  return true;
}

}  // namespace

absl::Status DamagedPage(PageNumber page, std::string_view what) {
  return absl::DataLossError(
      Text("page ", page, " of the database is damaged: ", what, ". Run PRAGMA integrity_check"));
}

absl::StatusOr<Node> Node::Parse(PageNumber number, PageBytes bytes, uint32_t usable) {
  Node node;
  node.page_ = std::string_view(*bytes).substr(0, usable);
  node.bytes_ = std::move(bytes);
  node.number_ = number;
  const uint32_t header = number == 1 ? kFileHeaderBytes : 0;
  node.kind_ = static_cast<uint8_t>(node.page_[header]);
  node.count_ = static_cast<uint32_t>(GetBigEndian(node.page_, header + 3, 2));
  node.pointers_ = header + (node.is_leaf() ? 8 : 12);
  const int tree = node.kind_ & ~kLeaf;
  if (tree != 2 && tree != 5) return DamagedPage(number, "it is not a b-tree page");
  if (node.pointers_ + 2 * node.count_ > usable) return DamagedPage(number, "too many cells");
  return node;
}

inline std::string_view Node::BytesOfCell(uint32_t index) const {
  const uint64_t offset = GetBigEndian(page_, pointers_ + 2 * index, 2);
  const bool is_inside = offset >= pointers_ + 2 * count_ && offset + 4 <= page_.size();
  return is_inside ? page_.substr(offset) : std::string_view();
}

PageNumber Node::ChildAt(uint32_t index) const {
  if (index == count_) return PageNumberAt(page_, pointers_ - 4);
  const std::string_view in = BytesOfCell(index);
  return in.empty() ? 0 : PageNumberAt(in, 0);
}

size_t Node::OffsetOfChild(uint32_t index) const {
  return index == count_ ? pointers_ - 4 : GetBigEndian(page_, pointers_ + 2 * index, 2);
}

std::optional<Cell> Node::CellAt(uint32_t index) const {
  std::string_view in = index < count_ ? BytesOfCell(index) : std::string_view();
  if (in.empty()) return std::nullopt;
  if (!is_leaf()) in.remove_prefix(sizeof(PageNumber));
  const bool has_rowid = (kind_ & kHasRowids) != 0;
  uint64_t size = 0;
  uint64_t rowid = 0;
  if (!TakeVarint(&in, &size) || size > kMaxRecordBytes) return std::nullopt;
  if (has_rowid && !TakeVarint(&in, &rowid)) return std::nullopt;
  const uint64_t usable = page_.size();
  const uint64_t most = has_rowid ? usable - 35 : (usable - 12) * 64 / 255 - 23;
  uint64_t local = size;
  if (size > most) {
    const uint64_t least = (usable - 12) * 32 / 255 - 23;
    local = least + (size - least) % (usable - 4);
    if (local > most) local = least;
  }
  if (local + (local < size ? sizeof(PageNumber) : 0) > in.size()) return std::nullopt;
  const PageNumber overflow = local < size ? PageNumberAt(in, local) : 0;
  return Cell{number_, static_cast<int64_t>(rowid), size, in.substr(0, local), overflow};
}

int64_t Node::SeparatorAt(uint32_t index) const {
  std::string_view in = BytesOfCell(index);
  in.remove_prefix(std::min(in.size(), sizeof(PageNumber)));
  uint64_t rowid = 0;
  TakeVarint(&in, &rowid);
  return static_cast<int64_t>(rowid);
}

std::string_view Node::EntryAt(uint32_t index) const {
  const std::optional<Cell> cell = CellAt(index);
  if (!cell.has_value()) return {};
  const size_t link_bytes = cell->local.size() < cell->size ? sizeof(PageNumber) : 0;
  return {BytesOfCell(index).data() + sizeof(PageNumber),
          cell->local.data() + cell->local.size() + link_bytes};
}

std::optional<int64_t> RowidOfEntry(const Cell& entry) {
  std::string_view in = entry.local;
  uint64_t header_size = 0;
  if (in.size() < entry.size || !TakeVarint(&in, &header_size) || header_size - 1 >= entry.size)
    return std::nullopt;
  const auto type = static_cast<uint8_t>(entry.local[header_size - 1]);
  if (type >= std::size(kFieldBytes) || kFieldBytes[type] > in.size()) return std::nullopt;
  in.remove_prefix(in.size() - kFieldBytes[type]);
  sql::Value value;
  TakeValue(type, &in, &value);
  const int64_t* const rowid = std::get_if<int64_t>(&value);
  return rowid != nullptr ? std::optional(*rowid) : std::nullopt;
}

absl::StatusOr<Database> Database::Open(PageView& view) {
  Database database;
  database.view_ = &view;
  ASSIGN_OR_RETURN(database.page_one_, view.Read(PageNo(0)));
  const std::string_view page = *database.page_one_;
  if (page.size() < kMinUsableBytes) return DamagedPage(1, "it is too short");
  if (page.find_first_not_of('\0') >= kFileHeaderBytes) return database;
  if (!page.starts_with(kFileMagic)) {
    return absl::FailedPreconditionError(
        "the volume holds no SQLite database, so it has no rows: use `sextant volume tail`");
  }
  const uint64_t page_bytes = GetBigEndian(page, 16, 2);
  database.usable_ = static_cast<uint32_t>(page.size() - GetBigEndian(page, 20, 1));
  database.page_count_ = PageNumberAt(page, 28);
  database.has_pointer_map_ = PageNumberAt(page, 52) != 0;
  if ((page_bytes == 1 ? 65536 : page_bytes) != page.size() || database.usable_ < kMinUsableBytes ||
      database.page_count_ == 0) {
    return DamagedPage(1, "its header gives a wrong size");
  }
  if (GetBigEndian(page, 56, 4) > 1) {
    return absl::UnimplementedError(
        "row changes are not available for a UTF-16 database: dump it and load it as UTF-8");
  }
  return database;
}

std::string_view Database::schema_root() const {
  return std::string_view(*page_one_).substr(kFileHeaderBytes);
}

absl::StatusOr<PageBytes> Database::Read(PageNumber page) const {
  if (page == 0 || page > page_count_) return DamagedPage(page, "it lies outside the file");
  ASSIGN_OR_RETURN(PageBytes bytes, view_->Read(PageNo(page - 1)));
  if (bytes->size() != page_one_->size()) return DamagedPage(page, "it has a wrong size");
  return bytes;
}

absl::StatusOr<PageNumber> Database::MappedParent(PageNumber page) const {
  if (page < 3 || page > page_count_) return 0;
  const PageNumber span = usable_ / 5 + 1;
  PageNumber map = (page - 2) / span * span + 2;
  if (map == kLockByte / page_one_->size() + 1) ++map;
  if (page <= map) return 0;
  ASSIGN_OR_RETURN(const PageBytes entries, Read(map));
  return PageNumberAt(*entries, size_t{5} * (page - map - 1) + 1);
}

absl::StatusOr<Node> Database::ReadNode(PageNumber page) const {
  ASSIGN_OR_RETURN(PageBytes bytes, Read(page));
  return Node::Parse(page, std::move(bytes), usable_);
}

absl::Status Database::ReadOverflow(const Cell& cell, const Link& link, std::string* record) const {
  const uint64_t capacity = usable_ - sizeof(PageNumber);
  PageNumber parent = cell.page;
  PageNumber page = cell.overflow;
  PageNumber landmark = 0;  // Brent's cycle detection
  uint64_t left = cell.size - cell.local.size();
  for (uint64_t step = 0; left > 0; ++step) {
    if (page == landmark || page == 0 || page > page_count_) {
      return DamagedPage(parent, "its overflow chain is broken");
    }
    if (std::has_single_bit(step)) landmark = page;
    link(page, parent);
    if (record == nullptr && left <= capacity) break;
    if (step % kOverflowAhead == 0 && left > capacity) {  // SQLite tries to keep a chain together
      std::vector<PageNo> ahead(
          std::min({kOverflowAhead, (left - 1) / capacity + 1, uint64_t{page_count_} - page + 1}));
      for (size_t i = 0; i < ahead.size(); ++i) ahead[i] = PageNo(page - 1 + i);
      Prefetch(ahead);
    }
    ASSIGN_OR_RETURN(const PageBytes bytes, Read(page));
    const uint64_t here = std::min(left, capacity);
    if (record != nullptr) record->append(*bytes, sizeof(PageNumber), here);
    left -= here;
    parent = std::exchange(page, PageNumberAt(*bytes, 0));
  }
  return absl::OkStatus();
}

std::optional<sql::Row> DecodeRow(const TableShape& shape, int64_t rowid, std::string_view record,
                                  size_t field_count) {
  std::string_view types = record;
  uint64_t header_size = 0;
  if (!TakeVarint(&types, &header_size)) return std::nullopt;
  if (header_size > record.size() || record.size() - header_size > types.size()) {
    return std::nullopt;
  }
  std::string_view values = record.substr(header_size);
  types.remove_suffix(values.size());
  sql::Row row(shape.columns.size());
  for (size_t field = 0; field < field_count; ++field) {
    const Column& column = shape.columns[shape.fields[field]];
    sql::Value& value = row[shape.fields[field]];
    if (uint64_t type = 0; types.empty()) {
      value = column.fill;
    } else if (!TakeVarint(&types, &type) || !TakeValue(type, &values, &value)) {
      return std::nullopt;
    }
    const int64_t* const integer = std::get_if<int64_t>(&value);
    if (integer && column.affinity == Affinity::kReal) value = static_cast<double>(*integer);
  }
  if (shape.rowid_column) row[*shape.rowid_column] = rowid;
  return row;
}

}  // namespace sextant::changes
