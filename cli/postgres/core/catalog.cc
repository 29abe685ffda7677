// See catalog.h.
#include "cli/postgres/core/catalog.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "common/base/coding.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

// Also covers the records of the WAL and of the base backups.
constexpr uint64_t kCatalogVersion = 1;
constexpr uint64_t kLeastWalBetweenBackups = 1 << 30;

void PutNumbers(std::string* out, std::initializer_list<uint64_t> numbers) {
  for (const uint64_t number : numbers) PutVarint(out, number);
}

// Returns zeros and empty texts after the first malformed field.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

  uint64_t Number() {
    uint64_t number = 0;
    is_ok_ = is_ok_ && GetVarint(&rest_, &number);
    return number;
  }
  std::string String() {
    std::string_view text;
    is_ok_ = is_ok_ && GetSized(&rest_, &text);
    return std::string(text);
  }
  bool is_ok() const { return is_ok_; }
  bool is_at_end() const { return is_ok_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool is_ok_ = true;
};

BaseBackup ReadBackup(FieldReader* in) {
  return {.id = in->Number(),
          .timeline = static_cast<Timeline>(in->Number()),
          .start = in->Number(),
          .end = in->Number(),
          .wal_position = in->Number(),
          .time = absl::FromUnixMicros(static_cast<int64_t>(in->Number())),
          .bytes = in->Number(),
          .settings = in->String()};
}

}  // namespace

std::string EncodeCatalog(const Catalog& catalog) {
  std::string out;
  PutNumbers(&out, {kCatalogVersion, catalog.system_id, catalog.major_version,
                    catalog.segment_bytes, catalog.restored_timeline, catalog.next_backup_id});
  PutSized(&out, catalog.restore_id);
  PutVarint(&out, catalog.forks.size());
  for (const auto& [timeline, fork] : catalog.forks) {
    PutNumbers(&out, {timeline, fork.parent, fork.lsn});
  }
  PutVarint(&out, catalog.backups.size());
  for (const BaseBackup& backup : catalog.backups) {
    PutNumbers(&out, {backup.id, backup.timeline, backup.start, backup.end, backup.wal_position,
                      static_cast<uint64_t>(absl::ToUnixMicros(backup.time)), backup.bytes});
    PutSized(&out, backup.settings);
  }
  return out;
}

absl::StatusOr<Catalog> DecodeCatalog(std::string_view record) {
  const absl::Status damaged = absl::DataLossError("the catalog of the server is damaged");
  FieldReader in(record);
  if (const uint64_t version = in.Number(); version != kCatalogVersion) {
    return absl::UnimplementedError(Text("the catalog of the server has the unknown format ",
                                         version, ": use a newer release of sextant"));
  }
  Catalog catalog;
  catalog.system_id = in.Number();
  catalog.major_version = in.Number();
  catalog.segment_bytes = in.Number();
  catalog.restored_timeline = in.Number();
  catalog.next_backup_id = in.Number();
  catalog.restore_id = in.String();
  for (uint64_t left = in.Number(); left > 0 && in.is_ok(); --left) {
    const Timeline timeline = in.Number();
    const Catalog::Fork fork{static_cast<Timeline>(in.Number()), in.Number()};
    if (fork.parent >= timeline) return damaged;
    catalog.forks[timeline] = fork;
  }
  for (uint64_t left = in.Number(); left > 0 && in.is_ok(); --left) {
    catalog.backups.push_back(ReadBackup(&in));
  }
  if (!in.is_at_end() || catalog.segment_bytes == 0) return damaged;
  return catalog;
}

History HistoryOf(const Catalog& catalog, Timeline timeline) {
  History history = {{.timeline = timeline}};
  for (auto fork = catalog.forks.find(timeline); fork != catalog.forks.end();
       fork = catalog.forks.find(fork->second.parent)) {
    history.back().begin = fork->second.lsn;
    history.push_back({.timeline = fork->second.parent, .end = fork->second.lsn});
  }
  std::reverse(history.begin(), history.end());
  return history;
}

void AddHistory(const History& history, Catalog* catalog) {
  for (size_t i = 1; i < history.size(); ++i) {
    catalog->forks[history[i].timeline] = {history[i - 1].timeline, history[i].begin};
  }
}

Timeline UnusedTimeline(const Catalog& catalog) {
  const Timeline attached = catalog.forks.empty() ? 1 : catalog.forks.rbegin()->first;
  return std::max(attached, catalog.restored_timeline) + 1;
}

bool LeadsTo(const BaseBackup& backup, const History& history, WalLsn lsn) {
  const Span* const span = FindSpan(history, backup.timeline);
  return span != nullptr && backup.end <= std::min(span->end, lsn);
}

const BaseBackup* NewestBackupFor(const Catalog& catalog, const History& history, WalLsn lsn) {
  const BaseBackup* newest = nullptr;
  for (const BaseBackup& backup : catalog.backups) {
    if (LeadsTo(backup, history, lsn)) newest = &backup;
  }
  return newest;
}

bool IsBackupDue(const BackupPolicy& policy, const BaseBackup* last, uint64_t segment_bytes,
                 WalLsn lsn, absl::Time now) {
  if (last == nullptr || now - last->time >= policy.interval) return true;
  const uint64_t limit =
      policy.wal_bytes != 0 ? policy.wal_bytes : std::max(kLeastWalBetweenBackups, last->bytes);
  // A backup ends with a segment switch, whose padding must not cause the next backup.
  const WalLsn since = SegmentEnd(last->end, segment_bytes);
  return lsn > since && lsn - since >= limit;
}

void AddBackup(const BackupPolicy& policy, BaseBackup backup, Catalog* catalog) {
  std::vector<BaseBackup>& backups = catalog->backups;
  backups.push_back(std::move(backup));
  while (backups.size() > std::max<size_t>(policy.keep, 1)) backups.erase(backups.begin());
}

}  // namespace sextant::postgres
