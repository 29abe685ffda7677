// See log_upkeep.h.
#include "compute-node/service/log_upkeep.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "common/run/outcome.h"
#include "compute-node/pages/background_pace.h"
#include "compute-node/records/catalog.h"
#include "compute-node/records/reclaim.h"
#include "compute-node/records/retention.h"
#include "compute-node/service/log_description.h"
#include "compute-node/service/log_view.h"

namespace sextant::server {
namespace {

constexpr size_t kLogsInStatus = 100;
constexpr size_t kCursorsInStatus = 1000;
constexpr size_t kLogsRetainedPerTick = 1000;
constexpr compute::BackgroundPace kReclaimPace{.longest = absl::Milliseconds(200)};

absl::StatusOr<v1::RawVolumeProgress> Summarize(LogView* view) {
  uint64_t bucket = 0;
  ASSIGN_OR_RETURN(std::vector<records::RecordLog> logs,
                   records::ListLogs(view->space(), &bucket, kLogsInStatus));
  std::ranges::sort(logs, {}, [](const records::RecordLog& log) { return log.head().name.view(); });
  v1::RawVolumeProgress summary;
  summary.set_read_point(view->read_point().value());
  size_t cursor_count = 0;
  for (const records::RecordLog& log : logs) {
    cursor_count += log.head().cursor_count;
    if (summary.logs().size() == kLogsInStatus || cursor_count > kCursorsInStatus) break;
    RETURN_IF_ERROR(DescribeLog(log, summary.add_logs()));
  }
  return summary;
}

absl::Status RetainLog(VolumeBackend* backend, const std::string& name, int64_t now_us) {
  const absl::Duration timeout = backend->options.commit_timeout;
  const run::Outcome<absl::Status> done;
  backend->appender.value().ChangeLogs(
      [&name, id = backend->volume.volume(), now_us](records::LogSpace* space) -> absl::Status {
        ASSIGN_OR_RETURN(records::RecordLog log, records::FindLog(space, name));
        return records::Retain(space, &log, id, now_us);
      },
      compute::RoomUse::kFrees, timeout,
      [backend, timeout, done](const absl::StatusOr<Lsn>& lsn) {
        if (!lsn.ok()) return done.Set(lsn.status());
        backend->volume.WhenDurable(*lsn, timeout,
                                    [done](const absl::Status& status) { done.Set(status); });
      });
  return done.Take();
}

}  // namespace

std::optional<v1::RawVolumeProgress> LogUpkeep::summary() const {
  std::lock_guard lock(mutex_);
  return summary_;
}

void LogUpkeep::NoteTrouble(const absl::Status& trouble) {
  std::lock_guard lock(mutex_);
  if (summary_.has_value()) summary_.emplace().set_trouble(std::string(trouble.message()));
}

void LogUpkeep::Tick(absl::StatusOr<VolumeUse> use) {
  const absl::Status open = use.ok() ? (*use)->volume.CheckOpen() : use.status();
  if (!open.ok()) return NoteTrouble(open);
  if (is_looking_.exchange(true)) return;
  const auto shared = std::make_shared<VolumeUse>(*std::move(use));
  (*shared)->engine_pages.Find(/*is_physical=*/false, (*shared)->options.commit_timeout,
                               [this, shared](const absl::StatusOr<raw::PageMap>& map) {
                                 if (!map.ok() || map->is_identity()) {
                                   is_looking_ = false;
                                   return;
                                 }
                                 pool_().Post([this, shared] {
                                   Look(shared);
                                   is_looking_ = false;
                                 });
                               });
}

void LogUpkeep::Look(const SharedUse& use) {
  VolumeBackend& backend = **use;
  const auto read = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::unique_ptr<LogView> view, LogView::Open(&backend.volume));
    ASSIGN_OR_RETURN(const records::Directory directory, view->space()->LoadDirectory());
    ASSIGN_OR_RETURN(v1::RawVolumeProgress summary, Summarize(view.get()));
    summary.set_log_count(directory.log_count);
    has_trimmed_pages_ = directory.first_to_reclaim != records::kNoExtent;
    has_retention_ = directory.has_retention != 0;
    std::lock_guard lock(mutex_);
    summary_ = std::move(summary);
    return absl::OkStatus();
  };
  std::unique_lock lock(mutex_);
  const bool is_unchanged = summary_ && summary_->read_point() == backend.volume.vdl().value();
  if (!summary_.has_value()) summary_.emplace().set_trouble("the logs are being read");
  lock.unlock();
  if (const absl::Status status = is_unchanged ? absl::OkStatus() : read(); !status.ok()) {
    return NoteTrouble(status);
  }
  const bool writes = backend.appender.has_value() && !backend.options.is_mirror;
  if (writes && has_trimmed_pages_ && !is_reclaiming_.exchange(true)) Reclaim(use);
  if (!writes || !has_retention_ || is_retaining_.exchange(true)) return;
  pool_().Post([this, use] {
    if (const absl::Status status = Retain(&**use); absl::IsDataLoss(status)) {
      spdlog::error("the retention of a log cannot be applied{}", rpc::Fields("error", status));
    }
    is_retaining_ = false;
  });
}

