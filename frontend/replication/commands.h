// Commands: the part of a MySQL connection that serves replicas, change-capture libraries and the
// tools that make a first copy. It sees every command before the SQL does.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "frontend/mysql/errors.h"
#include "frontend/mysql/statements.h"
#include "frontend/replication/first_copy.h"
#include "frontend/replication/reply.h"
#include "frontend/replication/source.h"
#include "sql/session/client_session.h"

namespace sextant::replication {

class Commands {
 public:
  // `source` is null at an edge. All three outlive this object.
  Commands(Source* source, const sql::SessionClient* client, const mysql::Statements* statements,
           bool is_mariadb_binlog)
      : source_(source),
        client_(*client),
        statements_(*statements),
        is_mariadb_binlog_(is_mariadb_binlog) {}

  // Never blocks. Null: the command is not of this protocol. A job runs before the next command.
  Job Take(std::string_view command);
  // Whether the session's transaction is to be committed before that job, as in MySQL.
  bool commits_first() const { return commits_first_; }
  // What the client is told of the error of that job.
  mysql::MysqlError ErrorOf(const absl::Status& error) const;
  // The commit as of which the session's SQL reads, during a first copy.
  std::optional<Lsn> pinned() const;
  // Whether the client has asked about the binlog, and so gets the catalog of its events.
  bool is_consumer() const {
    return (has_asked_ || knows_format_) && source_ != nullptr && source_->has_binlog();
  }
  bool is_in_transaction() const { return is_in_transaction_ || statements_.is_in_transaction(); }

 private:
  Job TakeQuery(mysql::Cursor& in);
  Job TakeFlush(mysql::Cursor& in);
  Job TakeDefinitions(mysql::Cursor& in);
  Job TakeWhilePinned(mysql::Cursor& in);
  Job TakeDump(mysql::PacketReader packet);
  absl::StatusOr<Extent> GetExtent();
  absl::StatusOr<std::unique_ptr<FirstCopy>> OpenCopy(Reply& reply);
  absl::Status Pin(Reply& reply);
  absl::Status ShowPosition(Reply& reply);

  Source* const source_;
  const sql::SessionClient& client_;
  const mysql::Statements& statements_;
  const bool is_mariadb_binlog_;
  std::string reported_host_;
  bool is_dump_ = false, commits_first_ = false;  // the last command
  // Tools for administration ask for the position, too. Only consumers ask for the format.
  bool has_asked_ = false, knows_format_ = false;
  // The copy lasts while the client has the read lock, or a transaction that began under it.
  std::unique_ptr<FirstCopy> copy_;
  bool has_read_lock_ = false, is_in_transaction_ = false;
};

}  // namespace sextant::replication
