// Three storage nodes are lost: what the status says, `volume export` and `volume repair`.
#include <gmock/gmock.h>

#include <filesystem>

#include "absl/strings/str_split.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {
namespace {

using sextant::testing::Await;
using ::testing::HasSubstr;

class VolumeRepairTest : public ClusterCommandTest {
 protected:
  static constexpr char kThree[] = "az1-b az3-a az3-b";
  static constexpr char kLostThree[] = "--lost az1-b,az3-a,az3-b --timeout-ms 200000";
  static constexpr char kSum[] = "SELECT count(*), sum(length(pad)) FROM t";

  ~VolumeRepairTest() override {
    for (const char* region : {"/eu", "/us"})
      Sextant(Text("cluster kill all --dir ", dir(), region));
  }

  // In the cluster, or in `region_` of it.
  Ran Do(const std::string& verb, const std::string& arguments = "") {
    return Sextant(Text(verb, " --dir ", dir(), region_, " ", arguments), environment_);
  }
  void Must(const std::string& verb, const std::string& arguments = "") {
    const Ran ran = Do(verb, arguments);
    EXPECT_EQ(ran.exit_code, kExitOk) << verb << " " << arguments << ": " << ran.text;
  }
  std::string Sql(const std::string& sql) { return Do("sql", Text("-e \"", sql, "\"")).text; }
  void Insert(int rows) {
    EXPECT_EQ(Sql(Text("CREATE TABLE IF NOT EXISTS t(pad); WITH RECURSIVE n(i) AS (SELECT 1 UNION ",
                       "ALL SELECT i + 1 FROM n WHERE i < ", rows,
                       ") INSERT INTO t SELECT randomblob(1000) FROM n")),
              "");
  }
  void Wipe(const std::string& nodes) {
    Must("cluster kill", nodes);
    for (const absl::string_view node : absl::StrSplit(nodes, ' ')) {
      std::filesystem::remove_all(Text(dir(), region_, "/", std::string(node)));
    }
  }
  bool StatusShows(const std::string& text) {
    return Await([&] { return Do("cluster status").text.find(text) != std::string::npos; });
  }
  // The bytes of an export.
  std::string Export(const std::string& arguments = "") {
    const std::string file = root_ + "/export.db";
    Must("volume export", Text(file, " --overwrite ", arguments));
    std::ifstream in(file, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }

  std::string region_;
  std::string environment_;
};

TEST_F(VolumeRepairTest, AZoneAndOneMoreNodeLoseTheirDisks) {
  Must("cluster up", "--readers 1 --spares 3");
  Insert(3);
  const std::string before = Export();
  Wipe(kThree);
  Must("cluster start", kThree);
  // A replacement that cannot take effect, and a restart.
  Do("segment replace", "--pg 0 --from az3-a --to az3-a");
  EXPECT_TRUE(StatusShows("3 of 6 segments streaming"));
  EXPECT_TRUE(StatusShows("sextant volume repair")) << Do("cluster status").text;
  Must("cluster kill", "writer reader-1");
  Must("cluster start", "writer reader-1 --no-wait");
  EXPECT_TRUE(StatusShows("sextant volume repair --lost az1-b,az3-a,az3-b"));
  EXPECT_TRUE(StatusShows("3 of 4 members")) << Do("cluster status").text;
  EXPECT_TRUE(Await([&] {
    return Do("sql", "--retry-timeout-ms 500 -e 'SELECT 1'").text.find("volume repair") !=
           std::string::npos;
  }));
  EXPECT_TRUE(Export() == before);

  const Ran report = Do("volume repair");
  EXPECT_EQ(report.exit_code, kExitFailed);
  EXPECT_THAT(report.text, HasSubstr("sextant volume repair --lost az1-b,az3-a,az3-b --dir"));
  Must("volume repair", kLostThree);
  Must("volume repair");
  Must("volume repair", kLostThree);
  Insert(1);
  EXPECT_EQ(Do("sql", Text("--reads-from reader -e '", kSum, "'")).exit_code, kExitOk);
  EXPECT_EQ(Sql(kSum), "4|4000\n");

  // The new copies alone have everything.
  const std::string after = Export();
  EXPECT_TRUE(Await([&] { return Do("volume repair").exit_code == kExitOk; }));
  Must("cluster kill", "writer reader-1 az1-a az2-a az2-b");
  EXPECT_TRUE(Export() == after);
}

TEST_F(VolumeRepairTest, ManyCollectedGroupsAnInterruptionAndNodesThatReturn) {
  environment_ = "SEXTANT_COLLECT_LOG=64KiB SEXTANT_RETAIN_S=0 SEXTANT_READER_HOLD_S=0 ";
  Must("cluster up", "--readers 1 --spares 3 --segment-size 1MiB --protection-groups 20");
  for (int i = 0; i < 4; ++i) Insert(1000);
  EXPECT_TRUE(Await([&] {
    Insert(1);
    return Json("cluster status")["nodes"][0]["segments"][1].value("log_start", 0) > 0;
  }));
  const std::string sum = Sql(kSum);
  Must("cluster kill", kThree);  // the writer goes on running
  EXPECT_EQ(Do("volume repair", "--lost az1-b,az3-a,az3-b --timeout-ms 1").exit_code,
            kExitUnavailable);
  Must("cluster kill", "writer");  // the reader's node continues the repair

  // Zone az3 has one spare for two lost members.
  const Ran partly = Do("volume repair", kLostThree);
  EXPECT_EQ(partly.exit_code, kExitFailed);
  EXPECT_THAT(partly.text, HasSubstr("the volume is open for writing, but there is no place"));
  EXPECT_EQ(Sql(kSum), sum);
  Insert(1);
  const std::string later = Sql(kSum);

  Must("cluster start", kThree);
  Must("cluster start", "writer");
  Must("volume repair", kLostThree);
  EXPECT_EQ(Sql(kSum), later);
  EXPECT_EQ(Sql("PRAGMA integrity_check"), "ok\n");
  EXPECT_TRUE(Export("--from-storage") == Export());
}

TEST_F(VolumeRepairTest, RefusesWhatItCannotDo) {
  Must("cluster up", "--readers 0");
  Insert(1);
  const auto refusal = [&](const std::string& lost, int exit_code = kExitFailed) {
    const Ran ran = Do("volume repair", "--lost " + lost);
    EXPECT_EQ(ran.exit_code, exit_code) << ran.text;
    return ran.text;
  };
  EXPECT_THAT(refusal("az9-z", kExitUsage), HasSubstr("no storage node is called 'az9-z'"));
  Wipe(kThree);
  EXPECT_THAT(refusal("az1-b,az3-a,az3-b"), HasSubstr("no place for a new copy"));
  Must("cluster start", kThree);
  EXPECT_THAT(refusal("az3-a,az3-b"), HasSubstr("lack a segment: az1-b;"));
  Must("cluster kill", "az2-a");
  EXPECT_THAT(refusal("az1-b,az2-a,az3-a,az3-b"), HasSubstr("has 2 of the 3 whole copies"));
  const Ran exported = Do("volume export", root_ + "/no.db --from-storage");
  EXPECT_EQ(exported.exit_code, kExitUnavailable);
  EXPECT_THAT(exported.text, HasSubstr("has 2 of the 3 whole copies"));
  EXPECT_FALSE(std::filesystem::exists(root_ + "/no.db"));
  Must("cluster start", "az2-a");
  EXPECT_EQ(Sql(kSum), "1|1000\n") << "no refusal has ended the writer";
}

TEST_F(VolumeRepairTest, TheLastResortNeedsOneCopyOfCollectedGroups) {
  constexpr char kFive[] = "az1-a az1-b az2-b az3-a az3-b";
  const std::string lost = "--lost az1-a,az1-b,az2-b,az3-a,az3-b --timeout-ms 200000 --accept-loss";
  environment_ = "SEXTANT_COLLECT_LOG=64KiB SEXTANT_RETAIN_S=0 SEXTANT_READER_HOLD_S=0 ";
  const ScopedFailover failover(Failover::kOff);
  Must("cluster up", "--readers 1 --secure --segment-size 1MiB --protection-groups 3");
  Insert(1500);
  EXPECT_TRUE(Await([&] {
    Insert(1);
    return Json("cluster status")["nodes"][2]["segments"][1].value("log_start", 0) > 0;
  }));
  EXPECT_TRUE(Await([&] { return Do("volume repair").exit_code == kExitOk; }));
  // With two nodes down, the survivor is part of every write quorum.
  Must("cluster kill", "az3-a az3-b");
  Insert(1);
  const std::string sum = Sql(kSum);
  const std::string before = Export();
  // The writer and the reader show a commit that the survivor lacks.
  Must("cluster start", "az3-a az3-b");
  Must("cluster kill", "az2-a");
  Insert(1);
  EXPECT_EQ(Do("sql", Text("--reads-from reader -e '", kSum, "'")).exit_code, kExitOk);
  Must("cluster kill", "writer");  // it would send that commit again
  Wipe(kFive);
  Must("cluster start", Text(kFive, " az2-a writer --no-wait"));
  EXPECT_TRUE(Await([&] {
    return Do("volume repair").text.find("no segment  az1-a, az1-b, az2-b, az3-a, az3-b") !=
           std::string::npos;
  }));

  const Ran asked = Do("volume repair", lost);
  EXPECT_EQ(asked.exit_code, kExitUsage);
  EXPECT_THAT(asked.text, HasSubstr("Acknowledged commits after it may be missing"));
  EXPECT_THAT(asked.text, HasSubstr("confirm with --yes"));
  EXPECT_EQ(Do("volume export", root_ + "/no.db --accept-loss").exit_code, kExitUsage);
  EXPECT_TRUE(Export("--accept-loss --yes") == before);

  Must("volume repair", lost + " --yes");
  EXPECT_EQ(Sql(kSum), sum);
  Insert(2);
  const std::string later = Sql(kSum);
  EXPECT_TRUE(
      Await([&] { return Do("sql", Text("--node reader-1 -e '", kSum, "'")).text == later; }));
  EXPECT_EQ(Sql("PRAGMA integrity_check"), "ok\n");
  const std::string after = Export();
  Must("cluster kill", "writer reader-1 az2-a az3-a az3-b");
  EXPECT_TRUE(Export() == after) << "three of the new copies have everything";
}

TEST_F(VolumeRepairTest, WorksWithUsersTlsAndAnArchive) {
  Must("cluster up", "--readers 0 --secure");
  Insert(2);
  const std::string login = Json("user add", "ada --role admin").value("password", "");
  Must("backup start", Text("--to ", root_, "/archive"));
  const std::string writer = Json("cluster status")["writer"].value("address", "");
  Wipe(kThree);
  Must("cluster kill", "writer");
  Must("cluster start", Text(kThree, " writer --no-wait"));
  EXPECT_TRUE(StatusShows("volume repair"));

  const std::string remote = Text(" --endpoints ", writer, " --tls-ca ", dir(), "/tls/ca.pem ");
  const Ran by_login =
      Sextant(Text("volume repair", remote, kLostThree), Text("SEXTANT_LOGIN=ada:", login, " "));
  EXPECT_EQ(by_login.exit_code, kExitFailed);
  EXPECT_THAT(by_login.text, HasSubstr("operator's certificate"));
  const std::string certified = Text(remote, "--tls-cert ", dir(), "/tls/operator.pem ");
  const Ran exported = Sextant(Text("volume export ", root_, "/remote.db", certified));
  EXPECT_EQ(exported.exit_code, kExitOk) << exported.text;
  const Ran repaired = Sextant(Text("volume repair", certified, kLostThree));
  EXPECT_EQ(repaired.exit_code, kExitOk) << repaired.text;

  Insert(1);
  const std::string live = Export();
  EXPECT_TRUE(Await([&] {
    const std::string file = root_ + "/restored.db";
    Sextant(Text("backup restore --from ", root_, "/archive --overwrite --to ", file));
    std::ifstream in(file, std::ios::binary);
    return std::string(std::istreambuf_iterator<char>(in), {}) == live;
  }));
}

TEST_F(VolumeRepairTest, RepairsTheRegionThatWritesAndRefusesOneThatFollows) {
  Must("cluster up", "--regions eu,us --readers 0");
  region_ = "/eu";
  Insert(1);
  Wipe(kThree);
  Must("cluster start", kThree);
  Must("volume repair", kLostThree);
  Insert(1);
  region_ = "/us";
  EXPECT_TRUE(
      Await([&] { return Do("sql", Text("--node writer -e '", kSum, "'")).text == "2|2000\n"; }));
  const std::string followed = Export();
  Wipe(kThree);
  const Ran refused = Do("volume repair", kLostThree);
  EXPECT_EQ(refused.exit_code, kExitFailed);
  EXPECT_THAT(refused.text, HasSubstr("sextant region rejoin"));
  EXPECT_TRUE(Export("--from-storage") == followed);
}

// A candidate and a member have lost their disks. A third disk is lost after the fence.
TEST_F(VolumeRepairTest, ADiskLostDuringRecoveryNeedsNoRestart) {
  Must("cluster up", "--readers 0 --spares 1");
  Insert(1);
  Must("segment replace", "--pg 0 --from az1-a --to az1-c --hold");
  EXPECT_TRUE(Await([&] { return Json("segment status")["pgs"][0]["in_effect"] == true; }));
  Must("cluster kill", "writer az3-a");
  Wipe("az1-c az2-a");
  Must("cluster start", "az1-c az2-a");
  // It answers the fence, and dies at its next write.
  Sextant(Text("cluster start az3-a --dir ", dir()), "SEXTANT_FAILPOINT=store-sync=crash@2 ");
  Must("cluster start", "writer --no-wait");
  EXPECT_TRUE(Await([&] {
    return Do("sql", Text("--patience-ms 1000 -e '", kSum, "'")).text == "1|1000\n";
  })) << Do("cluster status").text;
}

}  // namespace
}  // namespace sextant::cli
