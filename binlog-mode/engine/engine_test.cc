// Source and replica engines in one process, under the same sessions as a volume's; stopped and
// opened again, with the data set back as a crash may set it back.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <thread>

#include "tests/support/binlog/engine_fixture.h"

namespace sextant::binlog {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::HasSubstr;

TEST_F(EngineTest, SessionsAsOnAVolume) {
  StartSource();
  sql::SqlClient client(*executor_);
  ASSERT_TRUE(client.Run("CREATE TABLE t(a UNIQUE, b)").ok());
  const sql::Answer inserted = client.Run("INSERT INTO t VALUES(1, 'x'), (2, 'y') RETURNING a");
  ASSERT_TRUE(inserted.ok()) << inserted.message();
  EXPECT_EQ(inserted.rows(), "1;2;");
  EXPECT_EQ(inserted.results[0].changes, 2);
  EXPECT_EQ(inserted.position, Lsn(2));
  const sql::Answer twice = client.Run("INSERT INTO t VALUES(3, 'z'), (1, 'again')");
  ASSERT_FALSE(twice.ok());
  EXPECT_EQ(twice.error->sqlite_code, SQLITE_CONSTRAINT_UNIQUE);
  EXPECT_THAT(twice.message(), HasSubstr("UNIQUE constraint failed: t.a"));
  ASSERT_TRUE(client
                  .Script("BEGIN; INSERT INTO t VALUES(4, 'w'); SAVEPOINT s; DELETE FROM t;"
                          "ROLLBACK TO s; COMMIT")
                  .ok());
  sql::SqlClient other(*executor_);
  EXPECT_EQ(other.Run("SELECT group_concat(a) FROM t").rows(), "1,2,4;");
  EXPECT_EQ(client.Run("SELECT changes()").rows(), "3;");
  for (const char* habit : {"PRAGMA journal_mode = DELETE", "PRAGMA synchronous = OFF"}) {
    EXPECT_TRUE(client.Run(habit).ok()) << habit;
  }
  EXPECT_EQ(client.Run("PRAGMA journal_mode").rows(), "wal;") << "as the node has set it";
  EXPECT_EQ(client.Run("PRAGMA synchronous").rows(), "1;");
  EXPECT_THAT(client.Run("VACUUM").message(), HasSubstr("renumbers the rows"));
  EXPECT_THAT(client.Run("DELETE FROM _sextant_position").message(), HasSubstr("refused"));
  sql::Request atomic =
      sql::MakeRequest({"INSERT INTO t VALUES(5, 1)", "INSERT INTO t VALUES(5, 2)"});
  atomic.is_atomic = true;
  EXPECT_FALSE(client.Run(atomic).ok());
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "3;");
  EXPECT_EQ(source_->status().history.last(), TxnSeq(3));
}

TEST_F(EngineTest, AReplicaIsEqualAlsoAfterRestarts) {
  StartSource();
  for (int round = 0; round < 3; ++round) {
    {
      sql::SqlClient client(*executor_);
      client.Run("CREATE TABLE IF NOT EXISTS t(a INTEGER PRIMARY KEY AUTOINCREMENT, b)");
      for (int i = 0; i < 40; ++i) {
        ASSERT_TRUE(client.Run(Text("INSERT INTO t(b) VALUES(", i, ")")).ok());
        client.Run(Text("DELETE FROM t WHERE a % 7 = ", i % 7, " AND b < 20"));
      }
    }
    Replicate();
    EXPECT_EQ(DigestOf(SourceFolder()), DigestOf(ReplicaFolder()));
    StopSource();
    StartSource();
  }
}

TEST_F(EngineTest, AReplicaRepeatsTheRebuildOfATable) {
  StartSource();
  sql::SqlClient client(*executor_);
  const auto of_mysql = [](std::string_view definition) {
    return sql::Statement{.sql = std::string(definition),
                          .mysql = sql::MysqlMode{.is_definition = true}};
  };
  const sql::Statement statements[] = {
      {"PRAGMA foreign_keys = ON"},
      of_mysql("CREATE TABLE t(id SERIAL, a INT, KEY k (a)) AUTO_INCREMENT = 5"),
      {"CREATE TABLE c(t_id REFERENCES t ON DELETE CASCADE)"},
      {"INSERT INTO t(a) VALUES (1), (2)"},
      {"INSERT INTO c VALUES (5)"},
      of_mysql("ALTER TABLE t CHANGE a b TEXT NOT NULL FIRST"),
      {"CREATE VIEW v AS SELECT * FROM t"},
      {"BEGIN"},
      {"DELETE FROM t WHERE id = 6"},
      {"ALTER TABLE t ALTER COLUMN b TO b REAL"},
      {"INSERT INTO t(b) VALUES (3)"},
      {"COMMIT"}};
  for (const sql::Statement& one : statements)
    ASSERT_EQ(client.Run(sql::Request{.statements = {one}}).message(), "") << one.sql;
  EXPECT_EQ(client.Run("SELECT id, t_id FROM v, c").rows(), "5|5;7|5;");
  Replicate();
  EXPECT_EQ(DigestOf(SourceFolder()), DigestOf(ReplicaFolder()));
}

