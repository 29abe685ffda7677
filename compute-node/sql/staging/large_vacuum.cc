// See large_vacuum.h.
#include "compute-node/sql/staging/large_vacuum.h"

#include <string>

#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/sql_budget.h"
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

// Errors are left to the statement.
uint64_t BytesInUse(compute::PageVolume& volume) {
  const auto head = volume.OpenView(volume.head());
  if (!head.ok()) return 0;
  const absl::StatusOr<compute::PageRef> page_one = volume.ReadPage(**head, kPageOne);
  if (!page_one.ok() || !IsSqliteDatabase((*page_one)->bytes)) return 0;
  return CountUsedPages((*page_one)->bytes) * volume.geometry().page_bytes;
}

}  // namespace

bool IsLargeVacuum(Connection& connection, std::string_view sql) {
  if (connection.volume_file() == nullptr || connection.in_transaction() || !IsVacuumOfMain(sql)) {
    return false;
  }
  compute::PageVolume& volume = connection.volume_file()->vfs().volume();
  const uint64_t bytes = BytesInUse(volume);
  const bool lacks_memory = bytes > kNegligibleBytes &&
                            !HeapBudget().HasRoom(kCopiesInMemory * static_cast<int64_t>(bytes));
  // The result may be larger than what is in use now, and its redo larger still.
  return bytes > kMaxOrdinaryVacuumBytes || lacks_memory ||
         bytes > connection.options().transaction.max_unstaged_bytes ||
         absl::IsInvalidArgument(volume.CheckAppend(2 * bytes, {}));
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
  const absl::StatusOr<Lsn> commit = ReplaceDatabase(volume, copy, options);
  options.progress->EndLargeCommit();
  if (commit.ok()) connection_.file().SetPosition(*commit);
  return commit.status();
}

}  // namespace sextant::sql
