// See store.h.
#include "tests/simulation/disk/store.h"

#include <algorithm>
#include <set>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"
#include "tests/simulation/engine/life.h"

namespace sextant::simulation {
namespace {

// Every read may find another world than the one before; waiting for each would only take time.
constexpr uint64_t kReadsOfAWait = 4;

absl::Status CheckLife() {
  if (!Life::IsOver()) return absl::OkStatus();
  return absl::UnavailableError("simulated disk: the process is dead");
}

}  // namespace

absl::Status Store::Read() {
  RETURN_IF_ERROR(CheckLife());
  CountFoundLoss();
  if (!sim_.rng.OneIn(kReadsOfAWait)) return absl::OkStatus();
  run::Pause(kReadsOfAWait * disk_.ReadTime());
  return CheckLife();
}

void Store::CountFoundLoss() {
  const std::optional<uint64_t> before = std::exchange(failures_at_lost_read_, std::nullopt);
  if (before.has_value() && collect_failures_() > *before) sim_.Count(Rare::kLostPageWriteFound);
}

void Store::CountInterrupted() {
  CountFoundLoss();
  if (has_flushed_) sim_.Count(Rare::kKilledBeforeLogDrop);
  if (has_collected_) sim_.Count(Rare::kKilledAfterLogDrop);
}

absl::Status Store::Commit(const storage::StoreWrite& write) {
  RETURN_IF_ERROR(CheckLife());
  for (const SegmentId segment : write.dropped_segments) ++drops_[segment];
  disk_.Begin(write);
  run::Pause(disk_.WriteTime());
  RETURN_IF_ERROR(CheckLife());
  RETURN_IF_ERROR(disk_.End());
  if (write.log_drops.empty()) return absl::OkStatus();
  sim_.Count(Rare::kLogCollected);
  has_flushed_ = false;
  has_collected_ = true;
  return absl::OkStatus();
}

absl::Status Store::Adopt(const storage::StoreWrite& write) {
  RETURN_IF_ERROR(CheckLife());
  disk_.Begin(write, /*is_moved=*/true);
  run::Pause(disk_.WriteTime());
  RETURN_IF_ERROR(CheckLife());
  return disk_.End();
}

absl::Status Store::error() const {
  RETURN_IF_ERROR(CheckLife());
  return disk_.error();
}

absl::Status Store::Fail(absl::Status error) {
  RETURN_IF_ERROR(CheckLife());
  return disk_.Fail(std::move(error));
}

std::unique_ptr<storage::JournalFiles> Store::JournalFiles() {
  const auto during = [this](storage::JournalDisk::Operation operation) {
    if (operation == storage::JournalDisk::Operation::kRead) {
      return has_started_ ? Read() : absl::OkStatus();
    }
    run::Pause(disk_.WriteTime());
    RETURN_IF_ERROR(CheckLife());
    return disk_.EndInJournal(operation);
  };
  return disk_.journal().Files({.before = CheckLife, .during = during});
}

std::vector<std::string> Store::FilesSetAside() {
  std::set<std::string> names;
  for (const auto& [name, bytes] : disk_.journal().set_aside) names.insert(Text(name.salt));
  was_damaged_ = !names.empty() && is_damaged_ != nullptr && is_damaged_();
  return {names.begin(), names.end()};
}

absl::Status Store::RemoveSetAside(const std::vector<std::string>& names) {
  RETURN_IF_ERROR(CheckLife());
  if (was_damaged_) sim_.Violate("I9", "a damaged file was removed before it had been replaced");
  std::erase_if(disk_.journal().set_aside, [&](const auto& file) {
    return std::ranges::count(names, Text(file.first.salt)) > 0;
  });
  sim_.Count(Rare::kDamagedFileRemoved);
  return absl::OkStatus();
}

absl::Status Store::FlushPages() {
  RETURN_IF_ERROR(CheckLife());
  run::Pause(disk_.WriteTime());
  RETURN_IF_ERROR(CheckLife());
  has_flushed_ = true;
  return disk_.FlushPages();
}

absl::Status Store::WritePage(SegmentId segment, PageNo page, const page::PageImage& image) {
  RETURN_IF_ERROR(CheckLife());
  return disk_.WritePage(segment, page, image);
}

// Nothing of a run is on the disk before its end.
class Store::Run final : public storage::PageRun {
 public:
  Run(Store* store, SegmentId segment)
      : store_(*store), segment_(segment), drops_(store->drops_[segment]) {}

