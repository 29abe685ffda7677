// ArchiveCatalog: which moments a list of names reaches, and by which way.
#include "backup/archive/catalog.h"

#include <gmock/gmock.h>

#include "backup/archive/maintenance.h"
#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

using ::testing::HasSubstr;
using testing::StatusIs;

// Time runs as LSNs do: LSN n is durable at 10 n.
LogChunk Log(uint64_t after, uint64_t through, uint64_t epoch = 1) {
  return {Lsn(after), Lsn(through), VolumeEpoch(epoch), static_cast<int64_t>(10 * through)};
}
SnapshotId Pages(uint64_t lsn, uint64_t epoch = 1) {
  return {Lsn(lsn), VolumeEpoch(epoch), static_cast<int64_t>(10 * lsn), 1};
}

class List {
 public:
  List& Add(const LogChunk& chunk) { return Add(NameOf(chunk)); }
  List& Add(const SnapshotId& id, const char* verdict = kVerified) {
    Add(PagesName(id, 0));
    Add(FolderOf(id) + kIndex);
    return Add(FolderOf(id) + verdict);
  }
  List& Add(const std::string& name) {
    objects_.push_back({name, 100});
    return *this;
  }
  ArchiveCatalog catalog() const { return MakeCatalog(objects_); }

 private:
  std::vector<StoredObject> objects_;
};

TEST(CatalogTest, FollowsTheLogOverPiecesThatOverlap) {
  const ArchiveCatalog catalog =
      List().Add(Pages(10)).Add(Log(10, 20)).Add(Log(15, 40, 2)).Add(Log(20, 30)).catalog();
  const auto routes = RoutesTo(catalog, {});
  ASSERT_OK(routes);
  ASSERT_EQ(routes->size(), 1u);
  const std::vector<LogChunk>& log = routes->front().log;
  ASSERT_EQ(log.size(), 2u);
  EXPECT_EQ(log[1].through, Lsn(40));
  EXPECT_EQ(RoutesTo(catalog, {.lsn = Lsn(12)})->front().log.size(), 1u);
  EXPECT_EQ(RoutesTo(catalog, {.lsn = Lsn(20)})->front().log.size(), 1u);
  EXPECT_TRUE(RoutesTo(catalog, {.lsn = Lsn(10)})->front().log.size() <= 1);
}

TEST(CatalogTest, KnowsAGapAndSaysWhatThereIs) {
  const ArchiveCatalog catalog =
      List().Add(Pages(10)).Add(Log(10, 20)).Add(Log(25, 30)).Add(Pages(25)).catalog();
  const std::vector<Window> windows = Windows(catalog);
  ASSERT_EQ(windows.size(), 2u);
  EXPECT_EQ(windows[0].last, Lsn(20));
  EXPECT_EQ(windows[1].first, Lsn(25));
  for (const RestorePoint& moment :
       {RestorePoint{.lsn = Lsn(22)}, RestorePoint{.lsn = Lsn(31)}, RestorePoint{.lsn = Lsn(9)},
        RestorePoint{.time_us = 301}, RestorePoint{.time_us = 99}, RestorePoint{.time_us = 201},
        RestorePoint{.time_us = 249}}) {
    EXPECT_THAT(RoutesTo(catalog, moment),
                StatusIs(absl::StatusCode::kOutOfRange, HasSubstr("LSN 10 to 20 ")));
  }
  EXPECT_EQ(RoutesTo(catalog, {})->front().snapshot.id.lsn, Lsn(25));
}

TEST(CatalogTest, TheNewestStateIsNotTheOneBeforeAHole) {
  List list;
  list.Add(Pages(10)).Add(Log(10, 20)).Add(Log(30, 40)).Add(Log(40, 50));
  EXPECT_THAT(RoutesTo(list.catalog(), {}),
              StatusIs(absl::StatusCode::kDataLoss, HasSubstr("--as-of 20")));
  EXPECT_OK(RoutesTo(list.catalog(), {.lsn = Lsn(20)}));
  const std::vector<Hole> holes = Holes(list.catalog());
  ASSERT_EQ(holes.size(), 1u);
  EXPECT_EQ(holes[0].after, Lsn(20));
  EXPECT_EQ(holes[0].before, Lsn(30));
  EXPECT_EQ(holes[0].log_through, Lsn(50));

  list.Add(Pages(50));
  EXPECT_OK(RoutesTo(list.catalog(), {}));
  EXPECT_EQ(Holes(list.catalog()).size(), 1u);
}

TEST(CatalogTest, AnyLaterObjectShowsThatTheLastPieceIsMissing) {
  for (const std::string& witness :
       {NameOf(Log(30, 30)), DamagedNameOf(Log(20, 30)), PagesName(Pages(30), 0)}) {
    const ArchiveCatalog catalog = List().Add(Pages(10)).Add(Log(10, 20)).Add(witness).catalog();
    EXPECT_THAT(RoutesTo(catalog, {}), StatusIs(absl::StatusCode::kDataLoss)) << witness;
    EXPECT_EQ(Holes(catalog).size(), 1u) << witness;
  }
}

TEST(CatalogTest, ASignOfLifeMovesTheTimeAlone) {
  List list;
  list.Add(Pages(10)).Add(Log(10, 20));
  const RestorePoint later{.time_us = 500};
  EXPECT_FALSE(RoutesTo(list.catalog(), later).ok());
  list.Add(LogChunk{Lsn(20), Lsn(20), VolumeEpoch(1), 600});
  const auto routes = RoutesTo(list.catalog(), later);
  ASSERT_OK(routes);
  EXPECT_EQ(routes->front().log.size(), 1u);
  EXPECT_EQ(Windows(list.catalog()).front().last_us, 600);
}

