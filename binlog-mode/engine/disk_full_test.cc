// A disk that takes no more: of the data when the binlog has the transaction, and of the binlog.
// What clients are told is what a restart finds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <csignal>
#include <filesystem>

#include "tests/support/binlog/engine_fixture.h"

namespace sextant::binlog {
namespace {

using ::testing::HasSubstr;

// No file of this process grows beyond so many bytes.
class FileSizeLimit {
 public:
  explicit FileSizeLimit(uint64_t bytes) {
    std::signal(SIGXFSZ, SIG_IGN);
    ::getrlimit(RLIMIT_FSIZE, &old_);
    const rlimit limit{.rlim_cur = bytes, .rlim_max = old_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &limit);
  }
  ~FileSizeLimit() { ::setrlimit(RLIMIT_FSIZE, &old_); }

 private:
  rlimit old_{};
};

class DiskFullTest : public EngineTest {
 protected:
  void Start() {
    SourceOptions options;
    options.on_failed = [this](const absl::Status&) { has_failed_ = true; };
    StartSource(options, /*max_file_bytes=*/1 << 20);
  }
  size_t SizeOf(const std::string& name) const {
    return std::filesystem::file_size(SourceFolder() + name);
  }
  std::atomic<bool> has_failed_ = false;
};

// The binlog has the transaction, so it is committed: nobody may say that it is not.
TEST_F(DiskFullTest, OfTheDataTheOutcomeIsUnknownAndTheTransactionStays) {
  Start();
  int64_t rows = 0;
  sql::Answer answer;
  {
    sql::SqlClient client(*executor_), other(*executor_);
    ASSERT_TRUE(client.Run("CREATE TABLE t(a)").ok());
    const FileSizeLimit limit(SizeOf("/data.sqlite-wal") + 40'000);
    do {
      answer = client.Run(Text("INSERT INTO t VALUES(", ++rows, ")"));
    } while (answer.ok() && rows < 1000);
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error->outcome, sql::Outcome::kUnknown) << answer.message();
    EXPECT_THAT(answer.message(), HasSubstr("could not be written to the data"));
    EXPECT_TRUE(sql::Eventually([this] { return has_failed_.load(); }));
    // It may be seen on replicas by now: here nobody is shown the state before.
    EXPECT_FALSE(other.Run("SELECT count(*) FROM t").ok());
    EXPECT_FALSE(other.Run("INSERT INTO t VALUES(0)").ok());
  }
  StopSource();
  Start();
  sql::SqlClient client(*executor_);
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), Text(rows, ";"));
}

TEST_F(DiskFullTest, OfTheBinlogTheTransactionIsNotCommitted) {
  Start();
  {
    sql::SqlClient client(*executor_);
    ASSERT_TRUE(client.Run("CREATE TABLE t(a)").ok());
    ASSERT_TRUE(client.Run("INSERT INTO t VALUES(0)").ok());
    while (SizeOf("/binlog/binlog.000001") < 300'000) {
      ASSERT_TRUE(client.Run("UPDATE t SET a = randomblob(9000)").ok());
      ASSERT_OK(source_->Checkpoint());  // the WAL stays small
    }
    const FileSizeLimit limit(SizeOf("/binlog/binlog.000001") + 10);
    const sql::Answer answer = client.Run("UPDATE t SET a = 'lost'");
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error->outcome, sql::Outcome::kNotCommitted);
    EXPECT_THAT(answer.message(), HasSubstr("binlog.000001"));
    EXPECT_TRUE(sql::Eventually([this] { return has_failed_.load(); }));
  }
  StopSource();
  Start();
  sql::SqlClient client(*executor_);
  EXPECT_EQ(client.Run("SELECT length(a) FROM t").rows(), "9000;");
}

// The next file cannot be begun: the transaction that filled the last one is in it.
TEST_F(DiskFullTest, OfTheNextBinlogFileTheLastTransactionStays) {
  Start();
  sql::Answer answer;
  {
    sql::SqlClient client(*executor_);
    ASSERT_TRUE(client.Run("CREATE TABLE t(a)").ok());
    ASSERT_TRUE(client.Run("INSERT INTO t VALUES(0)").ok());
    // A folder stands where the file should.
    std::filesystem::create_directory(SourceFolder() + "/binlog/binlog.000002");
    int64_t left = 1000;
    do {
      answer = client.Run("UPDATE t SET a = randomblob(50000)");
    } while (answer.ok() && --left > 0);
    ASSERT_FALSE(answer.ok());
    EXPECT_EQ(answer.error->outcome, sql::Outcome::kUnknown) << answer.message();
    EXPECT_TRUE(sql::Eventually([this] { return has_failed_.load(); }));
  }
  const TxnSeq last = data_->store().history().last();
  StopSource();
  std::filesystem::remove(SourceFolder() + "/binlog/binlog.000002");
  Start();
  EXPECT_EQ(data_->store().history().last(), last);
  EXPECT_EQ(data_->position(), last);
}

}  // namespace
}  // namespace sextant::binlog
