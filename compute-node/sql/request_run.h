// RequestRun: one request on one session, from its first statement to its last response.
//
// It is a coroutine, so waiting holds no thread. That includes most waits for a page. SQLite cannot
// suspend a statement, so the read of a missing page fails, SQLite rolls back, and the request runs
// again when the page has come. A write also waits for the pages that scouts find. A request that
// misses too often waits in SQLite.
//
// Thread-safety: none; it runs on one thread at a time. SQL runs only on the executor's pool,
// except what Session::runs_here() tries.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "compute-node/sql/async.h"
#include "compute-node/sql/dispatcher.h"
#include "compute-node/sql/reply.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/shard/shard_participation.h"
#include "compute-node/transactions/lock_table.h"

namespace sextant::sql {

class RequestRun {
 public:
  RequestRun(Session& session, Request request, std::shared_ptr<ResponseSink> sink)
      : session_(session),
        context_(session, std::move(request), sink->is_one_shot()),
        reply_(context_, std::move(sink)),
        shard_(context_, reply_),
        dispatcher_(context_, reply_, shard_) {}

  // Call once.
  Task<void> Run();

 private:
  // Where the request stands.
  struct Position {
    size_t index = 0;                        // of the statement
    std::optional<std::string_view> script;  // the rest of it, once it is begun
    // What was there before it; only set where a transaction may begin again.
    size_t results = 0;
    Connection::Writes writes;
  };

  // One run of the request. It may ask for another, with kMissedPage or kNeedsWorker.
  Task<void> RunStatements();
  Task<bool> RunAll();
  Task<bool> RunNext(Position* at);
  void Settle(const Statement& statement);
  Position MarkRestart(Position at);
  // False: the transaction has failed otherwise than by giving way, or its wait has.
  Task<bool> Restart(const Position& mark);
  Task<bool> RunAtomic();
  bool GoBack();

  Task<void> RunQuickRead();
  bool IsRestartableWrite() const;
  Task<void> RunRestartableWrite();
  void BeginAnew(SessionFile::OnMiss on_miss);
  // False: the pages have not come. Unless the error is set, a run that waits for pages follows.
  Task<bool> AwaitMissedPage(PageNo missed, run::WorkerPool* resume_on,
                             std::vector<PageNo> others = {});
  // The same for all pages that scouts find for a write. They are added to `*found`.
  Task<bool> AwaitPagesOfWrite(PageNo missed, size_t* found);

  const Request& request() const { return context_.request(); }
  Connection& connection() const { return session_.connection(); }
  ReadFailure& read_failure() const { return connection().file().read_failure(); }

  Session& session_;
  RequestContext context_;
  Reply reply_;
  ShardParticipation shard_;
  Dispatcher dispatcher_;
  // The locks of the statements at which the transaction has given way, by their results' places.
  std::map<size_t, std::vector<LockRequest>> contested_locks_;
  Ticket ticket_;  // This is valid while there are such locks.
};

}  // namespace sextant::sql
