// Archiver: whatever fails and whoever dies, each commit that is archived can be had back as it
// was.
#include "compute-node/archiver/archiver.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <thread>

#include "common/base/prng.h"
#include "tests/support/archiver_testing.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;

TEST_F(ArchiverTest, BringsBackWhatADeleteTook) {
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }))
      << archiver_->status().trouble << archiver_->status().progress.trouble;
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 1, zeroblob(9000)), (1, 2, '')"), "");
  const Lsn before = last_;
  ASSERT_EQ(Sql("DELETE FROM t"), "");
  ASSERT_EQ(Sql("VACUUM"), "");
  ASSERT_EQ(Sql("INSERT INTO t VALUES (2, 3, zeroblob(20000))"), "");
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  EXPECT_EQ(archiver_->status().behind, absl::ZeroDuration());
  EXPECT_EQ(Ask({.lsn = before}, "SELECT client, n FROM t"), "1|1;1|2;");
  EXPECT_EQ(Ask({}, "SELECT client, n FROM t"), "2|3;");
  EXPECT_THAT(Ask({.lsn = last_ + 1000}, ""),
              ::testing::HasSubstr("does not cover that point in time"));
}

class ArchiveBesideEngineTest : public ArchiverTest {
 protected:
  Lsn PutEnginePage(const std::string& bytes) {
    const auto guard = cluster_->write_lock().AcquireBlocking(embedded::kLong);
    const PageNo page(65536);
    const auto base = volume().ReadPage(**volume().OpenView(volume().head()), page);
    std::string after = bytes;
    after.resize(4096);
    return *volume().Append({{page, *base, after}});
  }
  bool Complains() {
    const ArchiverStatus status = archiver_->status();
    return (status.trouble + status.progress.trouble).find("page 65536") != std::string::npos;
  }
};

TEST_F(ArchiveBesideEngineTest, TakesNoSnapshotThatLacksAPage) {
  PutEnginePage("engine data");
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 1, zeroblob(9000))"), "");
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return Complains(); }));
  EXPECT_FALSE(IsArchived(last_));
}

TEST_F(ArchiveBesideEngineTest, StopsBeforeALaterPageUntilItIsGone) {
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  const Lsn written = PutEnginePage("engine data");
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 1, zeroblob(9000))"), "");
  ASSERT_TRUE(testing::Await([&] { return Complains(); }));
  EXPECT_FALSE(IsArchived(written));
  PutEnginePage("");
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  EXPECT_EQ(Ask({}, "SELECT n FROM t"), "1;");
}

TEST_F(ArchiverTest, EndsAndBeginsAnewAsTheSettingSays) {
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  ASSERT_OK(Set(std::nullopt));
  ASSERT_TRUE(testing::Await([&] { return !archiver_->status().setting; }));
  const std::string key = folder_.path() + "/key";
  std::ofstream(key) << std::string(64, 'k');
  ASSERT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::Hours(1), .key_file = key}));
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 1, '')"), "");
  ASSERT_TRUE(testing::Await([&] { return HasVerified(2) && IsArchived(last_); }));
  EXPECT_EQ(Ask({}, "SELECT n FROM t", key), "1;");
  EXPECT_THAT(Ask({}, "SELECT n FROM t"), ::testing::HasSubstr("--key-file"));
}

// The process dies at every step of its first snapshot and its first chunks of log, once before the
// step and once after it; the next one goes on.
TEST_F(ArchiverTest, GoesOnAfterADeathAtAnyStep) {
  std::map<Lsn, std::string> expected;
  int n = 0;
  for (int step = 0; step < 16; ++step) {
    SCOPED_TRACE(step);
    faults_->calls_left = step / 2;
    faults_->is_done_first = step % 2 == 1;
    faults_->is_gone = false;
    StartArchiver();
    while (!faults_->is_gone) {
      ASSERT_EQ(Sql(Text("INSERT INTO t VALUES (0, ", ++n, ", randomblob(3000))")), "");
      expected[last_] = Text(n, ";");
      ASSERT_TRUE(testing::Await([&] { return faults_->is_gone || IsArchived(last_); }));
    }
    RestartWriter();
  }
  faults_->is_gone = false;
  faults_->calls_left = 1 << 30;
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1) && IsArchived(last_); }))
      << archiver_->status().trouble << archiver_->status().progress.trouble;
  const Lsn first = Windows(OpenArchive()->catalog()).front().first;
  EXPECT_EQ(Windows(OpenArchive()->catalog()).size(), 1u) << "no log was lost on the way";
  for (const auto& [lsn, count] : expected) {
    if (lsn < first) continue;
    EXPECT_EQ(Ask({.lsn = lsn}, "SELECT count(*) FROM t"), count);
  }
}

