// See catalog.h.
#include "postgres/core/catalog.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/coding.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

// They also cover the records of the WAL and of the base backups.
constexpr uint64_t kFirstVersion = 1, kVersionWithGenerations = 2;
constexpr uint64_t kPolicyVersion = 1;
// Begins the settings of a checked backup. PostgreSQL takes it for a comment.
constexpr std::string_view kCheckedMark = "# Stored by Sextant with checked WAL.\n";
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

void PutForksAndBackups(std::string* out, const Generation& generation) {
  PutVarint(out, generation.forks.size());
  for (const auto& [timeline, fork] : generation.forks) {
    PutNumbers(out, {timeline, fork.parent, fork.lsn});
  }
  PutVarint(out, generation.backups.size());
  for (const BaseBackup& backup : generation.backups) {
    PutNumbers(out, {backup.id, backup.timeline, backup.start, backup.end, backup.wal_position,
                     static_cast<uint64_t>(absl::ToUnixMicros(backup.time)), backup.bytes});
    PutSized(out, Text(backup.is_checked ? kCheckedMark : "", backup.settings));
  }
}

BaseBackup ReadBackup(FieldReader* in) {
  BaseBackup backup{.id = in->Number(),
                    .timeline = static_cast<Timeline>(in->Number()),
                    .start = in->Number(),
                    .end = in->Number(),
                    .wal_position = in->Number(),
                    .time = absl::FromUnixMicros(static_cast<int64_t>(in->Number())),
                    .bytes = in->Number(),
                    .settings = in->String()};
  backup.is_checked = backup.settings.starts_with(kCheckedMark);
  if (backup.is_checked) backup.settings.erase(0, kCheckedMark.size());
  return backup;
}

Generation ReadIdentity(FieldReader* in) {
  return {.system_id = in->Number(), .major_version = in->Number(), .segment_bytes = in->Number()};
}

// Returns whether the generation is valid.
bool ReadForksAndBackups(FieldReader* in, Generation* generation) {
  for (uint64_t left = in->Number(); left > 0 && in->is_ok(); --left) {
    const Timeline timeline = in->Number();
    const Fork fork{static_cast<Timeline>(in->Number()), in->Number()};
    if (fork.parent >= timeline) return false;
    generation->forks[timeline] = fork;
  }
  for (uint64_t left = in->Number(); left > 0 && in->is_ok(); --left) {
    generation->backups.push_back(ReadBackup(in));
  }
  return in->is_ok() && generation->segment_bytes != 0;
}

// Oldest first.
std::vector<const BaseBackup*> AllBackups(const ServerCatalog& catalog) {
  std::vector<const BaseBackup*> all;
  for (const Generation& generation : catalog.generations) {
    for (const BaseBackup& backup : generation.backups) all.push_back(&backup);
  }
  return all;
}

BackupPolicy FirstPolicy(const PolicyFlags& flags, const ServerCatalog& catalog) {
  BackupPolicy policy;
  if (flags.keep_count.has_value()) policy.keep_period = absl::ZeroDuration();
  const std::vector<const BaseBackup*> all = AllBackups(catalog);
  if (all.size() <= std::max<size_t>(flags.keep_count.value_or(policy.keep_count), 1))
    return policy;
  // Only the oldest backup was older than the period when the newest was taken.
  const absl::Duration day = absl::Hours(24);
  policy.keep_period = absl::Floor(absl::AbsDuration(all.back()->time - all[1]->time), day) + day;
  return policy;
}

}  // namespace

std::string EncodeCatalog(const ServerCatalog& catalog) {
  const Generation& current = catalog.current();
  std::string out;
  PutNumbers(&out, {kVersionWithGenerations, current.system_id, current.major_version,
                    current.segment_bytes, catalog.restored_timeline, catalog.next_backup_id});
  PutSized(&out, catalog.restore_id);
  PutForksAndBackups(&out, current);
  PutNumbers(&out, {catalog.fenced_timeline, current.wal_start, catalog.generations.size() - 1});
  for (const Generation& earlier : catalog.generations) {
    if (&earlier == &current) break;
    PutNumbers(&out, {earlier.system_id, earlier.major_version, earlier.segment_bytes,
                      earlier.wal_start, earlier.wal_end});
    PutForksAndBackups(&out, earlier);
  }
  return out;
}

