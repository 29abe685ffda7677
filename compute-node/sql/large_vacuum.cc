// See large_vacuum.h.
#include "compute-node/sql/large_vacuum.h"

#include <string>

#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/space_check.h"
#include "compute-node/sql/sql_budget.h"
#include "sql/sqlite/page_one.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// An ordinary VACUUM holds the compacted database in memory several times.
constexpr uint64_t kMaxOrdinaryVacuumBytes = 128 << 20;
constexpr int64_t kCopiesInMemory = 4;
constexpr uint64_t kNegligibleBytes = 1 << 20;

absl::Status UnreadableCopy(int rc) {
  return absl::UnavailableError(
      Text("cannot read the temporary copy of the database: ", sqlite3_errstr(rc)));
}

bool IsVacuumOfMain(std::string_view sql) {
  Lexer lexer(sql);
  if (!lexer.Take("VACUUM")) return false;
  if (lexer.Peek().CanBeName() && lexer.Next().FoldedName() != "main") return false;
  return lexer.Peek().kind == Token::kEnd || lexer.Peek().Is(";");
}

// The space for a copy of the pages in use, behind the database. Errors are left to the statement.
SpaceNeed EstimateSpace(compute::PageVolume& volume) {
  const auto head = volume.OpenView(volume.head());
  if (!head.ok()) return {};
  const absl::StatusOr<compute::PageRef> page_one = volume.ReadPage(**head, kPageOne);
  if (!page_one.ok() || !IsSqliteDatabase((*page_one)->bytes)) return {};
  return SpaceForCopy((*page_one)->bytes, CountUsedPages((*page_one)->bytes), /*roots=*/0);
}

}  // namespace

bool IsLargeVacuum(Connection& connection, std::string_view sql) {
  if (connection.volume_file() == nullptr || connection.in_transaction() || !IsVacuumOfMain(sql)) {
    return false;
  }
  compute::PageVolume& volume = connection.volume_file()->vfs().volume();
  const SpaceNeed copy = EstimateSpace(volume);
  const uint64_t bytes = copy.written_pages * volume.geometry().page_bytes;
  const bool lacks_memory = bytes > kNegligibleBytes &&
                            !HeapBudget().HasRoom(kCopiesInMemory * static_cast<int64_t>(bytes));
  // The result may be larger than what is in use now, and its redo larger still. A staged commit
  // would move it behind the end of the database, and so make the database longer.
  const bool may_spill = 2 * bytes > connection.options().spill_bytes;
  return bytes > kMaxOrdinaryVacuumBytes || lacks_memory ||
         absl::IsInvalidArgument(volume.CheckAppend(2 * bytes, {})) ||
         (may_spill && CheckSpace(volume, copy).ok());
}

LargeVacuum::LargeVacuum(Connection* connection)
    : connection_(*connection), vfs_(connection->volume_file()->vfs()) {
  vfs_.SetVacuumCopy(&file_);
}

LargeVacuum::~LargeVacuum() {
  sqlite3_finalize(statement_);
  connection_.EndVacuumInto();
  vfs_.SetVacuumCopy(nullptr);
}

int LargeVacuum::Copy(const std::function<void(sqlite3_stmt*)>& running) {
  const std::string sql = Text("VACUUM INTO '", VolumeVfs::kVacuumCopyName, "'");
  int rc = connection_.BeginVacuumInto();
  if (rc == SQLITE_OK) rc = file_.Create();
  if (rc == SQLITE_OK)
    rc = sqlite3_prepare_v2(connection_.db(), sql.c_str(), -1, &statement_, nullptr);
  if (rc != SQLITE_OK) return rc;
  running(statement_);
  connection_.Step(statement_);
  running(nullptr);
  return sqlite3_reset(statement_);
}

absl::Status LargeVacuum::Install(StagingOptions options) {
  options.progress = &connection_.file().progress();
  compute::PageVolume& volume = vfs_.volume();
  const uint32_t page_bytes = volume.geometry().page_bytes;
  DatabaseCopy copy;
  copy.is_shard = connection_.facts().is_sharded;
  copy.read = [this, page_bytes](PageNo page) -> absl::StatusOr<std::string> {
    std::string bytes(page_bytes, '\0');
    const int rc = file_.Read(page.value() * page_bytes, &bytes);
    if (rc != SQLITE_OK) return UnreadableCopy(rc);
    return bytes;
  };
  ASSIGN_OR_RETURN(const Lsn commit, ReplaceDatabase(volume, copy, options));
  connection_.file().SetPosition(commit);
  return absl::OkStatus();
}

}  // namespace sextant::sql
