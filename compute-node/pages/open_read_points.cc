// See open_read_points.h.
#include "compute-node/pages/open_read_points.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/run/clock.h"
#include "compute-node/writer/held_log.h"
#include "compute-node/writer/writer.h"

namespace sextant::compute {
namespace {

// The number of grace points that are added in one grace period.
constexpr int kGraceSteps = 4;

}  // namespace

class OpenReadPoints::View final : public ReadView {
 public:
  View(OpenReadPoints* points, Lsn read_point, bool is_of_archive)
      : points_(*points), read_point_(read_point), is_of_archive_(is_of_archive) {
    if (is_of_archive) points_.of_archive_.insert(read_point);
    SetPatience(points_.read_timeout_);
  }
  ~View() override {
    std::lock_guard lock(points_.mutex_);
    points_.Close(read_point_);
    if (is_of_archive_) points_.of_archive_.extract(read_point_);
  }
  Lsn read_point() const override { return read_point_; }
  void Renew(std::string_view work) const override {
    std::lock_guard lock(points_.mutex_);
    points_.Renew(read_point_, work, run::Now());
  }

 private:
  OpenReadPoints& points_;
  const Lsn read_point_;
  const bool is_of_archive_;
};

absl::StatusOr<std::unique_ptr<ReadView>> OpenReadPoints::OpenView(Lsn read_point,
                                                                   bool is_of_archive) {
  if (read_point < floor()) return SnapshotTooOld(read_point, floor());
  Open(read_point);
  return std::make_unique<View>(this, read_point, is_of_archive);
}

void OpenReadPoints::Open(Lsn lsn) {
  ++open_[lsn];
  if (writer_ != nullptr) writer_->OpenReadPoint(lsn);
}

void OpenReadPoints::Close(Lsn lsn) {
  const auto point = open_.find(lsn);
  SEXTANT_CHECK(point != open_.end());
  if (--point->second == 0) open_.erase(point);
  if (writer_ != nullptr) writer_->CloseReadPoint(lsn);
}

void OpenReadPoints::AddGracePoint(Lsn vdl, Instant now) {
  next_grace_ = now + grace_period_ / kGraceSteps;
  renewals_.erase(renewals_.begin(), renewals_.lower_bound(floor()));
  grace_.push_back(vdl);
  if (writer_ != nullptr) writer_->OpenReadPoint(vdl);
  if (grace_.size() <= kGraceSteps + 1) return;
  if (writer_ != nullptr) writer_->CloseReadPoint(grace_.front());
  grace_.erase(grace_.begin());
}

std::optional<Lsn> OpenReadPoints::LowestOpen(Lsn from) const {
  const auto point = open_.lower_bound(std::max(from, floor()));
  return point == open_.end() ? std::nullopt : std::optional(point->first);
}

std::optional<Lsn> OpenReadPoints::LowestGrace() const {
  const auto point = std::lower_bound(grace_.begin(), grace_.end(), floor());
  return point == grace_.end() ? std::nullopt : std::optional(*point);
}

std::optional<Lsn> OpenReadPoints::LowestOfArchive() const {
  const auto point = of_archive_.lower_bound(floor());
  return point == of_archive_.end() ? std::nullopt : std::optional(*point);
}

// A point within the grace period has no age yet, so short reads leave no entry.
void OpenReadPoints::Renew(Lsn lsn, std::string_view work, Instant now) {
  if (!grace_.empty() && lsn >= grace_.front()) return;
  Renewal& renewal = renewals_[lsn];
  renewal.work = work;
  renewal.at = now;
}

std::vector<Lsn> OpenReadPoints::RenewedWithin(absl::Duration time, Instant now) const {
  std::vector<Lsn> points;
  for (auto it = renewals_.lower_bound(floor()); it != renewals_.end(); ++it) {
    if (now - it->second.at <= time) points.push_back(it->first);
  }
  return points;
}

Renewals OpenReadPoints::OpenRenewals() const {
  Renewals open;
  for (auto it = renewals_.lower_bound(floor()); it != renewals_.end(); ++it) {
    if (open_.contains(it->first)) open.insert(*it);
  }
  return open;
}

Lsn OpenReadPoints::floor() const {
  return writer_ != nullptr ? writer_->pgmrpl() : Lsn(published_floor_.load());
}

absl::Status OpenReadPoints::CheckKept(Lsn read_point) const {
  const Lsn floor(published_floor_.load(std::memory_order_acquire));
  return read_point < floor ? SnapshotTooOld(read_point, floor) : absl::OkStatus();
}

}  // namespace sextant::compute
