// See reply.h.
#include "compute-node/sql/reply.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/write_access.h"

namespace sextant::sql {
namespace {

uint32_t IdleLimitMs(const SqlOptions& options) {
  const absl::Duration limit = std::min(options.idle_write_limit, options.idle_read_limit);
  return static_cast<uint32_t>(std::clamp<int64_t>(absl::ToInt64Milliseconds(limit), 1, INT32_MAX));
}

}  // namespace

Reply::Reply(RequestContext& context, std::shared_ptr<ResponseSink> sink)
    : context_(context),
      session_(context.session()),
      sink_(std::move(sink)),
      max_rows_(context.request().max_rows_per_response > 0
                    ? context.request().max_rows_per_response
                    : context.options().max_rows_per_response),
      head_before_(context.executor().engine().head()),
      last_commit_(context.connection().file().last_commit()) {}

bool Reply::NoteRun(const StatementKind& kind, bool was_in_transaction, int rc) {
  const Lsn commit = context_.connection().file().last_commit();
  const bool has_committed = std::exchange(last_commit_, commit) != commit;
  if (has_committed && !first_commit_.has_value()) first_commit_ = context_.statement_index();
  if (!was_in_transaction && session_.in_transaction()) begun_at_ = context_.statement_index();
  // That a transaction has ended well says that all of it stands, what it read as well.
  const bool has_ended = was_in_transaction && !session_.in_transaction() && rc == SQLITE_OK &&
                         kind.verb != Verb::kRollback;
  // What could not read shows nothing but what it gave before.
  const bool has_read = !kind.controls() && (!IsFileFailure(rc) || results_.rows() > 0);
  shows_data_ |= has_committed || has_ended || has_read;
  return has_committed;
}

bool Reply::ShowsData() const {
  const std::optional<Error>& error = context_.error();
  return shows_data_ || (error && error->sqlite_code != 0 && !IsFileFailure(error->sqlite_code));
}

void Reply::BeginAnew() {
  context_.error().reset();
  context_.BeginRerun();
  context_.SetStatementIndex(0);
  results_.Clear();
  shows_data_ = false;
}

bool Reply::IsFull() const {
  return results_.rows() >= max_rows_ || results_.bytes() >= context_.options().max_response_bytes;
}

// Rows of a write that commits by itself must not leave before the commit is durable.
Task<bool> Reply::Flush(sqlite3_stmt* stmt) {
  const bool commits_itself =
      sqlite3_stmt_readonly(stmt) == 0 &&
      (!session_.in_transaction() || context_.connection().file().is_statement_alone());
  const bool can_send = !context_.is_one_shot() && !is_held_back_ && !commits_itself;
  bool may_go_on = CheckSize(can_send);
  if (may_go_on && can_send) may_go_on = co_await SendChunk();
  co_return may_go_on;
}

// Whether a response can carry what there is. A single row is as large as it is.
bool Reply::CheckSize(bool can_send) {
  const bool is_row = can_send || results_.rows() == 1;
  const size_t of_row = context_.request().max_row_bytes;
  const size_t most = is_row ? of_row : std::min(context_.options().max_buffered_bytes, of_row);
  if (results_.bytes() <= most) return true;
  results_.DropRows();
  return context_.Check(absl::ResourceExhaustedError(
      is_row ? Text("a row is larger than the ", most,
                    " bytes that this client accepts: read its values in parts, with substr()")
             : Text("the result is larger than ", most,
                    " bytes, and cannot be sent in parts: read it in a session, outside atomic "
                    "requests")));
}

Task<bool> Reply::SendChunk() {
  const bool is_presentable = co_await AwaitPresentable(&context_.pool());
  if (!is_presentable) {
    context_.error()->statement_index = context_.statement_index();
    co_return false;
  }
  context_.SetMayGiveWay(false);
  first_commit_.reset();  // it is durable
  shown_ = context_.statement_index();
  Response response = MakeResponse(/*is_last=*/false);
  response.results = results_.TakeChunk();
  // Whoever takes no rows must not keep the others from writing, or old versions from being
  // collected.
  auto is_sent = std::make_shared<std::atomic<bool>>(false);
  const auto disconnect = [is_sent, weak = std::weak_ptr(sink_)] {
    const auto sink = weak.lock();
    if (sink != nullptr && !is_sent->load()) sink->Abort();
  };
  context_.pool().After(session_.IdleLimit(), disconnect);
  session_.WhenKilled(disconnect);
  const bool ok = co_await Send(std::move(response));
  is_sent->store(true);
  if (ok) context_.connection().file().RenewSnapshot();
  context_.connection().file().progress().Resume(run::Now());
  co_return ok;
}

Task<bool> Reply::Send(Response response) {
  auto shared = std::make_shared<Response>(std::move(response));
  // The last response needs no SQL after it: wherever it was sent, the request ends there.
  Callback<bool> sent(
      [this, shared](Callback<bool>::Done done) {
        sink_->Send(std::move(*shared), std::move(done));
      },
      shared->is_last ? nullptr : &context_.pool());
  const bool is_sent = co_await sent;
  is_client_gone_ |= !is_sent;
  co_return is_sent;
}

// A record appended after the request came in proves with its acknowledgements that this node was
// the writer then. Everything else needs a proof of its own, one for the whole request.
Task<bool> Reply::AwaitPresentable(run::WorkerPool* resume_on) {
  const Lsn position = context_.connection().file().position();
  // A long wait for the lock must not leave a commit's outcome unknown. If even the commits before
  // the request are not durable yet, that wait was already one for the quorum.
  if (first_commit_.has_value() && context_.executor().engine().vdl() >= head_before_) {
    context_.RenewDefaultTimeout();
  }
  absl::Status status = co_await context_.AwaitDurable(position, resume_on);
  if (status.ok() && !is_current_ && position <= head_before_) {
    Task<absl::Status> current = context_.Await<absl::Status>(
        std::bind_front(&SqlEngine::WhenCurrent, &context_.executor().engine()), resume_on);
    status = co_await current;
    is_current_ = status.ok();
  }
  if (status.ok()) co_return true;
  context_.error() = PresentError(status);
  results_.Clear();
  is_unshown_ = true;
  co_return false;
}

Error Reply::PresentError(const absl::Status& status) const {
  const bool is_late = absl::IsDeadlineExceeded(status);
  const std::string timeout = absl::FormatDuration(context_.request().timeout);
  Error error{.code = status.code(), .statement_index = first_commit_.value_or(shown_)};
  if (first_commit_.has_value()) {
    error.outcome = Outcome::kUnknown;
    error.is_retriable = is_late;
    error.message =
        is_late ? Text("the commit was not durable ", context_.executor().engine().durable_where(),
                       " within ", timeout,
                       ": it may still become durable, so check the data before you repeat it")
                : Text("the outcome of the commit is unknown: ", status.message(),
                       "; check the data before you repeat it");
  } else if (status == session_.why_stopped()) {
    error.message = std::string(status.message());
  } else {
    // Once another writer has taken over, this node will never answer again.
    error.is_retriable = !absl::IsFailedPrecondition(status);
    error.message = Text("the result of the read cannot be returned",
                         is_late ? ", after " + timeout : "", ": ", status.message());
  }
  return error;
}

void Reply::RefuseOpenBatch() {
  if (!context_.is_one_shot()) return;
  session_.rules().Forget();
  if (!session_.in_transaction()) return;
  session_.RollBack();
  if (context_.error().has_value()) return;
  results_.Clear();
  context_.SetStatementIndex(begun_at_);  // what came before has taken effect
  context_.Check(TransactionRules::OpenBatchError());
}

// A snapshot from before a split has all the rows, and a later one may not.
void Reply::WithholdIfSplit() {
  const bool has_only_read = shows_data_ && !has_written_ && !first_commit_.has_value();
  if (!has_only_read || context_.error().has_value() || CheckNotSplit(context_)) return;
  context_.error()->statement_index = shown_;
  results_.Clear();
  if (session_.in_transaction()) session_.Abort("because the database was split into shards");
}

Task<void> Reply::Finish() {
  SEXTANT_CHECK(!context_.rerun().has_value()) << "a request that was to run again would succeed";
  // No SQL follows: the reply leaves from the thread that saw VDL pass or the last proof come.
  if (!is_client_gone_ && ShowsData()) co_await AwaitPresentable(nullptr);
  if (is_unshown_ && has_written_) co_await RollBackUnshown();
  context_.Settle(nullptr);
  if (is_client_gone_) co_return;
  Response response = MakeResponse(/*is_last=*/true);
  response.results = results_.TakeAll();
  response.error = std::move(context_.error());
  co_await Send(std::move(response));
}

// The client is told that its statement failed. What that changed must not stay in the transaction,
// to be done twice when it is said again.
Task<void> Reply::RollBackUnshown() {
  co_await GoTo{&context_.pool()};
  if (!session_.in_transaction()) co_return;
  session_.Abort("because a statement's result could not be returned");
  context_.error()->is_retriable = false;
}

// A token is for what every node will reach. What may yet be lost is not that, and a reply that did
// not wait (to BEGIN, or an error) may stand above it.
Response Reply::MakeResponse(bool is_last) {
  const Connection& connection = context_.connection();
  const std::optional<Error>& error = context_.error();
  const bool is_rolled_back = session_.rules().is_rolled_back();
  const bool is_all_undone = context_.request().is_atomic && (error.has_value() || !is_last);
  const size_t done = error.has_value() ? error->statement_index : context_.statement_index();
  const Lsn position = session_.snapshot().value_or(connection.file().position());
  return {
      .id = context_.request().id,
      .position = std::min(position, context_.executor().engine().vdl()),
      .in_transaction = connection.in_transaction() || is_rolled_back,
      .is_last = is_last,
      .snapshot = snapshot_,
      .is_rolled_back = is_rolled_back,
      .statements_done = is_all_undone ? 0 : done,
      .has_state = connection.is_tainted() || session_.time_limit().has_value() ||
                   session_.has_named_locks(),
      .settings = connection.settings(),
      .idle_limit_ms = context_.request().shard.has_value() ? IdleLimitMs(context_.options()) : 0,
      .is_only_serializable =
          connection.has_other_schemas() || connection.facts().has_virtual_tables};
}

}  // namespace sextant::sql
