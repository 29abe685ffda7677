// Every state in which a loss of power may leave a source's folder: the WAL and the binlog are
// written side by side, and the disk keeps any beginning of either that was not synced.
//
// All of them open, with the data as of the last transaction that the binlog has. Refused is only
// what no loss of power leaves: a binlog without what the synced data file was made of.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "tests/support/binlog/engine_fixture.h"

namespace sextant::binlog {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::HasSubstr;

constexpr const char* kStatements[] = {
    "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE)",
    "INSERT INTO t(b) VALUES(1), (2), (3)",
    "UPDATE t SET b = b + 10",
    "CREATE TABLE u AS SELECT * FROM t",
    "DELETE FROM t WHERE a = 2",
    "INSERT INTO u VALUES(5, 5)",
};

// What a file may hold after a loss of power: each of these, and half of the way to the next.
std::vector<std::string> StatesOf(const std::vector<std::string>& written) {
  std::vector<std::string> states = {written.front()};
  for (size_t i = 1; i < written.size(); ++i) {
    const std::string &old = written[i - 1], &now = written[i];
    const auto first = std::mismatch(now.begin(), now.end(), old.begin(), old.end()).first;
    const size_t begin = static_cast<size_t>(first - now.begin());
    const size_t torn = begin + (now.size() - begin) / 2;
    states.push_back(now.substr(0, torn) + (torn < old.size() ? old.substr(torn) : ""));
    states.push_back(now);
  }
  return states;
}

class PowerLossTest : public EngineTest {
 protected:
  // Commits them one by one, and notes what stands in both files.
  void Commit() {
    sql::SqlClient client(*executor_);
    for (const char* sql : kStatements) {
      ASSERT_TRUE(client.Run(sql).ok()) << sql;
      Note();
    }
  }
  void Note() {
    wal_.push_back(*file::Read(SourceFolder() + kWal));
    binlog_.push_back(*file::Read(SourceFolder() + kBinlog));
    digests_.push_back(DigestOf(SourceFolder()));
  }
  absl::StatusOr<std::string> OpenWith(const std::string& wal, const std::string& binlog) {
    const std::string folder = folder_.path() + "/after";
    std::filesystem::remove_all(folder);
    std::filesystem::copy(SourceFolder(), folder, std::filesystem::copy_options::recursive);
    std::filesystem::remove(folder + "/data.sqlite-shm");
    RETURN_IF_ERROR(file::WriteAtomically(folder + kWal, wal));
    RETURN_IF_ERROR(file::WriteAtomically(folder + kBinlog, binlog));
    const auto data = LocalData::Open(folder, ReplicaId(1), {});
    if (!data.ok()) return data.status();
    return DigestOf(folder);
  }
  void ExpectAllOpen() {
    for (const std::string& binlog : StatesOf(binlog_)) {
      size_t last = 0;  // whole transaction in it
      for (size_t i = 0; i < binlog_.size(); ++i) {
        if (binlog_[i].size() <= binlog.size()) last = i;
      }
      for (const std::string& wal : StatesOf(wal_)) {
        const absl::StatusOr<std::string> opened = OpenWith(wal, binlog);
        ASSERT_OK(opened.status()) << "wal " << wal.size() << ", binlog " << binlog.size();
        ASSERT_EQ(*opened, digests_[last]) << "wal " << wal.size() << ", binlog " << binlog.size();
      }
    }
  }

  static constexpr const char* kWal = "/data.sqlite-wal";
  static constexpr const char* kBinlog = "/binlog/binlog.000001";
  std::vector<std::string> wal_, binlog_;  // after each transaction
  std::vector<std::string> digests_;
};

TEST_F(EngineTest, OnlyTheOwnerCanReadTheFolder) {
  StartSource({}, /*max_file_bytes=*/1 << 20);
  ASSERT_TRUE(sql::SqlClient(*executor_).Run("CREATE TABLE t(a)").ok());
  for (const char* name : {"", "/data.sqlite", "/data.sqlite-wal", "/binlog/binlog.000001"}) {
    const std::filesystem::perms mode =
        std::filesystem::status(SourceFolder() + name).permissions();
    EXPECT_EQ(mode & std::filesystem::perms{0077}, std::filesystem::perms::none) << name;
  }
}

TEST_F(PowerLossTest, EveryBeginningOfWalAndBinlogOpens) {
  StartSource({}, /*max_file_bytes=*/1 << 20);
  Note();
  Commit();
  StopSource();
  for (auto* const file : {&wal_, &binlog_}) file->insert(file->begin(), "");
  digests_.insert(digests_.begin(), digests_.front());
  ExpectAllOpen();
}

// The data file and the binlog were synced up to there; the WAL is written over from its start.
TEST_F(PowerLossTest, AndSoBehindACheckpoint) {
  StartSource({}, /*max_file_bytes=*/1 << 20);
  {
    sql::SqlClient client(*executor_);
    ASSERT_TRUE(client.Script("CREATE TABLE early(a); INSERT INTO early VALUES(1)").ok());
  }
  ASSERT_OK(source_->Checkpoint());
  Note();
  Commit();
  StopSource();
  ExpectAllOpen();
  // No loss of power takes what was synced: this one has lost more, and nobody may guess what.
  const std::string& synced = binlog_.front();
  const absl::Status lost = OpenWith("", synced.substr(0, synced.size() - 1)).status();
  EXPECT_THAT(lost, StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_THAT(std::string(lost.message()), HasSubstr("the data goes through"));
}

}  // namespace
}  // namespace sextant::binlog
