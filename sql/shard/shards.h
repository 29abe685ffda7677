// Shards is what the router of one client needs of a database's shards: statements on some of
// them, and the end of a transaction. Real writers implement it, and so do SQLite files in tests.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "sql/request/types.h"
#include "sql/shard/shard_map.h"

namespace sextant::shard {

enum class Scope {
  // One call. Several statements are one transaction. What it commits is durable when answered.
  kAlone,
  // Reads at one moment of all shards. The first such call chooses it, and EndCut forgets it.
  kCut,
  // The session's transaction. A shard joins with its first call, and stays until the end.
  // If a cut is open, what was read at it becomes part of the transaction.
  kTransaction,
};

struct Reply;

// The rest of a query's rows, which wait on its shard. If other calls need the shard meanwhile, the
// rows wait in a temporary file. It does not outlive its transaction or cut, and may be destroyed
// before its end.
class MoreRows {
 public:
  virtual ~MoreRows() = default;
  // One result with the next rows, or an error. Only while the last reply has `has_more`.
  virtual Reply Next() = 0;
};

struct Call {
  ShardNumber shard = {};
  std::vector<sql::Statement> statements;  // run in order, up to the first that fails
  // If not 0, the call has Scope::kAlone and one statement. The shard then does the work of
  // kExpectVersion with this version, and of kSelectVerdict, by itself (guard.h).
  int64_t version = 0;
  // Not null: the last statement is a query whose rows may come in parts. This then gets the rest.
  std::unique_ptr<MoreRows>* more = nullptr;
};

struct Reply {
  std::vector<sql::StatementResult> results;  // one for each statement that succeeded
  std::optional<sql::Error> error;
  // With an error in Scope::kTransaction: it cannot go on, and the router calls Rollback.
  bool is_transaction_lost = false;
  bool has_state = false;  // as in sql::Response
  bool has_more = false;   // of the last result's rows; only with Call::more
};

// The methods block, and one thread calls them at a time. The destructor rolls back.
class Shards {
 public:
  virtual ~Shards() = default;

  // Precedes the calls for a client's request. Its role, identity, time limits and manages_users
  // hold for them on every shard. The reference is valid until the request is answered.
  virtual void BeginRequest(const sql::Request& request) = 0;
  // A transaction is idle on its shards only while its client is. At first, the client is.
  virtual void NoteClient(bool is_idle) {}
  // The client has taken many rows, which renews the transaction's snapshot on every shard.
  virtual void NoteProgress() {}
  // Precedes the first call to a shard other than 0, and follows every change of the map.
  virtual void UseMap(const ShardMap& map) = 0;

  // The calls name different shards, in rising order, and may run at once. One reply for each.
  virtual std::vector<Reply> Run(Scope scope, std::vector<Call> calls) = 0;
  // A call of Scope::kAlone in steps, of which only the last may block. False: it was not sent.
  virtual bool SendAhead(Call call) = 0;
  // Whether that call has succeeded within `patience`. It does not wait for a write.
  virtual bool AwaitAhead(absl::Duration patience) = 0;
  virtual Reply ReceiveAhead() = 0;
  virtual void EndCut() = 0;
  // The transaction that follows takes no write lock while it uses one shard.
  virtual void BeginConcurrent() {}
  // It takes its write lock with the next call.
  virtual void EndConcurrent() {}
  // On all shards that have joined, or on none. In any case the transaction and the cut are over.
  virtual std::optional<sql::Error> Commit() = 0;
  virtual void Rollback() = 0;

  // Replaces the session's settings, such as PRAGMA foreign_keys = ON. Each shard runs them before
  // its next call, and before it joins a transaction. Never called inside one.
  virtual void UseSettings(std::vector<sql::Statement> settings) = 0;

  // On a session of shard 0 that is used for nothing else, and lasts while it holds named locks.
  // Interrupt does not stop it.
  virtual Reply RunLockCall(sql::Statement call) = 0;

  // From any thread: stops calls with the error `why`, until it is called with OK.
  virtual void Interrupt(const absl::Status& why) {}
};

}  // namespace sextant::shard