TEST_F(ArchiverTest, FindsADamagedPieceAndTakesAnotherSnapshot) {
  StartArchiver();
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 1, randomblob(100000))"), "");
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  StopArchiver();
  const Snapshot snapshot = OpenArchive()->catalog().snapshots.back();
  const std::string path = OpenArchive()->PathOf(PagesName(snapshot.id, 0));
  ASSERT_OK(OpenArchive()->Delete(FolderOf(snapshot.id) + kVerified));  // it is tried again
  {
    std::fstream file(path, std::ios::in | std::ios::out);
    file.seekp(static_cast<std::streamoff>(fs::file_size(path) / 2));
    const int byte = file.peek();
    file.put(static_cast<char>(byte ^ 1));
  }
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] {
    const ArchiveCatalog catalog = OpenArchive()->catalog();
    return std::ranges::any_of(catalog.snapshots, &Snapshot::is_damaged);
  }));
  EXPECT_TRUE(testing::Await([&] { return HasVerified(1); })) << "after a pause";
  EXPECT_EQ(Ask({}, "SELECT n FROM t"), "1;");
}

// The next writer knows no times. The first stamp that it archives mostly counts from the last
// archived commit, whose time it has to take from the archive.
TEST_F(ArchiverTest, ArchivesTheTimesOfAnEarlierWriter) {
  std::map<int, int64_t> time_of_rows;
  int rows = 0;
  for (int round = 0; round < 3; ++round) {
    StartArchiver();
    ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
    ++rows;
    ASSERT_TRUE(testing::Await([&] { return HasVerified(1) && IsArchived(last_); }));
    archiver_ = nullptr;
    for (int i = 0; i < 3; ++i) {
      ASSERT_EQ(Sql("INSERT INTO t VALUES (0, 0, '')"), "");
      time_of_rows[++rows] = absl::ToUnixMicros(absl::Now());
    }
    RestartWriter();
  }
  StartArchiver();
  ASSERT_EQ(Sql("DELETE FROM t"), "");
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  for (const auto& [count, time_us] : time_of_rows) {
    EXPECT_EQ(Ask({.time_us = time_us}, "SELECT count(*) FROM t"), Text(count, ";"));
  }
}

// Clients write at once, the writer dies now and then, and later the database as of random moments
// holds just what they had been told by then. SEXTANT_MOMENTS: how many, by hand.
TEST_F(ArchiverTest, RandomMomentsAreWhatClientsSaw) {
  const char* const asked = std::getenv("SEXTANT_MOMENTS");
  const int moments = asked != nullptr ? std::atoi(asked) : 6;
  constexpr int kClients = 4;
  constexpr int kRounds = 3;
  struct Seen {
    Lsn lsn;
    int client;
    int n;
  };
  std::vector<Seen> seen;  // answered commits
  Prng prng(5);
  int n = 0;
  for (int round = 0; round < kRounds; ++round) {
    StartArchiver();
    std::vector<std::vector<Seen>> of(kClients);
    std::vector<std::thread> clients;
    for (int client = 0; client < kClients; ++client) {
      clients.emplace_back([&, client] {
        for (int i = 0; i < 20 + moments; ++i) {
          std::promise<sql::Response> done;
          const int value = n + i;
          // Grows and shrinks, so that pages are freed and taken again.
          sql::Request request = sql::MakeRequest(
              {Text("INSERT INTO t VALUES (", client, ", ", value, ", randomblob(", 37 * i % 9000,
                    "))"),
               Text("UPDATE t SET filler = '' WHERE client = ", client, " AND n = ", value - 5)});
          request.is_atomic = true;
          executor_->Batch(std::move(request),
                           [&](sql::Response response) { done.set_value(std::move(response)); });
          const sql::Response response = done.get_future().get();
          ASSERT_FALSE(response.error) << response.error->message;
          of[static_cast<size_t>(client)].push_back({response.position, client, value});
        }
      });
    }
    for (std::thread& client : clients) client.join();
    for (const auto& each : of) seen.insert(seen.end(), each.begin(), each.end());
    ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
    n += 20 + moments;
    if (round + 1 < kRounds) RestartWriter();
  }
  Lsn last;
  for (const Seen& each : seen) last = std::max(last, each.lsn);
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1) && IsArchived(last); }));
  const std::vector<Window> windows = Windows(OpenArchive()->catalog());
  ASSERT_EQ(windows.size(), 1u);
  for (int i = 0; i < moments; ++i) {
    const Lsn lsn(prng.Between(windows[0].first.value(), last.value()));
    std::vector<int> counts(kClients);
    for (const Seen& each : seen) counts[static_cast<size_t>(each.client)] += each.lsn <= lsn;
    std::string expected;
    for (int client = 0; client < kClients; ++client) {
      if (counts[static_cast<size_t>(client)] == 0) continue;
      const int count = counts[static_cast<size_t>(client)];
      expected += Text(client, "|", count, "|", count - 1, ";");
    }
    EXPECT_EQ(Ask({.lsn = lsn}, "SELECT client, count(*), max(n) FROM t GROUP BY 1"), expected)
        << "LSN " << lsn;
  }
}

}  // namespace
}  // namespace sextant::backup
