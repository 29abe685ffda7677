// The commands of `sextant` on a volume where another engine keeps pages beside SQL.
#include <gmock/gmock.h>

#include "client/volume.h"
#include "common/page/scratch.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {
namespace {

class OtherEngineTest : public ClusterCommandTest {
 protected:
  static constexpr uint64_t kBenchPage = 3000;  // with segments of 4,096 pages

  void SetUp() override {
    ASSERT_EQ(Run("cluster up", "--readers 0 --segment-size 16MiB").exit_code, kExitOk);
    ASSERT_EQ(Run("sql", "-e 'CREATE TABLE t(a)'").exit_code, kExitOk);
    volume_.emplace(LoadState(dir())->ComputeAddresses());
  }
  void Put(uint64_t page) {
    ASSERT_TRUE(volume_->Append({{.page = page, .ranges = {{.bytes = "engine data"}}}}).ok());
  }
  bool IsIntact(uint64_t page) { return volume_->ReadPage(page)->bytes.starts_with("engine data"); }
  Ran Bench(int value_bytes) {
    return Run("bench log", Text("--seconds 0.3 --warmup 0 --value-bytes ", value_bytes));
  }
  std::vector<Ran> CopyInEveryWay() {
    return {Run("backup run", Text("--to ", root_, "/full")),
            Run("volume export", root_ + "/node.db"),
            Run("volume export", root_ + "/storage.db --from-storage"),
            Run("backup start", Text("--to ", root_, "/archive"))};
  }

  std::optional<client::Volume> volume_;
};

TEST_F(OtherEngineTest, NoCommandLeavesOutOrOverwritesItsPage) {
  Put(kBenchPage);
  ASSERT_EQ(Run("sql", "-e 'CREATE TABLE later(a)'").exit_code, kExitOk);
  EXPECT_EQ(Bench(100).exit_code, kExitOk);
  for (const Ran& ran : CopyInEveryWay()) {
    EXPECT_EQ(ran.exit_code, kExitFailed) << ran.text;
    EXPECT_THAT(ran.text, ::testing::HasSubstr("page 3000 holds data"));
  }
  EXPECT_TRUE(IsIntact(kBenchPage));
}

TEST_F(OtherEngineTest, TheArchiveLeavesItsPageAloneInTheReservedPlace) {
  constexpr uint64_t kReserved = 262144;
  Put(kReserved);
  EXPECT_EQ(Run("backup start", Text("--to ", root_, "/archive")).exit_code, kExitFailed);
  EXPECT_EQ(Run("backup stop").exit_code, kExitFailed);
  EXPECT_TRUE(IsIntact(kReserved));
}

TEST_F(OtherEngineTest, TheBenchmarkAndAShrunkDatabaseAreNoOtherEngine) {
  const Ran shrunk = Run("sql",
                         "-e 'INSERT INTO t VALUES (randomblob(3000000)), (zeroblob(99999)); "
                         "DELETE FROM t; VACUUM'");
  ASSERT_EQ(shrunk.exit_code, kExitOk) << shrunk.text;
  for (const int value_bytes : {8, 100, 16}) {
    const Ran ran = Bench(value_bytes);
    EXPECT_EQ(ran.exit_code, kExitOk) << ran.text;
  }
  // The benchmarks of earlier releases have left such pages.
  ASSERT_TRUE(
      volume_->Append({{.page = kBenchPage, .ranges = {{.bytes = page::ScratchMark()}}}}).ok());
  for (const Ran& ran : CopyInEveryWay()) EXPECT_EQ(ran.exit_code, kExitOk) << ran.text;
  EXPECT_EQ(Run("volume export", root_ + "/archived.db").exit_code, kExitOk);
}

}  // namespace
}  // namespace sextant::cli