TEST(CatalogTest, PrefersWhatIsProvedAndLeavesOutWhatIsDamaged) {
  List list;
  list.Add(Pages(10)).Add(Log(10, 20)).Add(Pages(20), kDamaged).Add(Log(20, 30)).Add(Log(30, 40));
  const SnapshotId unverified = Pages(30);
  list.Add(PagesName(unverified, 0)).Add(FolderOf(unverified) + kIndex);
  const auto routes = RoutesTo(list.catalog(), {.lsn = Lsn(35)});
  ASSERT_OK(routes);
  ASSERT_EQ(routes->size(), 2u);
  EXPECT_EQ(routes->front().snapshot.id.lsn, Lsn(10));
  EXPECT_EQ(routes->back().snapshot.id, unverified);

  list.Add(DamagedNameOf(Log(20, 30)));
  EXPECT_FALSE(RoutesTo(list.catalog(), {.lsn = Lsn(25)}).ok());
  EXPECT_EQ(RoutesTo(list.catalog(), {.lsn = Lsn(35)})->size(), 1u);
  EXPECT_EQ(list.catalog().damaged.size(), 1u);
}

TEST(CatalogTest, ASnapshotIsOneWithItsIndex) {
  const SnapshotId id = Pages(10);
  const ArchiveCatalog catalog =
      List().Add(PagesName(id, 0)).Add(FolderOf(id) + kVerified).catalog();
  EXPECT_FALSE(catalog.snapshots.front().is_usable());
  EXPECT_FALSE(catalog.snapshots.front().is_verified);
  EXPECT_THAT(RoutesTo(catalog, {}), StatusIs(absl::StatusCode::kOutOfRange));
}

// In minutes. The clock jumps from 20 to 9000 after LSN 20, and returns to 23 after LSN 30.
class WrongClockTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMinute = 60'000'000;

  WrongClockTest() {
    AddSnapshot(5, 5);
    AddSnapshot(10, 10);
    AddLog(5, 20, 20);
    AddStep(20, 20, 9000);
    AddLog(20, 30, 9002);
    AddSnapshot(30, 9002);
    AddStep(30, 9002, 23);
  }
  void AddSnapshot(uint64_t lsn, int64_t time) {
    list_.Add(SnapshotId{Lsn(lsn), VolumeEpoch(1), time * kMinute, time * kMinute});
  }
  void AddLog(uint64_t after, uint64_t through, int64_t time) {
    list_.Add(LogChunk{Lsn(after), Lsn(through), VolumeEpoch(1), time * kMinute});
  }
  void AddStep(uint64_t after, int64_t from, int64_t to, uint64_t sequence = 0) {
    list_.Add(
        NameOf(StepNote{{Lsn(after), from * kMinute, to * kMinute}, sequence, {VolumeEpoch(1)}}));
  }
  absl::StatusOr<std::vector<Route>> RoutesAt(int64_t time) const {
    return RoutesTo(list_.catalog(), {.time_us = time * kMinute});
  }
  Lsn OldestKept(int64_t horizon) const {
    const ArchiveCatalog catalog = list_.catalog();
    return Kept(catalog, horizon * kMinute).front()->id.lsn;
  }

  List list_;
};

TEST_F(WrongClockTest, TimesOnBothSidesHaveTheirRoutes) {
  AddStep(30, 9002, 24, /*sequence=*/1);  // the same step, after a request that seemed to fail
  AddLog(30, 40, 40);
  AddLog(40, 50, 50);
  ASSERT_OK(RoutesAt(15));
  EXPECT_EQ(RoutesAt(15)->front().snapshot.id.lsn, Lsn(10));
  EXPECT_THAT(std::string(RoutesAt(21).status().message()), HasSubstr("after LSN 20"));
  ASSERT_OK(RoutesAt(35));
  EXPECT_EQ(RoutesAt(35)->front().snapshot.id.lsn, Lsn(30));
  EXPECT_EQ(RoutesAt(35)->back().log.back().through, Lsn(40));
  EXPECT_THAT(RoutesAt(51), StatusIs(absl::StatusCode::kOutOfRange));
  EXPECT_EQ(Windows(list_.catalog()).back().last_us, 50 * kMinute);
}

TEST_F(WrongClockTest, OnlySignsOfLifeFromAfterTheStepCount) {
  AddLog(30, 30, 9002);
  EXPECT_THAT(RoutesAt(25), StatusIs(absl::StatusCode::kOutOfRange));
  AddLog(30, 30, 25);
  EXPECT_OK(RoutesAt(25));
  EXPECT_THAT(RoutesAt(26), StatusIs(absl::StatusCode::kOutOfRange));
  EXPECT_THAT(Needless(list_.catalog(), 0, VolumeEpoch(1), std::nullopt), ::testing::IsEmpty());
}

TEST_F(WrongClockTest, AJumpAgesNothingAndPruningGoesOnAfterIt) {
  EXPECT_EQ(OldestKept(8980), Lsn(5));
  AddLog(30, 40, 40);
  AddSnapshot(40, 40);
  EXPECT_EQ(OldestKept(40), Lsn(40));
  EXPECT_THAT(Needless(list_.catalog(), 40 * kMinute, VolumeEpoch(1), std::nullopt),
              ::testing::Contains(::testing::StartsWith("clock/")).Times(2));
}

}  // namespace
}  // namespace sextant::backup