absl::StatusOr<ServerCatalog> DecodeCatalog(std::string_view record) {
  const absl::Status damaged = absl::DataLossError("the catalog of the server is damaged");
  FieldReader in(record);
  const uint64_t version = in.Number();
  if (version != kFirstVersion && version != kVersionWithGenerations) {
    return absl::UnimplementedError(Text("the catalog of the server has the unknown format ",
                                         version, ": use a newer release of sextant"));
  }
  ServerCatalog catalog{.generations = {ReadIdentity(&in)}};
  catalog.restored_timeline = in.Number();
  catalog.next_backup_id = in.Number();
  catalog.restore_id = in.String();
  if (!ReadForksAndBackups(&in, &catalog.current())) return damaged;
  if (version == kVersionWithGenerations) {
    catalog.fenced_timeline = in.Number();
    catalog.current().wal_start = in.Number();
    for (uint64_t left = in.Number(); left > 0; --left) {
      Generation earlier = ReadIdentity(&in);
      earlier.wal_start = in.Number();
      earlier.wal_end = in.Number();
      if (!ReadForksAndBackups(&in, &earlier)) return damaged;
      catalog.generations.insert(catalog.generations.end() - 1, std::move(earlier));
    }
  }
  if (!in.is_at_end()) return damaged;
  return catalog;
}

History HistoryOf(const Generation& generation, Timeline timeline) {
  History history = {{.timeline = timeline}};
  for (auto fork = generation.forks.find(timeline); fork != generation.forks.end();
       fork = generation.forks.find(fork->second.parent)) {
    history.back().begin = fork->second.lsn;
    history.push_back({.timeline = fork->second.parent, .end = fork->second.lsn});
  }
  std::reverse(history.begin(), history.end());
  return history;
}

void AddHistory(const History& history, Generation* generation) {
  for (size_t i = 1; i < history.size(); ++i) {
    generation->forks[history[i].timeline] = {history[i - 1].timeline, history[i].begin};
  }
}

Timeline UnusedTimeline(const ServerCatalog& catalog) {
  // The standby for which the last primary was fenced takes the next timeline.
  Timeline used = std::max(catalog.restored_timeline, catalog.fenced_timeline + 1);
  for (const Generation& generation : catalog.generations) {
    if (!generation.forks.empty()) used = std::max(used, generation.forks.rbegin()->first);
  }
  return used + 1;
}

void BeginGeneration(Generation next, uint64_t position, ServerCatalog* catalog) {
  catalog->current().wal_end = position;
  if (catalog->current().backups.empty()) catalog->generations.pop_back();
  next.backups.clear();
  next.wal_start = position;
  next.wal_end = UINT64_MAX;
  catalog->generations.push_back(std::move(next));
}

void ApplyFence(const RestoreFence& fence, ServerCatalog* catalog) {
  catalog->restore_id = fence.restore_id;
  catalog->restored_timeline = fence.timeline;
  catalog->fenced_timeline = 0;
  if (fence.target.parent != 0) catalog->current().forks[fence.timeline] = fence.target;
}

std::string FenceName(const RestoreFence& fence) {
  return Text(fence.restore_id, "/", fence.timeline, "/", fence.target.parent, "/",
              fence.target.lsn);
}

std::optional<RestoreFence> ParseFenceName(std::string_view name) {
  const std::vector<std::string> parts = absl::StrSplit(Text(name), '/');
  RestoreFence fence{.restore_id = parts[0]};
  if (parts.size() == 4 && absl::SimpleAtoi(parts[1], &fence.timeline) &&
      absl::SimpleAtoi(parts[2], &fence.target.parent) &&
      absl::SimpleAtoi(parts[3], &fence.target.lsn) && fence.target.parent < fence.timeline) {
    return fence;
  }
  return std::nullopt;
}

