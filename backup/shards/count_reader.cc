// See count_reader.h.
#include "backup/shards/count_reader.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <numeric>
#include <utility>

#include "common/base/status.h"
#include "sql/shard/commit_counts.h"
#include "sql/shard/shard_name.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr size_t kSchemaVersionOffset = 40;

using TakeStoredRow = std::function<void(int64_t rowid, const sql::Row& row)>;

// The first `columns` of every row of a table with rowids.
absl::Status VisitRows(const changes::Database& database, changes::PageNumber page, size_t columns,
                       const TakeStoredRow& take, int depth = 0) {
  if (depth > changes::kMaxDepth) return changes::DamagedPage(page, "its b-tree is too deep");
  ASSIGN_OR_RETURN(const changes::Node node, database.ReadNode(page));
  if (!node.is_leaf()) {
    for (uint32_t i = 0; i <= node.cell_count(); ++i) {
      RETURN_IF_ERROR(VisitRows(database, node.ChildAt(i), columns, take, depth + 1));
    }
    return absl::OkStatus();
  }
  changes::TableShape shape{.columns = std::vector<changes::Column>(columns),
                            .fields = std::vector<size_t>(columns)};
  std::iota(shape.fields.begin(), shape.fields.end(), 0);
  for (uint32_t i = 0; i < node.cell_count(); ++i) {
    const std::optional<changes::Cell> cell = node.CellAt(i);
    if (!cell.has_value()) return changes::DamagedPage(page, "a cell is malformed");
    std::string record(cell->local);
    RETURN_IF_ERROR(database.ReadOverflow(
        *cell, [](changes::PageNumber, changes::PageNumber) {}, &record));
    const std::optional<sql::Row> row = changes::DecodeRow(shape, cell->rowid, record, columns);
    if (!row.has_value()) return changes::DamagedPage(page, "a row is malformed");
    take(cell->rowid, *row);
  }
  return absl::OkStatus();
}

int64_t IntegerOrZero(const sql::Value& value) {
  const int64_t* const integer = std::get_if<int64_t>(&value);
  return integer != nullptr ? *integer : 0;
}

absl::StatusOr<changes::PageNumber> FindTableOfCounts(const changes::Database& database) {
  constexpr size_t kRootColumn = 3, kSqlColumn = 4;
  const sql::Value definition = std::string(shard::kDecisionsDefinition);
  int64_t root = 0;
  if (database.page_count() == 0) return 0;
  RETURN_IF_ERROR(VisitRows(database, 1, kSqlColumn + 1, [&](int64_t, const sql::Row& row) {
    if (row[kSqlColumn] == definition) root = IntegerOrZero(row[kRootColumn]);
  }));
  return static_cast<changes::PageNumber>(root);
}

}  // namespace

// After a damaged chunk the replay repeats commits, which are known already.
void CountReader::Before(const LoggedCommit& commit) {
  if (!status_.ok() || replay_.lsn() < history_.end()) return;
  if (may_have_changed_) status_ = ReadCounts();
  history_.Add(replay_.lsn(), counts_);
  may_have_changed_ = std::ranges::any_of(commit.records, [this](const log::RecordView& record) {
    return pages_.contains(record.header.page);
  });
}

absl::Status CountReader::Finish() {
  RETURN_IF_ERROR(status_);
  if (replay_.lsn() < history_.end()) return absl::DataLossError("the log ends in a damaged chunk");
  RETURN_IF_ERROR(ReadCounts());
  history_.Add(replay_.lsn(), counts_);
  return absl::OkStatus();
}

absl::StatusOr<changes::PageBytes> CountReader::Read(PageNo page) {
  pages_.insert(page);
  ASSIGN_OR_RETURN(std::string bytes, replay_.ReadPage(page));
  return std::make_shared<const std::string>(std::move(bytes));
}

absl::Status CountReader::ReadCounts() {
  pages_.clear();
  counts_.clear();
  ASSIGN_OR_RETURN(const changes::PageBytes page_one, Read(sql::kPageOne));
  ASSIGN_OR_RETURN(const changes::Database database, changes::Database::Open(*this));
  const uint32_t version = sql::ReadBigEndian32(page_one->data() + kSchemaVersionOffset);
  if (std::exchange(schema_version_, version) != version) {
    ASSIGN_OR_RETURN(root_, FindTableOfCounts(database));
  }
  if (root_ == 0) return absl::OkStatus();
  return VisitRows(database, root_, /*columns=*/2, [this](int64_t rowid, const sql::Row& row) {
    const auto other = static_cast<size_t>(rowid - shard::kFirstCountRow);
    if (other >= shard::kMaxShards) return;
    counts_.resize(std::max(counts_.size(), other + 1));
    counts_[other] = IntegerOrZero(row[1]);
  });
}

}  // namespace sextant::backup
