// See part_reader.h.
#include "sql/changes/shards/part_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/delta.h"
#include "sql/shard/commit_marks.h"
#include "sql/shard/own_tables.h"
#include "sql/shard/shard_name.h"
#include "sql/sqlite/prepare_pointer.h"

namespace sextant::changes {
namespace {

constexpr size_t kOwnCacheBytes = 1 << 20;

// Of the record of a prepared commit (docs/design/formats.md).
constexpr uint32_t kBytesWithoutChanges = 36;

// Whether the outcome of a prepare is surely an abort, which writes only page one and the record.
bool IsAbort(const sql::PreparePointer& record, const std::vector<PageRedo>& redo) {
  return record.bytes > kBytesWithoutChanges && std::ranges::all_of(redo, [&](const PageRedo& r) {
           return r.page == PageNo(0) || r.page.value() >= record.first_page;
         });
}

// The row as shard::kSelectMap gives it. Empty: the table is no part of the map.
sql::Row MapRowOf(const TableShape& table, sql::Row row) {
  const sql::Value zero = int64_t{0};
  if (table.sql == shard::kVersionDefinition) return {zero, row.back(), zero, zero, zero, zero};
  if (table.sql == shard::kKeysDefinition) return {int64_t{2}, row[0], row[1], zero, zero, zero};
  if (table.sql != shard::kShardsDefinition) return {};
  row.insert(row.begin(), int64_t{1});
  return row;
}

}  // namespace

absl::StatusOr<Part> PartReader::Open(PageSource* source, Lsn commit, uint32_t page_bytes) {
  *this = PartReader();
  ASSIGN_OR_RETURN(follower_, RedoFollower::Open(source, commit,
                                                 {.page_bytes = page_bytes,
                                                  .cache_bytes = kOwnCacheBytes,
                                                  .scope = Scope::kOwnTables}));
  page_one_.assign(page_bytes, '\0');
  if (commit != Lsn()) {
    ASSIGN_OR_RETURN(const PageBytes stored, source->Read(commit, PageNo(0)));
    page_one_ = *stored;
  }
  RETURN_IF_ERROR(follower_->Copy(*this));
  return Finish(commit);
}

absl::StatusOr<Part> PartReader::Read(Lsn commit, const std::vector<PageRedo>& redo) {
  const std::optional<sql::PreparePointer> prepared = sql::PreparePointerIn(page_one_);
  for (const PageRedo& record : redo) {
    if (record.page != PageNo(0)) continue;
    RETURN_IF_ERROR(page::ApplyPayload(record.payload, record.is_full_image, &page_one_));
  }
  RETURN_IF_ERROR(follower_->Apply(commit, redo, *this));
  ASSIGN_OR_RETURN(Part part, Finish(commit));
  if (!prepared || part.is_prepare || !part.marks.empty() || IsAbort(*prepared, redo)) return part;
  return absl::FailedPreconditionError(
      Text("LSN ", commit, " is a part of a commit across shards, and its writer's release does ",
           "not say of which: run `sextant cluster upgrade`, and start again with a copy"));
}

absl::Status PartReader::OnRow(RowChange change) {
  const TableShape& table = *change.table;
  if (table.sql != shard::kDecisionsDefinition) {
    if (change.before) std::erase(map_rows_, MapRowOf(table, *std::move(change.before)));
    sql::Row row = change.after ? MapRowOf(table, *std::move(change.after)) : sql::Row();
    if (!row.empty()) map_rows_.push_back(std::move(row));
    layout_ = nullptr;
    return absl::OkStatus();
  }
  const auto* const value = change.after ? std::get_if<int64_t>(&change.after->back()) : nullptr;
  if (value == nullptr) return absl::OkStatus();
  const int64_t key = std::get<int64_t>(change.after->front());  // the rowid
  if (static_cast<size_t>(key) < shard::kMaxShards) marks_[key] = *value;
  if (const size_t joined = static_cast<size_t>(key) - shard::kFirstOriginRow;
      joined < shard::kMaxShards) {
    origins_[joined] = Lsn(*value);
    layout_ = nullptr;
  }
  return absl::OkStatus();
}

absl::StatusOr<Part> PartReader::Finish(Lsn commit) {
  if (layout_ == nullptr) {
    Layout layout{.origins = origins_};
    if (!map_rows_.empty()) {
      ASSIGN_OR_RETURN(layout.map, shard::ParseMap(map_rows_));
    }
    layout_ = std::make_shared<const Layout>(std::move(layout));
  }
  return Part{.lsn = commit,
              .marks = std::exchange(marks_, {}),
              .layout = layout_,
              .is_prepare = sql::PreparePointerIn(page_one_).has_value()};
}

}  // namespace sextant::changes
