// Maintenance: what is deleted is never missed, wherever the deletion is cut off.
#include "backup/archive/maintenance.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "common/base/prng.h"

namespace sextant::backup {
namespace {

constexpr int64_t kSecond = 1'000'000;

// An archive as writers fill it that follow each other, and sometimes both write for a while. LSN n
// is durable after n seconds.
class Sample {
 public:
  explicit Sample(uint64_t seed) : prng_(seed) {
    uint64_t at = 1 + prng_.Below(5);
    AddSnapshot(at);
    for (int i = 0; i < 60; ++i) {
      if (prng_.Below(10) == 0) ++epoch_;
      if (prng_.Below(25) == 0) at += 1 + prng_.Below(5);     // a gap
      const uint64_t back = epoch_ > 1 ? prng_.Below(3) : 0;  // what the one before wrote, too
      const uint64_t begin = at - std::min(at, back);
      at += 1 + prng_.Below(9);
      Add(LogChunk{Lsn(begin), Lsn(at), VolumeEpoch(epoch_), Time(at)});
      if (prng_.Below(6) == 0) {
        Add(LogChunk{Lsn(at), Lsn(at), VolumeEpoch(epoch_), Time(at) + kSecond / 2});
      }
      if (prng_.Below(8) == 0) AddSnapshot(at);
    }
    end_ = at;
  }

  ArchiveCatalog catalog() const {
    std::vector<StoredObject> objects;
    for (const auto& [name, bytes] : objects_) objects.push_back({name, bytes});
    return MakeCatalog(objects);
  }
  void Delete(const std::string& name) { objects_.erase(name); }
  bool Has(const std::string& name) const { return objects_.contains(name); }
  uint64_t end() const { return end_; }
  uint64_t epoch() const { return epoch_; }
  // What the snapshots' indexes name.
  std::set<std::string> Named(const std::vector<const Snapshot*>& snapshots) const {
    std::set<std::string> names;
    for (const Snapshot* snapshot : snapshots) {
      const auto& chunks = indexes_.at(snapshot->id);
      names.insert(chunks.begin(), chunks.end());
    }
    return names;
  }

  static int64_t Time(uint64_t lsn) { return static_cast<int64_t>(lsn) * kSecond; }

 private:
  void Add(const LogChunk& chunk) { objects_[NameOf(chunk)] = 10; }
  void AddSnapshot(uint64_t lsn) {
    const SnapshotId id{Lsn(lsn), VolumeEpoch(epoch_), Time(lsn), Time(lsn)};
    std::vector<std::string> chunks;
    for (uint64_t i = 0; i < 3; ++i) {
      const bool is_shared = last_epoch_ == epoch_ && prng_.Below(2) == 0;
      chunks.push_back(is_shared ? last_chunks_[i] : PagesName(id, i));
      objects_[chunks.back()] = 100;
    }
    const bool is_cut_off = prng_.Below(8) == 0;
    if (!is_cut_off) objects_[FolderOf(id) + kIndex] = 1;
    const uint64_t verdict = prng_.Below(8);
    if (!is_cut_off && verdict > 1) objects_[FolderOf(id) + kVerified] = 1;
    if (verdict == 0) objects_[FolderOf(id) + kDamaged] = 1;
    indexes_[id] = chunks;
    if (is_cut_off || verdict <= 1) return;
    last_chunks_ = chunks;
    last_epoch_ = epoch_;
  }