bool LeadsTo(const BaseBackup& backup, const History& history, WalLsn lsn) {
  const Span* const span = FindSpan(history, backup.timeline);
  return span != nullptr && backup.end <= std::min(span->end, lsn);
}

const BaseBackup* NewestBackupFor(const Generation& generation, const History& history, WalLsn lsn,
                                  absl::Time time) {
  const BaseBackup* newest = nullptr;
  for (const BaseBackup& backup : generation.backups) {
    if (LeadsTo(backup, history, lsn) && backup.time <= time) newest = &backup;
  }
  return newest;
}

std::string EncodePolicy(const BackupPolicy& policy) {
  std::string out;
  PutNumbers(&out, {kPolicyVersion, policy.wal_bytes,
                    static_cast<uint64_t>(absl::ToInt64Seconds(policy.interval)), policy.keep_count,
                    static_cast<uint64_t>(absl::ToInt64Seconds(policy.keep_period))});
  return out;
}

absl::StatusOr<BackupPolicy> DecodePolicy(std::string_view record) {
  FieldReader in(record);
  if (const uint64_t version = in.Number(); version != kPolicyVersion) {
    return absl::UnimplementedError(Text("the server's policy for backups has the unknown format ",
                                         version, ": use a newer release of sextant"));
  }
  const BackupPolicy policy{.wal_bytes = in.Number(),
                            .interval = absl::Seconds(static_cast<int64_t>(in.Number())),
                            .keep_count = in.Number(),
                            .keep_period = absl::Seconds(static_cast<int64_t>(in.Number()))};
  if (in.is_at_end()) return policy;
  return absl::DataLossError("the server's policy for backups is damaged");
}

BackupPolicy PolicyOf(const PolicyFlags& flags, const std::optional<BackupPolicy>& stored,
                      const ServerCatalog& catalog) {
  const BackupPolicy before = stored.has_value() ? *stored : FirstPolicy(flags, catalog);
  return {.wal_bytes = flags.wal_bytes.value_or(before.wal_bytes),
          .interval = flags.interval.value_or(before.interval),
          .keep_count = flags.keep_count.value_or(before.keep_count),
          .keep_period = flags.keep_period.value_or(before.keep_period)};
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

uint64_t FirstKeptPosition(const BackupPolicy& policy, const ServerCatalog& catalog,
                           const History& history, absl::Time now) {
  const bool has_period = policy.keep_period > absl::ZeroDuration();
  const absl::Time cutoff = has_period ? now - policy.keep_period : absl::InfiniteFuture();
  const std::vector<const BaseBackup*> all = AllBackups(catalog);
  if (all.empty()) return 0;
  size_t first = all.size() - std::clamp<size_t>(policy.keep_count, 1, all.size());
  while (first > 0 && all[first]->time > cutoff) --first;
  // After a restore to the past, later backups may lie on an abandoned timeline.
  const auto leads = [&](const BaseBackup& backup) { return LeadsTo(backup, history, UINT64_MAX); };
  const BaseBackup* needed = nullptr;
  for (const BaseBackup& backup : catalog.current().backups) {
    if (leads(backup) && (needed == nullptr || backup.time <= cutoff)) needed = &backup;
  }
  return std::min(all[first]->wal_position, needed != nullptr ? needed->wal_position : UINT64_MAX);
}

void ForgetBefore(uint64_t position, ServerCatalog* catalog) {
  for (Generation& generation : catalog->generations) {
    std::erase_if(generation.backups,
                  [position](const BaseBackup& backup) { return backup.wal_position < position; });
  }
  std::erase_if(catalog->generations, [](const Generation& generation) {
    return generation.backups.empty() && generation.wal_end != UINT64_MAX;
  });
  Generation& oldest = catalog->generations.front();
  if (oldest.wal_start <= position) oldest.wal_start = 0;
}

}  // namespace sextant::postgres