  absl::Status Add(PageNo page, const page::PageImage& image) override {
    SEXTANT_CHECK(versions_.empty() || versions_.back().first < page) << "pages must ascend";
    versions_.emplace_back(page, image);
    return CheckLife();
  }
  absl::Status Finish() override {
    RETURN_IF_ERROR(store_.Read());
    if (store_.drops_[segment_] != drops_) return absl::NotFoundError("the segment was dropped");
    for (const auto& [page, image] : versions_) {
      RETURN_IF_ERROR(store_.WritePage(segment_, page, image));
    }
    RETURN_IF_ERROR(store_.disk_.FlushPages());
    for (const auto& [page, image] : versions_) {
      const storage::FoundPage found = store_.disk_.ReadFlushedPage(segment_, page, image.lsn);
      if (!found.ok() || !found->has_value())
        return absl::CancelledError("the disk lost a version");
    }
    store_.sim_.Count(Rare::kPageRunStored);
    return absl::OkStatus();
  }

 private:
  Store& store_;
  const SegmentId segment_;
  const uint64_t drops_;
  std::vector<std::pair<PageNo, page::PageImage>> versions_;
};

std::unique_ptr<storage::PageRun> Store::BeginPageRun(SegmentId segment) {
  return std::make_unique<Run>(this, segment);
}

absl::Status Store::DropPageVersions(SegmentId segment, PageNo page, Lsn below) {
  RETURN_IF_ERROR(CheckLife());
  has_collected_ = false;
  return disk_.DropPageVersions(segment, page, below);
}

absl::Status Store::DropPageVersion(SegmentId segment, PageNo page, Lsn lsn) {
  RETURN_IF_ERROR(CheckLife());
  return disk_.DropPageVersion(segment, page, lsn);
}

// --- at the start, which takes no time

absl::StatusOr<std::vector<storage::SegmentState>> Store::LoadStates() {
  return disk_.LoadStates();
}

absl::StatusOr<std::optional<storage::LogHighWater>> Store::LoadHighWater(SegmentId segment) {
  return disk_.LoadHighWater(segment);
}

absl::Status Store::ScanLog(
    SegmentId segment, storage::LogPosition from,
    const std::function<void(storage::LogPosition, std::shared_ptr<const std::string>)>& visit) {
  return disk_.ScanLog(segment, from, visit);
}

// --- reading

absl::StatusOr<std::string> Store::ReadBatch(SegmentId segment, storage::LogPosition position) {
  RETURN_IF_ERROR(Read());
  return disk_.ReadBatch(segment, position);
}

absl::StatusOr<std::string> Store::ReadRecord(SegmentId segment, storage::LogPosition position,
                                              uint32_t offset, uint32_t size) {
  RETURN_IF_ERROR(Read());
  return disk_.ReadRecord(segment, position, offset, size);
}

absl::StatusOr<std::optional<page::PageImage>> Store::ReadPage(SegmentId segment, PageNo page,
                                                               Lsn at_or_below) {
  RETURN_IF_ERROR(Read());
  if (collect_failures_ != nullptr && disk_.HasUnreadLostWrite(segment, page)) {
    failures_at_lost_read_ = collect_failures_();
  }
  return disk_.ReadPage(segment, page, at_or_below);
}

absl::StatusOr<std::optional<page::PageImage>> Store::ReadFlushedPage(SegmentId segment,
                                                                      PageNo page, Lsn lsn) {
  RETURN_IF_ERROR(Read());
  return disk_.ReadFlushedPage(segment, page, lsn);
}

absl::StatusOr<std::vector<PageNo>> Store::ListPages(SegmentId segment, PageNo from, size_t limit) {
  RETURN_IF_ERROR(Read());
  return disk_.ListPages(segment, from, limit);
}

absl::StatusOr<std::optional<PageNo>> Store::ScanPages(
    SegmentId segment, PageNo from, size_t limit,
    const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit) {
  RETURN_IF_ERROR(Read());
  return disk_.ScanPages(segment, from, limit, visit);
}

}  // namespace sextant::simulation