  Prng prng_;
  uint64_t epoch_ = 1, last_epoch_ = 0, end_ = 0;
  std::map<std::string, uint64_t> objects_;
  std::map<SnapshotId, std::vector<std::string>> indexes_;
  std::vector<std::string> last_chunks_;
};

// By its best way, all of which is there.
bool IsReached(const Sample& history, const ArchiveCatalog& catalog, const RestorePoint& moment) {
  const auto routes = RoutesTo(catalog, moment);
  if (!routes.ok()) return false;
  for (const std::string& name : history.Named({&routes->front().snapshot})) {
    EXPECT_TRUE(history.Has(name)) << "a snapshot lacks " << name;
  }
  return true;
}

std::vector<RestorePoint> ReachedSince(const Sample& history, uint64_t begin) {
  std::vector<RestorePoint> reached;
  const ArchiveCatalog catalog = history.catalog();
  for (uint64_t lsn = begin; lsn <= history.end(); ++lsn) {
    for (const RestorePoint& moment :
         {RestorePoint{.lsn = Lsn(lsn)}, RestorePoint{.time_us = Sample::Time(lsn)}}) {
      if (IsReached(history, catalog, moment)) reached.push_back(moment);
    }
  }
  return reached;
}

TEST(UpkeepTest, NothingThatIsDeletedIsMissedWhereverItStops) {
  size_t deleted = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    SCOPED_TRACE(seed);
    Sample history(seed);
    const uint64_t begin = Prng(seed).Below(history.end());
    const std::vector<RestorePoint> kept = ReachedSince(history, begin);
    const ArchiveCatalog catalog = history.catalog();
    const auto named = history.Named(Kept(catalog, Sample::Time(begin)));
    const std::vector<std::string> needless =
        Needless(catalog, Sample::Time(begin), VolumeEpoch(history.epoch()), named);
    for (size_t i = 0; i < needless.size(); ++i) {
      history.Delete(needless[i]);
      if (i % 5 != 0 && i + 1 != needless.size()) continue;
      const ArchiveCatalog left = history.catalog();
      for (const RestorePoint& moment : kept) {
        ASSERT_TRUE(IsReached(history, left, moment))
            << "LSN " << moment.lsn << " or time " << moment.time_us << " after " << needless[i];
      }
    }
    deleted += needless.size();
    // Once is enough.
    const auto again = history.Named(Kept(history.catalog(), Sample::Time(begin)));
    EXPECT_EQ(Needless(history.catalog(), Sample::Time(begin), VolumeEpoch(history.epoch()), again)
                  .size(),
              0u);
  }
  EXPECT_GT(deleted, 1000u);
}

TEST(UpkeepTest, LeavesToANewerWriterWhatIsIts) {
  const Sample history(3);
  ASSERT_GT(history.epoch(), 2u);
  for (const std::string& name :
       Needless(history.catalog(), Sample::Time(history.end()), VolumeEpoch(1), std::nullopt)) {
    const auto parsed = ParseName(name);
    EXPECT_EQ(parsed->log ? parsed->log->epoch : parsed->snapshot->epoch, VolumeEpoch(1));
  }
}

TEST(UpkeepTest, TakesASnapshotWhenOneIsDue) {
  const SnapshotId id{Lsn(10), VolumeEpoch(1), 0, 0};
  const std::string folder = FolderOf(id);
  const LogChunk log{Lsn(10), Lsn(20), VolumeEpoch(1), kSecond};
  std::vector<StoredObject> objects;
  const auto next = [&](uint64_t reach, absl::Duration age) {
    return NextMaintenanceTask(MakeCatalog(objects), Lsn(reach), absl::ToInt64Microseconds(age),
                               absl::Hours(168));
  };
  EXPECT_EQ(next(10, {}), MaintenanceTask::kTakeSnapshot);
  objects.push_back({folder + kIndex, 1});
  EXPECT_EQ(next(10, {}), MaintenanceTask::kVerifySnapshot);
  objects.push_back({NameOf(log), 300 << 20});
  EXPECT_EQ(next(20, absl::Hours(48)), MaintenanceTask::kVerifySnapshot) << "not one copy more";
  objects.back() = {folder + kVerified, 1};
  EXPECT_EQ(next(10, absl::Hours(48)), MaintenanceTask::kNone) << "nothing has changed";
  EXPECT_EQ(next(20, {}), MaintenanceTask::kTakeSnapshot) << "the log does not lead there";
  objects.push_back({NameOf(log), 1});
  EXPECT_EQ(next(20, absl::Hours(23)), MaintenanceTask::kNone);
  EXPECT_EQ(next(20, absl::Hours(24)), MaintenanceTask::kTakeSnapshot);
  objects.back().bytes = 300 << 20;
  EXPECT_EQ(next(20, {}), MaintenanceTask::kTakeSnapshot) << "much log";
  objects.back().bytes = 1;
  objects.push_back({folder + kDamaged, 1});
  EXPECT_EQ(next(20, {}), MaintenanceTask::kTakeSnapshot);
}

}  // namespace
}  // namespace sextant::backup
