// RepeatableRead: the snapshot that the plain reads of a transaction show at REPEATABLE READ.
//
// The transaction's writes work on the newest rows, so its connection leaves that snapshot. A
// second connection then stays there, and gets copies of the rows that the transaction has changed,
// when a query first needs their table. It never commits.
//
// Thread-safety: none; it belongs to one session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/log/lsn.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/async.h"
#include "compute-node/sql/connection.h"

namespace sextant::sql {

class Reply;
class RequestContext;
class Session;
class TransactionRecord;

class RepeatableRead {
 public:
  // At the snapshot of the session's connection. `record`: if not null, it gets the reads as
  // dormant ones.
  RepeatableRead(Session* session, TransactionRecord* record);

  Lsn read_point() const { return read_point_; }
  // Whether it can show the transaction's own changes. If not, the read runs on the newest state.
  bool is_usable() const;
  Task<bool> Run(RequestContext& context, Reply& reply, const Statement& statement);
  // They have changed in ways that RowWatch does not tell.
  void ForgetOwnRows() { is_begun_ = false; }

 private:
  struct GiveBack {
    Session* session;
    void operator()(Connection* connection) const;
  };

  int Begin();
  // `failed`: the connection that has the error.
  int CopyOwnRows(const Statement& query, Connection** failed);
  int CopyRow(const ChangedRow& row, Connection** failed);

  Session* session_;
  TransactionRecord* record_;
  Lsn read_point_;
  uint32_t schema_version_;
  std::unique_ptr<compute::ReadView> kept_;
  std::unique_ptr<Connection, GiveBack> connection_;  // null until it is needed
  bool is_begun_ = false;
  size_t listed_ = 0;  // So many of the changed rows are copied, or are in `uncopied_`.
  std::map<std::string, std::vector<size_t>> uncopied_;  // by table
};

}  // namespace sextant::sql
