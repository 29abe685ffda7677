// See sql_messages.h.
#include "edge-node/sessions/sql_messages.h"

#include <string>
#include <utility>

#include "client/errors.h"
#include "common/base/text.h"
#include "sql/request/wire.h"

namespace sextant::edge {
namespace {

// A listener ends a connection whose node is gone. Here the connection stays, and "not now" is all
// that it means.
absl::StatusCode CodeAtTheEdge(absl::StatusCode code) {
  return code == absl::StatusCode::kUnavailable ? absl::StatusCode::kDeadlineExceeded : code;
}

}  // namespace

sql::Response Relayed(v1::SqlResponse* message) {
  sql::Response response = sql::FromProto(message);
  if (response.error.has_value() && response.error->sqlite_code == 0) {
    response.error->code = CodeAtTheEdge(response.error->code);
  }
  return response;
}

void ReportAsRolledBack(bool in_transaction, v1::SqlResponse* message) {
  v1::SqlError error;
  error.set_code(static_cast<uint32_t>(absl::StatusCode::kAborted));
  error.set_message(Text("the transaction is rolled back, retry it; ", message->error().message()));
  error.set_is_retriable(true);
  error.set_statement_index(message->error().statement_index());
  *message->mutable_error() = std::move(error);
  message->set_in_transaction(in_transaction);
  message->set_is_rolled_back(in_transaction);
  message->set_has_state(false);
}

sql::Response BrokenOff(uint64_t id, const absl::Status& why, bool in_transaction) {
  const client::ErrorInfo info = client::InfoOf(why);
  // RESOURCE_EXHAUSTED: the node has no room for another session. The protocols report that as they
  // do at a node.
  constexpr int kSqliteBusy = 5;
  return {.id = id,
          .error = sql::Error{.code = CodeAtTheEdge(why.code()),
                              .sqlite_code = absl::IsResourceExhausted(why) ? kSqliteBusy : 0,
                              .message = std::string(View(why.message())),
                              .outcome = info.outcome,
                              .is_retriable = info.is_retriable,
                              .statement_index = info.statement_index},
          .in_transaction = in_transaction,
          .is_last = true,
          .is_rolled_back = in_transaction};
}

}  // namespace sextant::edge
