// See attached_volume.h.
#include "compute-node/server/attached_volume.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/run/clock.h"
#include "compute-node/server/compute_metrics.h"
#include "compute-node/server/role_parts.h"
#include "compute-node/volume/reader_volume.h"
#include "frontend/dialect/database_translator.h"

namespace sextant::server {
namespace {

// Clients that do not take their last answers are disconnected after this time.
constexpr absl::Duration kAnswerTimeout = absl::Seconds(2);
// The status lists the oldest reads, and none that keeps nothing.
constexpr int kMaxReadHolds = 10;

}  // namespace

void AttachedVolume::AttachLog(compute::WriterVolume* volume, VolumeServiceOptions options) {
  log_ = std::make_unique<VolumeBackend>(volume, &write_lock_, options);
  keeper_ = std::make_unique<ConsumerKeeper>(log_.get(), context_.flags.volume.retain);
  log_->keeper = keeper_.get();
  context_.volume.Attach(log_.get());
  redo_ = std::make_unique<RedoBackend>(volume);
  context_.redo.Attach(redo_.get());
}

void AttachedVolume::AttachReadOnlyLog(compute::ReaderVolume* volume) {
  log_ = std::make_unique<VolumeBackend>(volume, VolumeServiceOptions{});
  log_->reader = volume;
  context_.volume.Attach(log_.get());
}

sql::SqlOptions AttachedVolume::OptionsFor(FindWriter find_writer) const {
  sql::SqlOptions options = MakeSqlOptions(context_.flags, &context_.activity);
  if (!find_writer) return options;
  options.is_read_only = true;
  options.find_writer = [find = std::move(find_writer)]() -> std::optional<sql::NodeAddress> {
    const std::optional<ComputeNodeAddress> writer = find();
    if (!writer) return std::nullopt;
    return sql::NodeAddress{writer->node, writer->address};
  };
  return options;
}

void AttachedVolume::Detach(const absl::Status& why, const Stages& stages) {
  {
    std::lock_guard lock(mutex_);
    is_detached_ = true;  // sql_ is constant from here on
  }
  context_.sql.Detach(why);
  if (log_ != nullptr) context_.volume.Detach(log_.get(), why);
  if (redo_ != nullptr) context_.redo.Detach(redo_.get(), why);
  write_lock_.Shutdown();
  stages.drain();
  if (sql_ != nullptr) sql_->CloseSessions(why);
  // Calls that wait for the volume can end only after it has answered them.
  stages.stop();
  if (keeper_ != nullptr) keeper_->Stop();
  if (statistics_.has_value()) statistics_->Stop();
  context_.sql.AwaitUnused(kAnswerTimeout);
  if (log_ != nullptr) context_.volume.AwaitUnused(log_.get(), kAnswerTimeout);
  if (redo_ != nullptr) context_.redo.AwaitUnused(redo_.get(), kAnswerTimeout);
  if (sql_ != nullptr) sql_->Stop();
}

void AttachedVolume::AddReadHolds(v1::ComputeStatus* status) const {
  std::lock_guard lock(mutex_);
  if (sql_ == nullptr || log_ == nullptr) return;
  if (keeper_ != nullptr) keeper_->FillStatus(status);
  const compute::Renewals renewals = log_->volume.OpenRenewals();
  std::vector<sql::SnapshotHold> holds = sql_->SnapshotHolds();
  for (const auto& [point, renewal] : renewals) {
    if (std::ranges::count(holds, point, &sql::SnapshotHold::read_point) > 0) continue;
    holds.push_back({.is_running = true, .read_point = point});
  }
  std::ranges::stable_sort(holds, {}, &sql::SnapshotHold::read_point);
  for (const sql::SnapshotHold& hold : holds) {
    if (hold.read_point < Lsn(status->pgmrpl())) continue;  // Its hold has ended.
    const compute::HeldLog::Held held = log_->volume.HeldAbove(hold.read_point);
    if (held.age <= absl::ZeroDuration() || status->read_holds_size() >= kMaxReadHolds) return;
    v1::ReadHold* row = status->add_read_holds();
    row->set_client(hold.client);
    row->set_statement(hold.statement);
    row->set_is_running(hold.is_running);
    row->set_read_point(hold.read_point.value());
    row->set_seconds(absl::ToDoubleSeconds(held.age));
    row->set_held_bytes(held.bytes);
    if (const auto renewal = renewals.find(hold.read_point); renewal != renewals.end()) {
      row->set_work(renewal->second.work);
      row->set_progress_seconds(absl::ToDoubleSeconds(run::Now() - renewal->second.at));
    }
  }
}

std::string AttachedVolume::NameReadHolds() const {
  v1::ComputeStatus status;
  AddReadHolds(&status);
  std::string names;
  for (const v1::ReadHold& hold : status.read_holds()) {
    names +=
        Text(names.empty() ? "" : ", ", hold.client().empty() && !hold.work().empty()
                                            ? hold.work()
                                            : Text(hold.client(), " (", hold.statement(), ")"));
  }
  return names;
}

void AttachedVolume::AddSqlMetrics(std::vector<prometheus::MetricFamily>* families) const {
  const sql::PageCosts pages = context_.activity.statements().page_costs();
  families->push_back(rpc::Total("sextant_sql_fetched_pages_total",
                                 "Pages that statements fetched from storage nodes",
                                 pages.fetched_pages));
  families->push_back(rpc::Total("sextant_sql_page_waits_total",
                                 "Times that a statement waited for pages", pages.waits));
  families->push_back(rpc::Total("sextant_sql_compilations_total",
                                 "Statements that SQLite has compiled",
                                 sql::StatementCache::compilations()));
  families->push_back(rpc::Total("sextant_sql_translations_total",
                                 "Statements of MySQL that were translated with the schema",
                                 mysql::DatabaseTranslator::translations()));
  std::lock_guard lock(mutex_);
  families->push_back(Gauge("sextant_sql_sessions", "SQL sessions and batches under way",
                            sql_ != nullptr ? sql_->open_sessions() : 0));
}

}  // namespace sextant::server
