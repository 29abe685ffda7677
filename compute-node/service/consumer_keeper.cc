// See consumer_keeper.h.
#include "compute-node/service/consumer_keeper.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/log/clock_steps.h"
#include "common/page/delta.h"
#include "common/page/scratch.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"
#include "common/run/clock.h"
#include "common/volume/branch_origin.h"
#include "common/volume/setting_owner.h"
#include "compute-node/sql/space/free_list.h"
#include "sql/request/database_settings.h"
#include "sql/request/named_consumer.h"
#include "sql/sqlite/page_one.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kKeeperInterval = absl::Milliseconds(500);
constexpr absl::Duration kStoreInterval = absl::Seconds(5);
constexpr uint64_t kKeptRecordBytes = 24;  // beside its payload, about

bool MayPass(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) || absl::IsAborted(error) ||
         absl::IsResourceExhausted(error) || absl::IsCancelled(error);
}

}  // namespace

void ConsumerKeeper::Start(sql::SqlExecutor* executor) {
  executor_ = executor;
  opened_at_ = volume_.vdl();
  volume_.KeepForConsumers(Lsn());
  task_.Start("consumers", [this] { return Step(); });
}

void ConsumerKeeper::Report(const v1::ReportConsumerRequest& report) {
  std::lock_guard lock(mutex_);
  has_reports_ = true;
  positions_.Report(report.name(), Lsn(report.file_lsn()),
                    {Lsn(report.unconfirmed_lsn()), Lsn(report.sent_lsn())});
  if (knows_named_) volume_.KeepForConsumers(positions_.KeptFrom(), positions_.NamedHolds(floor_));
}

absl::Status ConsumerKeeper::Release(const std::string& name) {
  if (!name.starts_with(volume::kBranchHoldPrefix)) {
    return absl::InvalidArgumentError("only a branch can release its consumer");
  }
  std::lock_guard lock(mutex_);
  if (!knows_named_) return absl::UnavailableError("the writer has not read its consumers yet");
  if (!positions_.HasNamed(name)) return absl::OkStatus();
  released_.insert(name);
  task_.WakeNow();
  return absl::UnavailableError("the consumer is being removed");
}

// Whoever has released one asks until it is gone, so a failure needs no handling here.
void ConsumerKeeper::RemoveReleased() {
  std::unique_lock lock(mutex_);
  const std::set<std::string> released = std::exchange(released_, {});
  lock.unlock();
  for (const std::string& name : released) Query(sql::kRemoveConsumer, {name}).IgnoreError();
}

absl::Duration ConsumerKeeper::Step() {
  RemoveReleased();
  const Lsn floor = volume_.status(/*max_pgs=*/0).progress.pgmrpl;
  const absl::Status named = ReadNamed(floor);
  if (MayPass(named) && !knows_named_) return kKeeperInterval;
  const bool is_first = !knows_named_ && opened_at_ > floor && HasBinlog();
  const absl::StatusOr<bool> has_more = FollowLog(floor);
  if (!has_more.ok()) {
    spdlog::debug("the log cannot be read for consumers now{}",
                  rpc::Fields("error", has_more.status()));
  }
  {
    std::lock_guard lock(mutex_);
    // What the last writer has kept, it may have kept for a consumer that has missed nothing.
    if (is_first) positions_.Report("", floor, {floor, opened_at_});
    knows_named_ = true;
    floor_ = floor;
    // Log that cannot be read is of no use to a consumer, and its size would never be known.
    if (!has_more.ok() && !MayPass(has_more.status())) BeginTail(volume_.vdl());
    positions_.Expire(floor, SteadyTime(), has_all_);
    volume_.KeepForConsumers(positions_.KeptFrom(), positions_.NamedHolds(floor_));
  }
  StorePositions();
  return has_more.value_or(false) ? absl::ZeroDuration() : kKeeperInterval;
}

bool ConsumerKeeper::HasBinlog() {
  const absl::StatusOr<raw::PageMap> map = backend_.engine_pages.Await(/*is_physical=*/false);
  return is_sqlite_ && (!map.ok() || map->is_identity()) && !executor_->is_sharded();
}

absl::StatusOr<std::vector<sql::Row>> ConsumerKeeper::Query(const char* sql, sql::Row parameters) {
  sql::Request request{.statements = {{.sql = sql, .parameters = std::move(parameters)}}};
  request.manages_users = true;
  // A default timeout would outwait a large transaction, whose whole log would be kept meanwhile.
  request.timeout = backend_.options.commit_timeout;
  sql::Response response = run::Await<sql::Response>(
      [&](const auto& done) { executor_->Batch(std::move(request), done, "consumers"); });
  if (response.error.has_value())
    return absl::Status(response.error->code, response.error->message);
  return std::move(response.results[0].rows);
}

// For a new consumer, all that is left is kept, and its lag counts from now.
absl::Status ConsumerKeeper::ReadNamed(Lsn floor) {
  const Lsn now = volume_.vdl();
  std::vector<PageNo> watched = pages_;
  watched.push_back(sql::kPageOne);
  if (read_at_ == now || (read_at_ && executor_->engine().AreUnchanged(watched, *read_at_, now))) {
    return absl::OkStatus();
  }
  auto pages = Query("SELECT pageno FROM dbstat('main') WHERE name = ?1", {sql::kSettingsTable});
  is_sqlite_ = !absl::IsInvalidArgument(pages.status());
  if (!is_sqlite_) pages.emplace();
  RETURN_IF_ERROR(pages.status());
  std::vector<sql::Row> rows;
  if (!pages->empty()) {
    ASSIGN_OR_RETURN(rows, Query(sql::kSelectConsumers));
  }
  read_at_ = now;
  pages_.clear();
  for (const sql::Row& page : *pages) {
    const auto* const number = std::get_if<int64_t>(&page.front());
    if (number != nullptr) pages_.emplace_back(*number - 1);
  }
  std::vector<compute::NamedConsumer> named;
  for (const sql::Row& row : rows) {
    const sql::StoredConsumer stored = sql::ConsumerOfRow(row);
    if (!volume::OwnsSetting(volume_.volume(), stored.volume)) continue;
    named.push_back({stored.name,
                     absl::Seconds(stored.keep_seconds),
                     stored.max_bytes,
                     {stored.unconfirmed, stored.sent}});
  }
  std::lock_guard lock(mutex_);
  if (!positions_.has_named() && !named.empty()) tail_.reset();
  positions_.SetNamed(named, {.unconfirmed = floor, .sent = now});
  return absl::OkStatus();
}

