// What a SQL request and its answers are, apart from any wire format.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/auth/role.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"
#include "sql/request/database_settings.h"
#include "sql/request/outcome.h"
#include "sql/request/value.h"
#include "sql/text/statement_kind.h"

namespace sextant::mysql {
struct ParsedStatement;
}  // namespace sextant::mysql
namespace sextant::shard {
struct Orders;
struct StepCall;
}  // namespace sextant::shard

namespace sextant::sql {

struct LockCall;
struct LockQuestion;

// The numbers are sent.
enum class Isolation : uint8_t { kSerializable = 0, kRepeatableRead = 1, kReadCommitted = 2 };

// Marks a statement of a MySQL client. Its result has a WriteReport, and names the tables of
// columns.
struct MysqlMode {
  bool keeps_zero_id = false;        // sql_mode NO_AUTO_VALUE_ON_ZERO
  std::optional<bool> foreign_keys;  // whether this statement checks them; unset: as the session
  Isolation isolation = Isolation::kSerializable;  // counts only with the setting mysql_isolation
  // Its text in MySQL's dialect, if the node is to translate it with the schema.
  std::string source;
  bool is_definition = false;  // `sql` changes the schema, in MySQL's clauses and SQLite's tokens
  std::string database;        // the name by which `source` may call this database; empty: main
  std::shared_ptr<const mysql::ParsedStatement> parsed;  // of `source`; may be null; not sent
  uint32_t modes = 0;  // for the translation of `source`: bits of frontend/dialect/sql_mode.h
};

struct Statement {
  std::string sql;
  std::vector<Value> parameters;                                // ?1, ?2, ...
  std::vector<std::pair<std::string, Value>> named_parameters;  // with or without ":", "@", "$"
  bool is_script = false;  // any number of statements, separated by semicolons; no parameters
  bool is_only_described = false;  // not run: its result has a description, and columns
  StatementKind kind;              // of its first statement, once it is outlined (outline.h)
  std::optional<MysqlMode> mysql;
  std::shared_ptr<const shard::Orders> orders;  // from a router, with a write
  std::shared_ptr<const shard::StepCall> step;  // in place of `sql`
  std::shared_ptr<const LockCall> lock_call;    // likewise
};

// A router's request is for one shard, which does not route it again.
struct ShardTarget {
  VolumeId volume;              // 0: that of the node
  int64_t version = 0;          // not 0: the shard checks that its map has this version
  bool has_progressed = false;  // the router's client has taken many rows since the last request
};

// The client of a session. An edge sends it with each request (ProxiedClient in sql.proto).
struct ClientIdentity {
  uint32_t session_id = 0;
  std::string user, address, protocol;
  uint64_t key = 0;  // when it changes, the node forgets the previous client
};

struct Request {
  uint64_t id = 0;  // echoed
  std::vector<Statement> statements;
  bool is_atomic = false;  // one transaction around all of them
  // For all that it waits for, together: a thread, the write lock, its commit. Zero: the default.
  absl::Duration timeout;
  // Since when it waits; unset: since SqlExecutor::StartClock.
  std::optional<Instant> waits_since;
  Lsn min_lsn;                       // answer at this read point or above
  size_t max_rows_per_response = 0;  // 0: the default
  // The client takes a row so large: a message of gRPC, less what is around the row.
  size_t max_row_bytes = (16 << 20) - 4096;
  // The write lock is not released between its statements, so nobody writes between a COMMIT and
  // the next BEGIN.
  bool keeps_write_lock = false;
  // Read as of then; at most one.
  std::optional<Lsn> as_of_lsn;
  std::optional<absl::Time> as_of_time;
  // Its client was in a transaction that went with another session.
  bool has_lost_transaction = false;
  auth::Role role = auth::Role::kAdmin;  // of the user who asks
  bool manages_users = false;    // it works on the table of users (common/auth/user_table.h)
  std::string ends_sessions_of;  // with manages_users: the user who is removed or changed
  // For each statement. Zero: no limit. Unset: the limit of the session, or else of the node.
  std::optional<absl::Duration> max_execution_time;
  std::optional<ClientIdentity> on_behalf_of;
  std::optional<ShardTarget> shard;
};

struct Column {
  std::string name;
  std::string declared_type;     // empty for an expression
  std::string table;             // only with MysqlMode; empty for an expression
  std::string origin;            // its name in that table, if that differs
  std::string table_alias = {};  // the statement's name for that table, if that differs
  bool is_not_null = false;      // these three: only with MysqlMode; false: it is not known
  bool is_primary_key = false;
  bool is_auto_increment = false;

