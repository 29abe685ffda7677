// See rebuild_space.h.
#include "compute-node/sql/mysql/rebuild_space.h"

#include <algorithm>
#include <utility>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/space/space_check.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {
namespace {

int MeasureRowBytes(RequestContext& context, const std::string& table, int64_t* bytes) {
  SqliteQuery query(context.connection().db(),
                    "SELECT sum(payload) FROM dbstat('main') WHERE name = ?", {table});
  context.session().SetRunning(query.statement(), context.TimeLimit());
  if (query.Next()) *bytes = query.IntegerAt(0);
  context.session().SetRunning(nullptr);
  return query.code();
}

}  // namespace

bool MeasureTable(RequestContext& context, const std::string& table,
                  std::optional<bool>* is_large) {
  if (table.empty()) return true;
  const uint64_t small = context.options().small_table_bytes;
  SqliteQuery page(context.connection().db(),
                   "SELECT page_size FROM pragma_page_size CROSS JOIN pragma_page_count CROSS JOIN "
                   "dbstat('main') "
                   "WHERE page_size * page_count > ? AND name = ?",
                   {static_cast<int64_t>(std::min<uint64_t>(small, INT64_MAX)), table});
  uint64_t bytes = 0;
  context.session().SetRunning(page.statement(), context.TimeLimit());
  while (bytes <= small && page.Next()) bytes += page.IntegerAt(0);
  context.session().SetRunning(nullptr);
  // A table may hide dbstat, and then no short wait can be promised.
  *is_large = bytes > small || page.code() == SQLITE_ERROR;
  return page.code() == SQLITE_OK || page.code() == SQLITE_ERROR ||
         context.FailWithSqlite(page.code());
}

bool CheckRebuildSpace(RequestContext& context, const std::string& table) {
  Connection& connection = context.connection();
  if (table.empty() || connection.volume_file() == nullptr) return true;
  const compute::PageVolume& volume = connection.volume_file()->vfs().volume();
  const int64_t page_bytes = volume.geometry().page_bytes;
  const TransactionLimits& limits = connection.options().transaction;
  const auto large = static_cast<int64_t>(limits.large_bytes());
  int64_t pages = 0, free_pages = 0, bytes = 0;
  int rc = QueryOwnInteger(connection, "PRAGMA main.page_count", {}, &pages);
  if (rc == SQLITE_OK) {
    rc = QueryOwnInteger(connection, "PRAGMA main.freelist_count", {}, &free_pages);
  }
  // Only the rows' bytes count, because the copy is packed, and its indexes reuse the old pages.
  if (rc == SQLITE_OK && (pages - free_pages) * page_bytes > large) {
    rc = MeasureRowBytes(context, table, &bytes);
  }
  if (rc == SQLITE_ERROR) return true;  // A table of that name hides dbstat.
  if (rc != SQLITE_OK) return context.FailWithSqlite(rc);
  if (bytes <= large) return true;
  const uint64_t in_memory = std::min(limits.spill_bytes, limits.large_bytes() + MemoryShare(0));
  const int64_t added_pages = std::max<int64_t>(bytes / page_bytes - free_pages, 0);
  const absl::Status fits = CheckSpace(
      volume, {.temp_bytes = bytes - std::min<uint64_t>(bytes, in_memory),
               .written_pages = static_cast<uint64_t>(bytes / page_bytes),
               .database_pages = static_cast<uint64_t>(pages + added_pages),
               .use = added_pages > 0 ? compute::RoomUse::kGrows : compute::RoomUse::kReuses});
  if (fits.ok()) return true;
  Error error = ErrorFromStatus(fits, /*is_retriable=*/false);
  error.sqlite_code = SQLITE_FULL;
  return context.Fail(std::move(error));
}

}  // namespace sextant::sql