// A view finds the logs that are due, so that the others cost no time under the write lock.
absl::Status LogUpkeep::Retain(VolumeBackend* backend) {
  const int64_t now_us = absl::ToUnixMicros(run::WallTime());
  ASSIGN_OR_RETURN(std::unique_ptr<LogView> view, LogView::Open(&backend->volume));
  next_bucket_ %= records::kBuckets;
  ASSIGN_OR_RETURN(const std::vector<records::RecordLog> logs,
                   records::ListLogs(view->space(), &next_bucket_, kLogsRetainedPerTick));
  absl::Status status;
  std::vector<std::string> names;
  for (const records::RecordLog& log : logs) {
    const absl::StatusOr<records::DueTrim> due =
        records::FindDueTrim(view->space(), log, backend->volume.volume(), now_us);
    status.Update(due.status());
    if (records::LacksRetentionVolume(log.head()) ||
        (due.ok() && due->before > log.head().start.position)) {
      names.emplace_back(log.head().name.view());
    }
  }
  view = nullptr;
  for (const std::string& name : names) {
    const absl::Status trimmed = RetainLog(backend, name, now_us);
    status.Update(trimmed);
    if (!trimmed.ok() && !absl::IsDataLoss(trimmed)) break;  // a later tick tries again
  }
  return status;
}

// Each step waits for its quorum. If others have committed meanwhile, it then rests as long as it
// took, so that they keep their share.
void LogUpkeep::Reclaim(const SharedUse& use) {
  const Instant began = run::Now();
  const auto has_worked = std::make_shared<bool>(false);
  const auto finish = [this, use, began, has_worked](const absl::Status& status, Lsn lsn) {
    if (status.ok() && *has_worked) {
      const auto rest = kReclaimPace.RestAfter(run::Now() - began, (*use)->volume.head() != lsn);
      return pool_().After(rest, [this, use] { Reclaim(use); });
    }
    if (absl::IsDataLoss(status)) {
      spdlog::error("trimmed records cannot be freed{}", rpc::Fields("error", status));
    }
    is_reclaiming_ = false;  // the next tick tries again
  };
  const absl::Duration timeout = (*use)->options.commit_timeout;
  (*use)->appender.value().ChangeLogs(
      [has_worked](records::LogSpace* space) -> absl::Status {
        ASSIGN_OR_RETURN(*has_worked, records::Reclaim(space));
        return absl::OkStatus();
      },
      compute::RoomUse::kFrees, timeout,
      [use, timeout, finish](const absl::StatusOr<Lsn>& lsn) {
        if (!lsn.ok()) return finish(lsn.status(), Lsn());
        (*use)->volume.WhenDurable(
            *lsn, timeout, [finish, at = *lsn](const absl::Status& status) { finish(status, at); });
      });
}

}  // namespace sextant::server