  const std::string& visible_table() const { return table_alias.empty() ? table : table_alias; }
};
// What MySQL reports of a statement beyond the number of changes. Triggers do not count.
struct WriteReport {
  int64_t updated = 0;              // rows, also by an upsert
  int64_t unchanged = 0;            // those of them that kept all their values
  int64_t replaced = 0;             // rows that REPLACE deleted
  int64_t generated_id = 0;         // the first; 0: none
  int64_t last_id = 0;              // of the last row written to an AUTOINCREMENT table
  std::optional<int64_t> named_id;  // by LAST_INSERT_ID(x)
};
struct Description {
  std::vector<std::string> parameters;  // their names, ":a"; empty: it has none
  bool is_explain = false;
  bool is_read_only = false;
};
struct StatementResult {
  std::vector<Column> columns;
  std::vector<Row> rows;
  int64_t changes = 0;
  int64_t last_insert_rowid = 0;
  bool is_continuation = false;  // more rows of the last result sent before
  std::string warning;           // of a statement that had no effect
  std::optional<Description> description;
  std::optional<WriteReport> report;
};

// Where a compute node is reached.
struct NodeAddress {
  std::string node;
  std::string address;  // HOST:PORT
};
struct Error {
  absl::StatusCode code = absl::StatusCode::kUnknown;
  int sqlite_code = 0;  // extended; 0 when it is not SQLite's error
  std::string message;
  Outcome outcome = Outcome::kNotCommitted;
  bool is_retriable = false;  // the same request may succeed later, unchanged
  size_t statement_index = 0;
  bool is_nothing_done = false;        // nor by the statements before, for this node only reads
  std::optional<NodeAddress> writer;   // who writes then
  bool ends_session = false;           // the session was killed, or its user was revoked
  uint16_t mysql_number = 0;           // 0: the codes decide it
  bool is_queue_timeout = false;       // the request timed out before a worker began it; not sent
  bool is_write_lock_timeout = false;  // ClientSession adds the holder to the message; not sent
  std::shared_ptr<const LockQuestion> lock_question = {};  // whose answer the statement needs
};
// An error that is not SQLite's; nothing was committed.
Error ErrorFromStatus(const absl::Status& status, bool is_retriable);
// Carry an Error through code that returns absl::Status, within one process.
absl::Status ToStatus(const Error& error);
Error ToError(const absl::Status& status);

// A client makes progress, which renews its transaction's snapshot, when it takes a response with
// so many rows, or one that is not the last. A transaction that is merely polled gets neither.
inline constexpr size_t kManyRows = 200;

struct Response {
  uint64_t id = 0;
  std::vector<StatementResult> results;
  std::optional<Error> error;
  Lsn position;  // the session's LSN token: its last commit, or the snapshot it read
  bool in_transaction = false;
  bool is_last = false;
  Lsn snapshot;  // with as_of: the commit that was read at
  bool is_rolled_back =
      false;  // in_transaction, but nothing of it is left: Session::why_rolled_back
  size_t statements_done = 0;  // and durable, as far as they committed
  bool has_state = false;      // of the session: settings, temporary tables, attached databases
  uint32_t session_id = 0;
  DatabaseSettings settings;
  uint32_t idle_limit_ms = 0;         // only for a router, as in sql.proto
  bool is_only_serializable = false;  // the session ignores MysqlMode::isolation
};

// Where the answers of a request go.
class ResponseSink {
 public:
  virtual ~ResponseSink() = default;
  // Sends one response; calls `sent` once, with false if the client is gone. Never called again
  // before.
  virtual void Send(Response response, std::function<void(bool)> sent) = 0;
  // One response only, and the session ends with it: no transaction may be left open.
  virtual bool is_one_shot() const = 0;
  // The client takes nothing for too long while it holds a transaction: end its call.
  virtual void Abort() = 0;
};

}  // namespace sextant::sql
