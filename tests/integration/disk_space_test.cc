// Disk space in real processes: dropped data gives it back, and a large VACUUM survives a failover.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <thread>

#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "tests/integration/sextant_command_testing.h"
#include "tests/support/await.h"

namespace sextant::testing {
namespace {

class DiskSpaceTest : public SextantCommandTest {
 protected:
  void SetUp() override {
    // A failover during a stall of the machine would leave the outcome of a large write unknown.
    const CommandResult up =
        RunCommand(Text("SEXTANT_MAX_MTR=4MiB SEXTANT_RETAIN_S=1 SEXTANT_COLLECT_LOG=1MiB ",
                        "SEXTANT_LOG_MEMTABLE=1MiB ", BinaryPath("sextant"),
                        " cluster up --readers 1 --dir ", dir_));
    ASSERT_EQ(up.exit_code, 0) << up.errors;
    Sql("CREATE TABLE t(i INTEGER PRIMARY KEY, b); CREATE INDEX by_prefix ON t(substr(b, 1, 8))");
    for (int megabytes = 0; megabytes < 24; megabytes += 2) {
      Sql("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "
          "INSERT INTO t(b) SELECT randomblob(1000) FROM n");
    }
  }

  std::string List(const std::string& sql) {
    return Output(Text("sql --mode list --patience-ms 120000 -e \"", sql, "\""));
  }
  int64_t Pragma(const std::string& name) {
    int64_t number = -1;
    EXPECT_TRUE(absl::SimpleAtoi(List("PRAGMA " + name), &number));
    return number;
  }
  // Of all storage nodes.
  uint64_t TableBytes() const {
    uint64_t bytes = 0;
    std::error_code is_gone;
    for (std::filesystem::recursive_directory_iterator it(dir_, is_gone), end; it != end;
         it.increment(is_gone)) {
      const uint64_t size = it->path().extension() == ".sst" ? it->file_size(is_gone) : 0;
      if (!is_gone) bytes += size;
    }
    return bytes;
  }
};

constexpr uint64_t kOnSixNodes = 6 << 20;  // one MiB

TEST_F(DiskSpaceTest, ADroppedTableGivesItsSpaceBackAfterAFailover) {
  ASSERT_TRUE(Await([&] { return TableBytes() > 20 * kOnSixNodes; }));
  Sql("DROP TABLE t");
  Output("cluster kill writer");
  EXPECT_TRUE(Await([&] { return TableBytes() < 8 * kOnSixNodes; })) << TableBytes();
  EXPECT_EQ(List("PRAGMA integrity_check"), "ok\n");
}

TEST_F(DiskSpaceTest, ALargeVacuumSurvivesTheDeathOfItsWriter) {
  constexpr char kContent[] =
      "PRAGMA integrity_check; SELECT count(*), sum(i * unicode(hex(b))), max(hex(b)) FROM t";
  for (int part = 0; part < 12; ++part)
    Sql(Text("DELETE FROM t WHERE i % 2 AND i / 2000 = ", part));
  const std::string content = List(kContent);
  ASSERT_THAT(content, ::testing::StartsWith("ok\n12000|"));
  const int64_t pages = Pragma("page_count");

  // It is repeated, so that the writer dies in one however fast it is. Only then are pages free.
  std::atomic<bool> is_killed = false;
  std::thread vacuums([&] {
    while (!is_killed) Sextant("sql --patience-ms 100 -e VACUUM");
  });
  EXPECT_TRUE(Await([&] { return Pragma("freelist_count") > pages / 3; }));
  Output("cluster kill writer");
  is_killed = true;
  vacuums.join();

  Sql("CREATE TABLE later(a)");
  EXPECT_EQ(List(kContent), content);
  Output(Text("volume export ", folder_.path(), "/interrupted.db"));
  Sql("VACUUM");
  EXPECT_EQ(List(kContent), content);
  EXPECT_LT(Pragma("page_count"), pages * 6 / 10);
  Output(Text("volume export ", folder_.path(), "/vacuumed.db"));
  EXPECT_TRUE(Await([&] { return TableBytes() < 20 * kOnSixNodes; })) << TableBytes();
}

}  // namespace
}  // namespace sextant::testing