// A token that is too low would let its session go back in time on another replica.
TEST_F(EngineTest, AReplicaShowsNothingBeyondThePositionThatItTells) {
  StartSource();
  constexpr int kRows = 400;
  {
    sql::SqlClient client(*executor_);
    ASSERT_TRUE(client.Run("CREATE TABLE t(a)").ok());
    for (int i = 0; i < kRows; ++i) ASSERT_TRUE(client.Run("INSERT INTO t VALUES(1)").ok());
  }
  auto data = LocalData::Open(ReplicaFolder(), kReplica.folder, {});
  ASSERT_OK(data.status());
  ReplicaEngine replica(data->get(), {});
  compute::WriteLock write_lock;
  sql::SqlOptions options;
  options.is_read_only = true;
  sql::SqlExecutor executor(&replica, &write_lock, options);
  std::atomic<bool> is_over = false;
  int beyond = 0;
  std::thread reading([&] {
    sql::SqlClient client(executor);
    while (!is_over) {
      const sql::Answer answer = client.Run("SELECT count(*) FROM t");
      if (!answer.ok()) continue;  // there is no table yet
      const uint64_t seen = 1 + static_cast<uint64_t>(std::stoll(answer.rows()));
      beyond += seen > answer.position.value() ? 1 : 0;
    }
  });
  replica.Connected();
  auto reader = BinlogReader::At(&data_->store(), TxnSeq(1));
  ASSERT_OK(reader.status());
  for (uint64_t seq = 1; seq <= kRows + 1; ++seq) {  // each a batch of its own
    const auto piece = reader->Next(TxnSeq(seq), 1);
    ASSERT_OK(piece.status());
    EXPECT_OK(replica.Receive(piece->bytes).status());
    ASSERT_TRUE(sql::Eventually([&] { return replica.status().applied == TxnSeq(seq); }));
  }
  is_over = true;
  reading.join();
  EXPECT_EQ(beyond, 0);
  executor.Stop();
}

TEST_F(EngineTest, TheBinlogBringsDataThatIsBehindUpToDate) {
  StartSource();
  const std::string early = folder_.path() + "/early";
  {
    sql::SqlClient client(*executor_);
    client.Run("CREATE TABLE t(a, b)");
    client.Run("INSERT INTO t VALUES(1, 1)");
    ASSERT_OK(data_->CopyTo(early));
    client.Run("INSERT INTO t VALUES(2, 2)");
    client.Run("UPDATE t SET b = 9; ");
  }
  StopSource();
  const std::string before = DigestOf(SourceFolder());
  // As after a loss of power that the WAL did not survive.
  for (const char* name : {"/data.sqlite-wal", "/data.sqlite-shm"}) {
    std::filesystem::remove(SourceFolder() + name);
  }
  std::filesystem::copy_file(early, SourceFolder() + "/data.sqlite",
                             std::filesystem::copy_options::overwrite_existing);
  StartSource();
  EXPECT_EQ(DigestOf(SourceFolder()), before);
}

TEST_F(EngineTest, SemiSyncRepliesWaitForTheReplica) {
  SourceOptions options;
  options.semi_sync.acks = 1;
  StartSource(options);
  sql::SqlClient client(*executor_);
  auto created = client.Start("CREATE TABLE t(a)");
  ASSERT_TRUE(sql::Eventually([&] { return source_->status().synced == TxnSeq(1); }));
  EXPECT_EQ(created.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  Replicate();
  EXPECT_TRUE(created.get().ok());
  for (const char* sql :
       {"INSERT INTO t VALUES(1)", "SAVEPOINT s; INSERT INTO t VALUES(1); RELEASE s"}) {
    sql::Request late = sql::MakeRequest({sql}, /*is_script=*/true);
    late.timeout = absl::Milliseconds(200);
    const sql::Answer answer = client.RunInTime(late);
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error->outcome, sql::Outcome::kUnknown);
    EXPECT_THAT(answer.message(), HasSubstr("not durable in the binlog of enough nodes"));
  }
  EXPECT_EQ(source_->status().mode, SyncMode::kSemiSync);
}

TEST_F(EngineTest, ATransactionsTokenIsWhereItStands) {
  StartSource();
  sql::SqlClient reader(*executor_), writer(*executor_);
  const Lsn before = writer.Run("CREATE TABLE t(a)").position;
  reader.Script("BEGIN READ ONLY; SELECT a FROM t");
  sql::Request read = sql::MakeRequest({"SELECT a FROM t"});
  read.min_lsn = writer.Run("INSERT INTO t VALUES(1)").position;
  EXPECT_EQ(reader.Run("SELECT a FROM t").position, before);
  EXPECT_THAT(reader.Run(read).message(), HasSubstr("older than LSN"));
  ASSERT_TRUE(reader.Run("COMMIT").ok());
  EXPECT_EQ(reader.Run(read).rows(), "1;");
}

