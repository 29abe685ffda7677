// Two clusters in one process: one writes, the other keeps its log at the same LSNs, as a region
// does. Its segments are away and its mirror restarts at any time; whatever is shown is the same.
#include <climits>
#include <set>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/recovery/adoption.h"
#include "compute-node/volume/log_tail.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::embedded {
namespace {

using compute::Adoption;
using compute::WriterVolume;

constexpr uint64_t kRegionPages = 40;  // of two groups
const char* const kNodes[] = {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"};

std::string PageAt(WriterVolume* volume, Lsn lsn, PageNo page) {
  auto view = volume->OpenView(lsn);
  EXPECT_OK(view);
  if (!view.ok()) return "";
  auto read = volume->ReadPage(**view, page);
  EXPECT_OK(read);
  return read.ok() ? Text((*read)->lsn, " ", (*read)->bytes) : "";
}

struct Region {
  explicit Region(bool creates_volume) {
    EmbeddedOptions options{.geometry = {.page_bytes = 512, .pages_per_pg = 20, .pg_count = 2},
                            .create_volume = creates_volume};
    options.adjust_writer = [this](compute::WriterVolumeOptions* writer) {
      writer->recovery.adoption = adoption;
      writer->recovery.takes_region = takes_region;
    };
    cluster = *EmbeddedCluster::Create(options);
    EXPECT_OK(cluster->StartNodes());
  }
  WriterVolume& volume() const { return cluster->writer(); }
  absl::Status Write(bool takes) {
    adoption.reset();
    takes_region = takes;
    return cluster->StartWriter(kLong);
  }
  absl::Status Keep(Adoption how) {
    adoption = std::move(how);
    return cluster->StartWriter(kLong);
  }

  std::optional<Adoption> adoption;
  bool takes_region = false;
  std::unique_ptr<EmbeddedCluster> cluster;
};

// One durable commit, of one to five pages.
void Commit(const Region& region, Prng* prng) {
  WriterVolume& volume = region.volume();
  auto view = volume.OpenView(volume.head());
  ASSERT_OK(view);
  std::set<uint64_t> pages;
  for (uint64_t i = prng->Between(1, 5); i > 0; --i) pages.insert(prng->Below(kRegionPages));
  std::vector<compute::PageWrite> writes;
  for (const uint64_t page : pages) {
    auto base = volume.ReadPage(**view, PageNo(page));
    ASSERT_OK(base);
    std::string after = (*base)->bytes;
    for (int i = 0; i < 9; ++i) after[prng->Below(512)] = static_cast<char>(prng->Below(256));
    writes.push_back({PageNo(page), *base, std::move(after)});
  }
  ASSERT_OK(volume.Append(std::move(writes)));
  ASSERT_OK(volume.Drain(kLong));
}

// Takes in up to `most` mini-transactions that `copy` lacks.
void Follow(const Region& copy, const Region& origin, int most = INT_MAX) {
  WriterVolume& volume = copy.volume();
  compute::LogTail tail(&origin.volume(), volume.head());
  while (most > 0 && volume.head() < origin.volume().vdl()) {
    const auto records = tail.Next(kLong);
    ASSERT_OK(records);
    std::vector<page::PageChange> changes;
    for (const log::RedoRecord& record : *records) {
      const log::RecordHeader& header = record.header;
      changes.push_back({header.page, header.prev_page_lsn, header.is_full_image, record.payload});
      if (!header.is_cpl) continue;
      if (most-- == 0) return;
      ASSERT_OK(volume.AppendCopy(Lsn(header.lsn.value() - changes.size() + 1), &changes));
      changes.clear();
    }
  }
}

void ExpectTheSame(const Region& copy, const Region& origin) {
  ASSERT_OK(copy.volume().Drain(kLong));
  const Lsn lsn = origin.volume().vdl();
  ASSERT_EQ(copy.volume().vdl(), lsn);
  for (uint64_t page = 0; page < kRegionPages; ++page) {
    ASSERT_EQ(PageAt(&copy.volume(), lsn, PageNo(page)),
              PageAt(&origin.volume(), lsn, PageNo(page)))
        << page;
  }
}

class RegionTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  void SetUp() override {
    ASSERT_OK(eu_.Write(/*takes=*/false));
    for (int i = 0; i < 10; ++i) Commit(eu_, &prng_);
    ASSERT_OK(us_.Keep({.claim = *eu_.volume().Claim()}));
  }

  Region eu_{/*creates_volume=*/true}, us_{/*creates_volume=*/false};
  Prng prng_{GetParam()};
};

TEST_P(RegionTest, KeepsTheLogWhateverEndsInBetween) {
  std::set<std::string> away;
  for (int step = 0; step < 60; ++step) {
    const std::string node = kNodes[prng_.Below(6)];
    switch (prng_.Below(8)) {
      case 0:
        if (away.size() < 2 && away.insert(node).second) us_.cluster->SetConnected(node, false);
        break;
      case 1:
        if (away.erase(node) > 0) us_.cluster->SetConnected(node, true);
        break;
      case 2:  // some of what it sent is on a few segments alone
        us_.cluster->KillWriter();
        ASSERT_OK(us_.Keep({.claim = us_.adoption->claim}));
        break;
      case 3:
        ASSERT_OK(eu_.Write(/*takes=*/false));
        ASSERT_OK(us_.Keep({.claim = *eu_.volume().Claim()}));
        break;
      case 4:
        if (!away.empty()) break;
        us_.cluster->KillNode(node);
        ASSERT_OK(us_.cluster->StartNode(node));
        break;
      default:
        for (int i = 0; i < 3; ++i) Commit(eu_, &prng_);
        Follow(us_, eu_, static_cast<int>(prng_.Below(6)));
    }
    if (HasFatalFailure()) return;
  }
  Follow(us_, eu_);
  ExpectTheSame(us_, eu_);
}

TEST_P(RegionTest, IsOpenedForWritingByAPromotionAlone) {
  Follow(us_, eu_);
  ExpectTheSame(us_, eu_);
  const VolumeEpoch epoch = us_.volume().epoch();
  EXPECT_EQ(epoch, eu_.volume().epoch());
  auto view = us_.volume().OpenView(us_.volume().vdl());
  const auto page = us_.volume().ReadPage(**view, PageNo(0));
  view->reset();
  EXPECT_EQ(us_.volume().Append({{PageNo(0), *page, std::string(512, 'x')}}).status().code(),
            absl::StatusCode::kFailedPrecondition)
      << "what is written here would be no part of the other region's log";
  ExpectTheSame(us_, eu_);

  const absl::Status refused = us_.Write(/*takes=*/false);
  EXPECT_EQ(compute::DutyOf(refused), compute::RegionDuty::kMirrors) << refused;
  ASSERT_OK(us_.Keep({})) << "as it was left, without the other region";
  EXPECT_EQ(us_.volume().epoch(), epoch);
  ExpectTheSame(us_, eu_);

  ASSERT_OK(us_.Write(/*takes=*/true));
  EXPECT_EQ(us_.volume().epoch(), VolumeEpoch(200000));
  ExpectTheSame(us_, eu_);
  ASSERT_OK(us_.Write(/*takes=*/false)) << "it writes from now on";

  // The one that wrote until then may have more: that is not cut off in passing.
  Commit(eu_, &prng_);
  const Lsn last = eu_.volume().vdl();
  Commit(us_, &prng_);
  EXPECT_EQ(compute::LogTail(&us_.volume(), last).Next(kLong).status().code(),
            absl::StatusCode::kOutOfRange)
      << "a consumer of the log would get two histories";
  const absl::Status kept = eu_.Keep({.claim = *us_.volume().Claim()});
  EXPECT_EQ(kept.code(), absl::StatusCode::kFailedPrecondition) << kept;
  // Its segments remember it, whoever opens them and whichever of them answer.
  for (const char* node : {kNodes[prng_.Below(3)], kNodes[3 + prng_.Below(3)]}) {
    eu_.cluster->KillNode(node);
    ASSERT_OK(eu_.cluster->StartNode(node));
  }
  EXPECT_EQ(compute::ReplacedBy(eu_.Write(/*takes=*/false)), us_.volume().epoch());
  EXPECT_EQ(compute::ReplacedBy(eu_.Keep({})), us_.volume().epoch());
  ASSERT_OK(eu_.Write(/*takes=*/true));
  EXPECT_GT(eu_.volume().epoch(), us_.volume().epoch());
  EXPECT_EQ(eu_.volume().vdl(), last) << "it has kept its own commit";
}

TEST_P(RegionTest, HandsOverAndKeepsTheOthersLog) {
  Region *writes = &eu_, *next = &us_;
  for (int round = 0; round < 3; ++round) {
    protocol::VolumeClaim left = *writes->volume().Claim();
    left.epoch = left.epoch.Next();
    ASSERT_OK(writes->Keep({.claim = left, .is_handover = true}));
    EXPECT_EQ(compute::DutyOf(writes->Write(/*takes=*/false)), compute::RegionDuty::kMirrors);
    ASSERT_OK(writes->Keep({}));

    ASSERT_OK(next->Keep({.claim = *writes->volume().Claim()}));
    Follow(*next, *writes);
    ExpectTheSame(*next, *writes);
    ASSERT_OK(next->Write(/*takes=*/true));
    Commit(*next, &prng_);
    ASSERT_OK(writes->Keep({.claim = *next->volume().Claim()}));
    Follow(*writes, *next);
    ExpectTheSame(*writes, *next);
    std::swap(writes, next);
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RegionTest, ::testing::Range<uint64_t>(0, 4));

}  // namespace
}  // namespace sextant::embedded
