// Reply: the packets that answer one command of the replication protocol. Its thread waits while
// the client takes them, so an answer of any length needs little memory.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/base/status.h"
#include "frontend/mysql/rows.h"
#include "frontend/mysql/wire.h"

namespace sextant::replication {

// The client's connection.
struct Peer {
  std::function<absl::Status()> check;     // not OK: it is gone or killed, or its user is revoked
  std::function<bool(std::string)> write;  // blocks; false: it is gone
  std::function<void()> disconnect;        // from any thread, at any later time
};

class Reply {
 public:
  // `number`: of the first packet. `status`: MySQL's flags of the session.
  Reply(Peer peer, std::string database, uint8_t number, uint16_t status)
      : peer_(std::move(peer)), database_(std::move(database)), out_(number), status_(status) {}

  const Peer& peer() const { return peer_; }
  const std::string& database() const { return database_; }
  mysql::PacketWriter& out() { return out_; }
  uint64_t sent_bytes() const { return sent_bytes_; }
  bool is_full() const { return out_.size() >= kFullBytes; }

  absl::Status Flush() {
    RETURN_IF_ERROR(peer_.check());
    sent_bytes_ += out_.size();
    if (out_.size() == 0 || peer_.write(out_.Take())) return absl::OkStatus();
    return absl::CancelledError("the client is gone");
  }

  void Done() {
    std::string* const packet = out_.Begin();
    mysql::AppendInteger(0, 3, packet);
    mysql::AppendInteger(status_, 4, packet);
    out_.End();
  }
  // Ends columns, rows, or the events of a binlog.
  void End() {
    std::string* const packet = out_.Begin();
    mysql::AppendInteger(0xfe, 3, packet);
    mysql::AppendInteger(status_, 2, packet);
    out_.End();
  }
  // A short result.
  absl::Status Rows(const std::vector<std::string>& names, const std::vector<sql::Row>& rows) {
    std::vector<sql::Column> columns;
    columns.reserve(names.size());
    for (const std::string& name : names) columns.push_back({.name = name});
    mysql::RowWriter writer(/*is_binary=*/false);
    writer.WriteColumns(columns, rows, mysql::LaterRows::kFitDeclaration, database_, &out_);
    End();
    for (const sql::Row& row : rows) RETURN_IF_ERROR(writer.WriteRow(row, &out_));
    End();
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kFullBytes = 64 << 10;

  const Peer peer_;
  const std::string database_;
  mysql::PacketWriter out_;
  const uint16_t status_;
  uint64_t sent_bytes_ = 0;
};

// Adds an answer to the reply. With an error, the connection sends what was added and then that.
using Job = std::function<absl::Status(Reply&)>;

}  // namespace sextant::replication
