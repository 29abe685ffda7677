// The part of MysqlConnection that runs the jobs of the replication protocol, each on a worker.
#include <boost/asio/post.hpp>
#include <utility>

#include "common/run/outcome.h"
#include "frontend/mysql/mysql_connection.h"
#include "frontend/offload.h"
#include "frontend/replication/consumer_catalog.h"

namespace sextant::frontend {

void MysqlConnection::RunReplication(replication::Job job) {
  OffloadIfLarge(SIZE_MAX, [this, self = shared_from_this(), job = std::move(job)] {
    const uint16_t status = (replication_->is_in_transaction() ? 1 : 0) |
                            (statements().session().is_autocommit ? 2 : 0);
    replication::Reply reply(MakePeer(), database_.name, number_ + 1, status);
    bool is_over = false;
    if (const absl::Status done = job(reply); !done.ok()) {
      const mysql::MysqlError error = replication_->ErrorOf(done);
      mysql::AppendError(error, reply.out().Begin());
      reply.out().End();
      is_over = error.ends_connection;
    }
    EndCommand(reply.out().Take(), is_over);
  });
}

replication::Peer MysqlConnection::MakePeer() {
  const auto check = [this] {
    return is_gone_ ? absl::CancelledError("the client is gone") : session_->why_closed();
  };
  const auto write = [this](std::string bytes) {
    const run::Outcome<bool> outcome;
    Write(std::move(bytes), [outcome](bool is_written) { outcome.Set(is_written); });
    if (!outcome.Take()) is_gone_ = true;
    return !is_gone_;
  };
  // The last reference must not go on the caller's thread, which holds a lock of the node.
  const auto disconnect = [weak = weak_from_this(), executor = get_executor()] {
    boost::asio::post(executor, [weak] {
      if (const auto self = weak.lock()) self->Abort();
    });
  };
  return {.check = check, .write = write, .disconnect = disconnect};
}

void MysqlConnection::Adjust(sql::Request* request) {
  const std::optional<Lsn> pinned = replication_->pinned();
  if (pinned.has_value() && !statements().is_in_transaction()) request->as_of_lsn = pinned;
  if (!replication_->is_consumer()) return;
  for (sql::Statement& statement : request->statements) replication::UseConsumerCatalog(&statement);
}

}  // namespace sextant::frontend
