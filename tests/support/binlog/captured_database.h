// CapturedDatabase: a SQLite file whose transactions are captured, by the connection that a
// source's sessions have; and copies that replay them.
#pragma once

#include <sqlite3.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "binlog-mode/engine/local_data.h"
#include "binlog-mode/engine/local_file.h"
#include "binlog-mode/engine/position_table.h"
#include "binlog-mode/engine/row_apply.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "sql/text/statement_text.h"
#include "tests/support/binlog/database_digest.h"
#include "tests/support/temporary_folder.h"

namespace sextant::binlog {

inline DatabasePtr OpenMemory() {
  sqlite3* db = nullptr;
  SEXTANT_CHECK(sqlite3_open(":memory:", &db) == SQLITE_OK);
  SEXTANT_CHECK(CreatePositionTable(db).ok());
  return DatabasePtr(db);
}

class CapturedDatabase final : private LocalHost {
 public:
  CapturedDatabase()
      : committed_(*OpenDatabase(folder_.path() + "/data")), shared_(committed_.get()) {
    SEXTANT_CHECK(CreatePositionTable(committed_.get()).ok());
    connection_ = *LocalFile::Connect(this, folder_.path() + "/data", &shared_, {});
  }

  // Runs statements until one fails; what it said, or why it was refused; empty: all went well.
  std::string Run(std::string_view sql) {
    while (!sql.empty()) {
      connection_->file().TakeError().IgnoreError();
      sql::PreparedStatement stmt;
      const std::string next(sql::TakeStatement(&sql));
      if (connection_->statements().Prepare(next, &stmt) != SQLITE_OK) {
        return Text(sqlite3_errmsg(db()), "; ", connection_->file().TakeError().message());
      }
      if (stmt.get() == nullptr) continue;
      if (std::string error = RunOne(stmt.get()); !error.empty()) return error;
    }
    return "";
  }
  sqlite3* db() const { return connection_->db(); }
  // What all sessions of a source share, each while it writes.
  RowReader& committed() { return shared_.committed; }
  // Since last taken.
  std::vector<std::string> TakeTransactions() { return std::exchange(transactions_, {}); }

 private:
  std::string RunOne(sqlite3_stmt* stmt) {
    sql::SessionFile& file = connection_->file();
    absl::Status status = file.BeginStatement(stmt, sql::Classify(sqlite3_sql(stmt)));
    if (!status.ok()) return status.ToString();
    while (sqlite3_step(stmt) == SQLITE_ROW) {
    }
    int rc = sqlite3_reset(stmt);
    status = file.EndStatement(stmt, /*is_abandoned=*/false, &rc);
    if (!status.ok()) return status.ToString();
    return rc == SQLITE_OK ? "" : Text(file.TakeMessage(), " (", rc, ")");
  }

  // --- LocalHost
  TxnSeq Head() const override { return seq_; }
  Gtid NextGtid() const override { return {SourceId(1), seq_.Next()}; }
  absl::Status AppendToBinlog(Gtid gtid, std::string_view bytes) override {
    seq_ = gtid.seq;
    transactions_.emplace_back(bytes);
    return absl::OkStatus();
  }
  void Shown(TxnSeq) override {}
  void Fail(const absl::Status& why) override { SEXTANT_CHECK(false) << why; }
  void WalGrew(int) override {}

  const testing::TemporaryFolder folder_;
  const DatabasePtr committed_;
  CaptureShared shared_;
  TxnSeq seq_;
  std::vector<std::string> transactions_;
  std::unique_ptr<sql::Connection> connection_;
};

// A copy that replays what a CapturedDatabase committed.
class ReplayedDatabase {
 public:
  ReplayedDatabase() : db_(OpenMemory()), apply_(*RowApply::Make(db_.get())) {}
  absl::Status Apply(const std::string& bytes) { return Within(bytes, /*is_undo=*/false); }
  absl::Status Undo(const std::string& bytes) { return Within(bytes, /*is_undo=*/true); }
  sqlite3* db() const { return db_.get(); }

 private:
  absl::Status Within(const std::string& bytes, bool is_undo) {
    std::string_view in = bytes;
    const auto transaction = DecodeTransaction(&in);
    if (!transaction.ok()) return transaction.status();
    sqlite3_exec(db(), "BEGIN IMMEDIATE", nullptr, nullptr, nullptr);
    Gtid gtid = transaction->header.gtid;
    if (is_undo) gtid.seq = TxnSeq(gtid.seq.value() - 1);
    absl::Status status = is_undo ? apply_->Undo(*transaction) : apply_->Apply(*transaction);
    if (status.ok()) status = WritePosition(db(), gtid);
    sqlite3_exec(db(), status.ok() ? "COMMIT" : "ROLLBACK", nullptr, nullptr, nullptr);
    return status;
  }

  const DatabasePtr db_;
  const std::unique_ptr<RowApply> apply_;
};

// The same statements on SQLite alone: what the source must be.
class PlainDatabase {
 public:
  PlainDatabase() : db_(OpenMemory()) {}
  // As CapturedDatabase's.
  std::string Run(std::string_view sql) {
    while (!sql.empty()) {
      sqlite3_stmt* stmt = nullptr;
      const char* tail = nullptr;
      if (sqlite3_prepare_v2(db(), sql.data(), static_cast<int>(sql.size()), &stmt, &tail) != 0) {
        return sqlite3_errmsg(db());
      }
      sql.remove_prefix(static_cast<size_t>(tail - sql.data()));
      while (stmt != nullptr && sqlite3_step(stmt) == SQLITE_ROW) {
      }
      if (sqlite3_finalize(stmt) != SQLITE_OK) return sqlite3_errmsg(db());
    }
    return "";
  }
  // With the source's position, which nothing here writes.
  std::string Digest(sqlite3* source) {
    SEXTANT_CHECK(WritePosition(db(), *ReadPosition(source)).ok());
    return DatabaseDigest(db());
  }
  sqlite3* db() const { return db_.get(); }

 private:
  const DatabasePtr db_;
};

}  // namespace sextant::binlog
