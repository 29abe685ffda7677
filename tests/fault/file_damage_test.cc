// Files of storage nodes damaged in every way, on one node and on two, in a volume whose log was
// collected, so that its pages exist as stored versions only: the cluster mends itself, every row
// is there and all copies are alike. SEXTANT_ROUNDS plays more than one of each kind of file, up to
// all of them in every way; store/rocksdb_tables_test.cc harms every single table.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "fault/cluster/fault_cluster.h"
#include "fault/cluster/file_damage.h"
#include "tests/fault/fault_testing.h"
#include "tests/integration/sql_client.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

namespace fs = std::filesystem;
using fault::Harm;

constexpr absl::Duration kPatience = absl::Seconds(120);
// What a file's name begins or ends with.
constexpr std::array kKinds = {".sst",      ".log",      "MANIFEST", "CURRENT", "OPTIONS",
                               "witness.0", "witness.1", "SEXTANT",  ".journal"};
constexpr char kDigest[] =
    "SELECT count(*) || ' ' || sum(length(b)) || ' ' || sum(instr(hex(b), 'A') * (a % 97)) FROM t";

class FileDamageTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const fault::RunOptions run = ShortRun("");  // seed and rounds from the environment
    seed_ = run.seed;
    rounds_ = std::max<size_t>(static_cast<size_t>(run.rounds), kKinds.size());
    auto cluster = fault::FaultCluster::Make(
        {.directory = folder_.path() + "/cluster",
         .segment_bytes = 8 << 20,
         .storage_flags = {"--collect-log", "256KiB", "--log-memtable", "256KiB", "--page-memtable",
                           "256KiB", "--scrub-rate", "256MiB", "--scrub-interval-s", "1",
                           "--journal-size", "256KiB"},
         .compute_flags = {"--retain-s", "0", "--reader-hold-s", "0"}});
    ASSERT_OK(cluster);
    cluster_ = *std::move(cluster);
    std::vector<std::string> all = Nodes();
    all.push_back(cluster_->leader());
    ASSERT_OK(cluster_->Start(all));
    ASSERT_OK(cluster_->AwaitWhole(kPatience, /*idle=*/true));
    ASSERT_NO_FATAL_FAILURE(Fill());
  }
  void TearDown() override {
    if (cluster_) cluster_->EndAll();
    if (HasFailure()) folder_.Keep();
  }
  std::vector<std::string> Nodes() const { return cluster_->topology().StorageNodes(); }

  void Fill() {
    SqlClient client(cluster_->LeaderEndpoint());
    ASSERT_OK(client.Execute("CREATE TABLE t(a INTEGER PRIMARY KEY, b BLOB)").status());
    for (int round = 0; round < 20; ++round) {
      ASSERT_OK(client
                    .Execute("INSERT INTO t(b) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT "
                             "i + 1 FROM n WHERE i < 100) SELECT randomblob(2000) FROM n")
                    .status());
    }
    ASSERT_TRUE(Await([this] { return IsCollected(); })) << "the log is not collected";
  }
  std::vector<v1::SegmentStatus> Segments() const {
    std::vector<std::string> addresses;
    for (const cli::NodeState& node : cluster_->state().nodes) {
      if (!node.is_compute()) addresses.push_back(node.listen);
    }
    std::vector<v1::SegmentStatus> segments;
    for (const auto& answer : admin::AskStorageNodes(addresses)) {
      if (!answer.ok()) return {};
      segments.insert(segments.end(), answer->segments().begin(), answer->segments().end());
    }
    return segments;
  }
  // The first group; those that a growth adds hold little.
  bool IsCollected() const {
    const auto segments = Segments();
    return !segments.empty() && std::ranges::all_of(segments, [](const v1::SegmentStatus& segment) {
      return segment.segment().pg() > 0 || segment.log_start() > 0;
    });
  }
  bool SaysThatItIsWhole() const {
    const auto segments = Segments();
    return !segments.empty() && std::ranges::none_of(segments, [](const v1::SegmentStatus& s) {
      return s.is_damaged() || s.has_rebuild();
    });
  }

  // One of that kind.
  std::string FileOf(const std::string& node, const std::string& kind) {
    std::vector<std::string> found;
    for (const auto& entry : fs::recursive_directory_iterator(cluster_->DataFolder(node))) {
      if (entry.path().string().starts_with(cluster_->DataFolder(node) + "/damaged/")) continue;
      const std::string name = entry.path().filename().string();
      if (entry.is_regular_file() && (name.starts_with(kind) || name.ends_with(kind)))
        found.push_back(entry.path().string());
    }
    std::ranges::sort(found);
    return found.empty() ? "" : found[prng_.Below(found.size())];
  }

  // Every member shows every page, and all the same; a damaged one is refused until it is mended.
  void ExpectWhole() {
    ASSERT_OK(cluster_->AwaitWhole(kPatience, /*idle=*/true));
    absl::StatusOr<std::vector<std::string>> differences;
    ASSERT_TRUE(Await([&] {
      differences = cluster_->CompareCopies();
      return differences.ok() && SaysThatItIsWhole();
    })) << differences.status();
    EXPECT_TRUE(differences->empty()) << differences->front();
  }
  std::string Digest() {
    SqlClient client(cluster_->LeaderEndpoint());
    EXPECT_EQ(client.QueryOne("PRAGMA integrity_check").value_or("?"), "ok");
    return client.QueryOne(kDigest).value_or("?");
  }

  TemporaryFolder folder_;
  std::unique_ptr<fault::FaultCluster> cluster_;
  uint64_t seed_ = 0;
  size_t rounds_ = 0;
  Prng prng_{0};
};

TEST_F(FileDamageTest, EveryKindOfFileInEveryWay) {
  prng_ = Prng(seed_);
  const std::string digest = Digest();
  const size_t first_harm = prng_.Below(fault::kHarms.size());
  for (size_t round = 0; round < rounds_; ++round) {
    // Every kind once, then each with the next harm.
    const size_t turn = round % kKinds.size() + round / kKinds.size();
    const std::string kind = kKinds[round % kKinds.size()];
    const Harm harm = fault::kHarms[(first_harm + turn) % fault::kHarms.size()];
    std::vector<std::string> victims = Nodes();
    std::rotate(victims.begin(),
                victims.begin() + static_cast<std::ptrdiff_t>(prng_.Below(victims.size())),
                victims.end());
    victims.resize(1 + round % 2);
    std::string what = Text("seed ", seed_, ", round ", round);
    ASSERT_OK(cluster_->Kill(victims));
    for (const std::string& node : victims) {
      const std::string path = FileOf(node, kind);
      ASSERT_FALSE(path.empty()) << node << " has no " << kind;
      ASSERT_OK(fault::Inflict(harm, path));
      what += Text("; ", path, " ", fault::NameOf(harm));
    }
    SCOPED_TRACE(what);
    const absl::Time began = absl::Now();
    ASSERT_OK(cluster_->Start(victims));
    ASSERT_NO_FATAL_FAILURE(ExpectWhole());
    EXPECT_EQ(Digest(), digest);
    std::cout << what << ": whole after " << absl::Now() - began << std::endl;
    ASSERT_FALSE(HasFailure());
  }
}

}  // namespace
}  // namespace sextant::testing