// It does not write, so nothing of what others have changed meanwhile is its doing.
TEST_F(EngineTest, AnOldTransactionThatOnlyMakesTemporaryTables) {
  StartSource();
  sql::SqlClient old(*executor_), other(*executor_);
  ASSERT_TRUE(other.Run("CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT)").ok());
  ASSERT_TRUE(old.Run("BEGIN DEFERRED").ok());
  ASSERT_EQ(old.Run("SELECT count(*) FROM t").rows(), "0;");
  ASSERT_TRUE(other.Script("INSERT INTO t VALUES(7); CREATE TABLE u(a)").ok());
  ASSERT_TRUE(old.Run("CREATE TEMP TABLE mine AS SELECT * FROM t").ok());
  const sql::Answer ended = old.Run("COMMIT");
  ASSERT_TRUE(ended.ok()) << ended.message();
  EXPECT_EQ(source_->status().history.last(), TxnSeq(3));
  Replicate();
  EXPECT_EQ(DigestOf(SourceFolder()), DigestOf(ReplicaFolder()));
}

TEST_F(EngineTest, RewoundTransactionsAreGone) {
  StartSource();
  {
    sql::SqlClient client(*executor_);
    client.Run("CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b)");
    client.Run("INSERT INTO t VALUES(1, 1)");
  }
  StopSource();
  const std::string before = DigestOf(SourceFolder());
  StartSource();
  {
    sql::SqlClient client(*executor_);
    client.Run("INSERT INTO t(b) VALUES(2), (3)");
    client.Run("UPDATE t SET b = 7");
    client.Run("DELETE FROM t");
  }
  StopSource();
  EXPECT_NE(DigestOf(SourceFolder()), before);
  {
    auto data = LocalData::Open(SourceFolder(), ReplicaId(1), {});
    ASSERT_OK(data.status());
    ASSERT_OK((*data)->Rewind(TxnSeq(2)));
    EXPECT_THAT((*data)->Rewind(TxnSeq(0)), StatusIs(absl::StatusCode::kFailedPrecondition));
  }
  EXPECT_EQ(DigestOf(SourceFolder()), before);
  StartSource();
  EXPECT_EQ(source_->status().history.last(), TxnSeq(2));
}

TEST_F(EngineTest, SeededFromACopy) {
  StartSource();
  {
    sql::SqlClient client(*executor_);
    client.Run("CREATE TABLE t(a)");
    client.Run("INSERT INTO t VALUES(1)");
  }
  const std::string copy = folder_.path() + "/copy";
  ASSERT_OK(data_->CopyTo(copy));
  std::filesystem::create_directories(ReplicaFolder());
  ASSERT_OK(
      LocalData::Seed(ReplicaFolder(), copy, source_->status().history, {.id = kReplica.folder}));
  {
    sql::SqlClient client(*executor_);
    client.Run("INSERT INTO t VALUES(2)");
  }
  Replicate();
  EXPECT_EQ(DigestOf(SourceFolder()), DigestOf(ReplicaFolder()));
}

// SIGIO ends this process as soon as one file of the folder has been deleted.
void DieAtFirstDeletionIn(const std::string& folder) {
  const int watch = inotify_init();
  inotify_add_watch(watch, folder.c_str(), IN_DELETE);
  fcntl(watch, F_SETOWN, getpid());
  fcntl(watch, F_SETFL, O_ASYNC);
}

TEST_F(EngineTest, AFolderOpensAfterACrashWhileItsOldBinlogWasDeleted) {
  StartSource({}, /*max_file_bytes=*/1);
  {
    sql::SqlClient client(*executor_);
    ASSERT_TRUE(client.Run("CREATE TABLE t(a)").ok());
    for (int i = 0; i < 40; ++i) ASSERT_TRUE(client.Run("INSERT INTO t VALUES(1)").ok());
  }
  const std::string copy = folder_.path() + "/copy";
  ASSERT_OK(data_->CopyTo(copy));
  const GtidSet history = source_->status().history;
  StopSource();
  const std::string digest = DigestOf(SourceFolder());
  const auto seed = [&] { return LocalData::Seed(SourceFolder(), copy, history, {}); };

  EXPECT_EXIT((DieAtFirstDeletionIn(SourceFolder() + "/binlog"), seed().IgnoreError()),
              ::testing::KilledBySignal(SIGIO), "");
  {
    const auto data = LocalData::Open(SourceFolder(), ReplicaId(1), {});
    ASSERT_OK(data.status());
    EXPECT_EQ((*data)->position(), TxnSeq(0));
  }

  ASSERT_OK(seed());
  EXPECT_EQ(DigestOf(SourceFolder()), digest);
  EXPECT_FALSE(std::filesystem::exists(SourceFolder() + "/binlog.old"));
}

}  // namespace
}  // namespace sextant::binlog
