// See schema_note.h. Pages: https://www.sqlite.org/fileformat2.html, sections 1.3 and 1.6.
#include "sql/changes/schema_note.h"

#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/big_endian.h"
#include "common/base/status.h"

namespace sextant::changes {
namespace {

constexpr size_t kSchemaVersionOffset = 40, kTreeOfPageOne = 100;
// The mark and four numbers fill the bytes that SQLite reserves for expansion.
constexpr size_t kPointerOffset = 72;
constexpr std::string_view kNoteMark = "SxE1";
enum PointerField : size_t { kVersionField = 76, kPageField = 80, kAtField = 84, kSizeField = 88 };

void SetNumber(size_t offset, uint64_t number, std::string* page) {
  for (size_t i = 0; i < 4; ++i) (*page)[offset + i] = static_cast<char>(number >> (24 - 8 * i));
}

}  // namespace

std::string EncodeEdits(const sql::SchemaEdits& edits) {
  std::string note;
  for (const auto& [table, column, new_name] : edits) {
    note.append(table + '\0').append(column + '\0').append(new_name + '\0');
  }
  return note;
}

// Between the pointers and the cells, or in a free block behind its four bytes of links.
std::optional<size_t> FindUnusedBytes(PageNo number, std::string_view page, size_t bytes) {
  constexpr char kTableLeaf = 0x0d;
  const size_t header = number == PageNo(0) ? kTreeOfPageOne : 0;
  const bool is_leaf = page[header] == kTableLeaf;
  if (!is_leaf && header == 0) return std::nullopt;
  const size_t gap = header + (is_leaf ? 8 : 12) + size_t{2} * GetBigEndian(page, header + 3, 2);
  const size_t cells = (GetBigEndian(page, header + 5, 2) + 0xffff) % 0x10000 + 1;  // 0 means 65536
  if (gap + bytes <= cells && cells <= page.size()) return gap;
  for (size_t block = GetBigEndian(page, header + 1, 2), last = 0;
       block > last && block + 4 + bytes <= page.size();
       last = block, block = GetBigEndian(page, block, 2)) {
    if (GetBigEndian(page, block + 2, 2) >= 4 + bytes) return block + 4;
  }
  return std::nullopt;
}

void PointToNote(uint32_t schema_version, PageNo page, size_t offset, std::string_view note,
                 std::string* page_one) {
  page_one->replace(kPointerOffset, kNoteMark.size(), kNoteMark);
  SetNumber(kVersionField, schema_version, page_one);
  SetNumber(kPageField, page.value(), page_one);
  SetNumber(kAtField, offset, page_one);
  SetNumber(kSizeField, note.size(), page_one);
}

uint32_t SchemaVersionOf(std::string_view page_one) {
  return GetBigEndian(page_one, kSchemaVersionOffset, 4);
}

// Later commits keep the pointer, and an import may bring one. So the commit must have changed the
// schema, from the version that the pointer names.
absl::StatusOr<std::optional<sql::SchemaEdits>> ReadSchemaNote(PageView& before, PageView& after) {
  ASSIGN_OR_RETURN(const PageBytes old_one, before.Read(PageNo(0)));
  ASSIGN_OR_RETURN(const PageBytes one, after.Read(PageNo(0)));
  const uint32_t version = SchemaVersionOf(*old_one);
  if (one->compare(kPointerOffset, kNoteMark.size(), kNoteMark) != 0 ||
      GetBigEndian(*one, kVersionField, 4) != version || SchemaVersionOf(*one) == version) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(const PageBytes page, after.Read(PageNo(GetBigEndian(*one, kPageField, 4))));
  const size_t offset = GetBigEndian(*one, kAtField, 4);
  if (offset > page->size()) return std::nullopt;
  const std::vector<std::string> names =
      absl::StrSplit(page->substr(offset, GetBigEndian(*one, kSizeField, 4)), '\0');
  sql::SchemaEdits edits;
  for (size_t i = 0; i + 3 < names.size(); i += 3) {
    edits.push_back({names[i], names[i + 1], names[i + 2]});
  }
  return edits;
}

}  // namespace sextant::changes