void ConsumerKeeper::BeginTail(Lsn after) {
  tail_.emplace(&volume_, after);
  positions_.BeginLog(after);
  stamps_ = compute::StampReader();
  inherited_ = absl::UnixEpoch();
  has_all_ = false;
}

// Without named consumers it is enough to see a write, so it skips what is more than one piece.
absl::StatusOr<bool> ConsumerKeeper::FollowLog(Lsn floor) {
  const Lsn end = volume_.vdl();
  std::unique_lock lock(mutex_);
  const bool has_named = positions_.has_named();
  if (!positions_.KeptFrom().has_value() && knows_named_) {
    tail_.reset();
    return false;
  }
  if (!tail_.has_value()) BeginTail(has_named ? floor : knows_named_ ? end : opened_at_);
  lock.unlock();
  ASSIGN_OR_RETURN(const std::vector<log::RedoRecord> records, tail_->Next(absl::ZeroDuration()));
  lock.lock();
  uint64_t bytes = 0;
  bool is_write = false;
  for (const log::RedoRecord& record : records) {
    bytes += record.payload.size() + kKeptRecordBytes;
    is_write = is_write || !IsUpkeep(record);
    if (!record.header.is_cpl) continue;
    positions_.AddCommit(record.header.lsn, std::exchange(bytes, 0), TimeOf(record),
                         std::exchange(is_write, false));
  }
  if (!has_named && tail_->position() < end) tail_.emplace(&volume_, end);
  has_all_ |= tail_->position() >= end;
  return tail_->position() < end;
}

// A commit must never seem older than it is, because the log that is let go cannot be had again.
// Only those before the opening depend on their stamps.
std::optional<absl::Time> ConsumerKeeper::TimeOf(const log::RedoRecord& last) {
  if (last.header.lsn > opened_at_) return SteadyTime();
  const auto time_us = stamps_.Next(page::ReadTimeStamp(last.payload, last.header.is_full_image));
  if (!time_us) return std::nullopt;
  inherited_ = std::min(std::max(inherited_, absl::FromUnixMicros(*time_us)), started_);
  const bool is_gap =
      log::IsClockStep(absl::ToUnixMicros(inherited_), absl::ToUnixMicros(started_));
  positions_.SetPause(inherited_, is_gap ? started_ - inherited_ : absl::ZeroDuration());
  return inherited_;
}

// The node's own commits store positions and the archive's setting, and erase free pages. A
// database that shows no sign of consumers must get the space of those pages back.
bool ConsumerKeeper::IsUpkeep(const log::RedoRecord& record) const {
  std::string page(volume_.geometry().page_bytes, '\0');
  const bool has_consumers = has_reports_ || positions_.has_named();
  const PageNo number = record.header.page;
  return number == sql::LockBytePage(page.size()) || std::ranges::count(pages_, number) > 0 ||
         (has_consumers &&
          page::ApplyPayload(record.payload, record.header.is_full_image, &page).ok() &&
          page::IsBlank(page));
}

void ConsumerKeeper::StorePositions() {
  if (backend_.options.is_mirror || run::Now() < store_at_) return;
  std::unique_lock lock(mutex_);
  const std::vector<compute::NamedConsumer> unstored = positions_.Unstored();
  lock.unlock();
  for (const compute::NamedConsumer& consumer : unstored) {
    store_at_ = run::Now() + kStoreInterval;
    const auto stored = Query(sql::kStoreConsumerPosition,
                              {consumer.name, static_cast<int64_t>(volume_.volume().value()),
                               static_cast<int64_t>(consumer.position.unconfirmed.value()),
                               static_cast<int64_t>(consumer.position.sent.value())});
    if (stored.ok()) continue;
    return spdlog::debug("a consumer's position is not stored{}",
                         rpc::Fields("consumer", consumer.name, "error", stored.status()));
  }
}

void ConsumerKeeper::FillStatus(v1::ComputeStatus* status) const {
  std::lock_guard lock(mutex_);
  if (!knows_named_) return;
  v1::NamedConsumers* const list = status->mutable_named_consumers();
  for (const auto& [consumer, kept_bytes, lag_bytes, lag] : positions_.List(SteadyTime())) {
    v1::NamedConsumers::Consumer* const row = list->add_consumers();
    row->set_name(consumer.name);
    row->set_keep_seconds(absl::ToInt64Seconds(consumer.keep));
    row->set_max_bytes(consumer.max_bytes);
    row->set_lsn(consumer.position.sent.value());
    row->set_kept_lsn(consumer.position.unconfirmed.value());
    row->set_is_lost(consumer.position.sent < floor_);
    if (!has_all_) continue;
    row->set_kept_bytes(kept_bytes);
    if (row->is_lost()) continue;  // the log that would tell is gone
    row->set_lag_bytes(lag_bytes);
    row->set_lag_seconds(absl::ToDoubleSeconds(lag));
  }
}

}  // namespace sextant::server
