// Reply: the responses to one request, and what they wait for.
//
// Nothing is sent before VDL has reached whatever the statements read at or wrote, so no client
// sees data that could still be lost. Nor is anything sent that was read from this node's pages,
// before it is proven that no other writer had taken over when the request came in.
#pragma once

#include <memory>
#include <optional>

#include "compute-node/sql/async.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/statement_io.h"

namespace sextant::sql {

class Reply {
 public:
  Reply(RequestContext& context, std::shared_ptr<ResponseSink> sink);

  ResultBuilder& results() { return results_; }

  // --- What the statements did
  // After a run of a statement. Returns whether it has committed something.
  bool NoteRun(const StatementKind& kind, bool was_in_transaction, int rc);
  void NoteWrite() { has_written_ = true; }
  void NoteShowsData() { shows_data_ = true; }
  void NoteSnapshot(Lsn snapshot) { snapshot_ = snapshot; }  // of time travel
  // All statements are one transaction that writes, so no row may leave before its commit.
  void HoldBack() { is_held_back_ = true; }
  // Whether the reply tells of data: by rows and counts, or by an error that depends on them.
  bool ShowsData() const;
  bool has_unconfirmed_commit() const { return first_commit_.has_value(); }
  // Forgets a run of the request of which nothing was sent or committed.
  void BeginAnew();

  // --- Sending
  bool IsFull() const;
  // Sends the rows so far if they may leave now, and fails if they are too many to be kept.
  Task<bool> Flush(sqlite3_stmt* stmt);
  // These two may turn a request that has succeeded into one that has failed.
  void RefuseOpenBatch();
  void WithholdIfSplit();
  Task<void> Finish();

 private:
  bool CheckSize(bool can_send);
  Task<bool> SendChunk();
  Task<bool> Send(Response response);
  // Until what was read and written may be shown. False: it cannot be, and the results are dropped.
  Task<bool> AwaitPresentable(run::WorkerPool* resume_on);
  Error PresentError(const absl::Status& status) const;
  Task<void> RollBackUnshown();
  Response MakeResponse(bool is_last);

  RequestContext& context_;
  Session& session_;
  const std::shared_ptr<ResponseSink> sink_;
  const size_t max_rows_;
  // What was appended above it was appended after the request came in.
  const Lsn head_before_;
  ResultBuilder results_;
  Lsn snapshot_;
  Lsn last_commit_;  // of the connection, when last looked at
  // The first statement whose commit is not known to be durable.
  std::optional<size_t> first_commit_;
  size_t begun_at_ = 0;  // the statement that began the last transaction
  size_t shown_ = 0;     // what was done by so many statements has been answered
  bool shows_data_ = false, has_written_ = false, is_held_back_ = false;
  bool is_current_ = false;  // this node was the writer after the request came in
  bool is_unshown_ = false;  // what the request read or did could not be shown
  bool is_client_gone_ = false;
};

}  // namespace sextant::sql
