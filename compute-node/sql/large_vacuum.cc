// See large_vacuum.h.
#include "compute-node/sql/large_vacuum.h"

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/sql_budget.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/sqlite_query.h"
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

// The bytes of the pages that are in use. Errors are left to the statement.
uint64_t UsedBytes(compute::PageVolume& volume) {
  const auto head = volume.OpenView(volume.head());
  if (!head.ok()) return 0;
  const absl::StatusOr<compute::PageRef> page_one = volume.ReadPage(**head, kPageOne);
  if (!page_one.ok() || !IsSqliteDatabase((*page_one)->bytes)) return 0;
  const std::string& bytes = (*page_one)->bytes;
  const uint64_t pages = DatabasePages(bytes);
  return (pages - std::min(pages, CountFreePages(bytes))) * bytes.size();
}

}  // namespace

bool IsLargeVacuum(Connection& connection, std::string_view sql) {
  if (connection.volume_file() == nullptr || connection.in_transaction() || !IsVacuumOfMain(sql)) {
    return false;
  }
  compute::PageVolume& volume = connection.volume_file()->vfs().volume();
  const uint64_t bytes = UsedBytes(volume);
  const bool lacks_memory = bytes > kNegligibleBytes &&
                            !HeapBudget().HasRoom(kCopiesInMemory * static_cast<int64_t>(bytes));
  // The result may be larger than what is in use now, and its redo larger still.
  return bytes > kMaxOrdinaryVacuumBytes || lacks_memory ||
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

absl::StatusOr<std::vector<PageNo>> LargeVacuum::ReadRoots() const {
  SqliteDatabase db;
  const int rc =
      OpenSqlite(VolumeVfs::kVacuumCopyName, SQLITE_OPEN_READONLY, &db, vfs_.name().c_str());
  if (rc != SQLITE_OK) return UnreadableCopy(rc);
  SqliteQuery query(db.get(), "SELECT rootpage FROM sqlite_schema WHERE rootpage > 0");
  std::vector<PageNo> roots;
  while (query.Next()) roots.emplace_back(static_cast<uint64_t>(query.IntegerAt(0)) - 1);
  if (query.code() != SQLITE_OK) return UnreadableCopy(query.code());
  return roots;
}

absl::Status LargeVacuum::Install(const ReplaceOptions& options) {
  compute::PageVolume& volume = vfs_.volume();
  const uint32_t page_bytes = volume.geometry().page_bytes;
  DatabaseCopy copy;
  copy.is_shard = connection_.facts().is_sharded;
  ASSIGN_OR_RETURN(copy.roots, ReadRoots());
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
