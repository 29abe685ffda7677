// See catalog.h.
#include "compute-node/records/catalog.h"

#include <algorithm>
#include <cstddef>

#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/limits.h"

namespace sextant::records {
namespace {

constexpr uint64_t kTermsPerEpoch = 1'000'000;
// More than the terms of 40 forced promotions, which the original volume may have had since.
constexpr uint64_t kTermLeap = uint64_t{1} << 44;

// A backup of release 0.4.0, or one without logs, does not name its volume. So each volume also
// begins at a place of its own within an epoch.
uint64_t NextTerm(TermSource source, Directory* directory) {
  const uint64_t spread = Prng(source.volume.value()).Next();
  const bool is_restored = directory->volume == VolumeId()
                               ? directory->last_term / kTermsPerEpoch > source.epoch.value()
                               : directory->volume != source.volume;
  if (is_restored) directory->term_base = directory->last_term + kTermLeap + spread % kTermLeap;
  directory->volume = source.volume;
  const uint64_t floor =
      directory->term_base + source.epoch.value() * kTermsPerEpoch + spread % (kTermsPerEpoch / 2);
  return directory->last_term = std::max(directory->last_term, floor) + 1;
}

uint64_t BucketAddress(uint64_t bucket) { return kBucketsAddress + bucket * sizeof(Extent); }
uint64_t NextLinkAddress(Extent home) { return AddressOf(home) + offsetof(Head, next_in_bucket); }

// The place of a log in the chain of its bucket.
struct ChainLink {
  uint64_t address = 0;  // where its home is stored
  Extent home;           // none: the log is missing, and belongs at the end of the chain
};

absl::StatusOr<ChainLink> FindLink(LogSpace* space, std::string_view name) {
  RETURN_IF_ERROR(raw::CheckName("log", name));
  for (ChainLink link{BucketAddress(Crc32c(name) % kBuckets)};;) {
    ASSIGN_OR_RETURN(link.home, space->Load<Extent>(link.address));
    if (link.home == kNoExtent) return link;
    ASSIGN_OR_RETURN(const RecordLog log, RecordLog::Load(space, link.home));
    if (log.head().name.view() == name) return link;
    link.address = NextLinkAddress(link.home);
  }
}

}  // namespace

absl::StatusOr<RecordLog> FindLog(LogSpace* space, std::string_view name) {
  ASSIGN_OR_RETURN(const ChainLink link, FindLink(space, name));
  if (link.home != kNoExtent) return RecordLog::Load(space, link.home);
  return absl::NotFoundError(Text("there is no log ", name, ": `sextant log list` shows the logs"));
}

absl::StatusOr<RecordLog> OpenLog(LogSpace* space, std::string_view name, TermSource source) {
  ASSIGN_OR_RETURN(ChainLink link, FindLink(space, name));
  const bool is_new = link.home == kNoExtent;
  if (is_new) {
    ASSIGN_OR_RETURN(link.home, space->Allocate());
    RETURN_IF_ERROR(space->Store(link.address, link.home));
  }
  ASSIGN_OR_RETURN(Directory directory, space->LoadDirectory());
  ASSIGN_OR_RETURN(RecordLog log, RecordLog::Load(space, link.home));
  Head head = log.head();
  if (head.is_shared != 0) {
    return absl::AlreadyExistsError(
        Text("log ", name, " is shared, so it has no leader: join it as a producer"));
  }
  head.term = NextTerm(source, &directory);
  head.term_start = head.end.position;
  if (is_new) {
    head.id = head.term;
    head.name = Name(name);
    ++directory.log_count;
  }
  RETURN_IF_ERROR(space->StoreDirectory(directory));
  RETURN_IF_ERROR(log.SetHead(head));
  return log;
}

absl::StatusOr<RecordLog> OpenLogIf(LogSpace* space, std::string_view name, TermSource source,
                                    OpenCondition condition) {
  absl::StatusOr<RecordLog> found = FindLog(space, name);
  if (!found.ok() && (condition.replaces != 0 || !absl::IsNotFound(found.status()))) return found;
  if (found.ok() && found->head().term != condition.replaces) {
    const Head& head = found->head();
    const bool is_repeated = head.opener == condition.opener && head.opener_term == head.term;
    if (is_repeated && condition.opener != 0) return found;
    return absl::AbortedError(Text("log ", name, " has term ", head.term, ", not ",
                                   condition.replaces, ": another writer has opened it"));
  }
  ASSIGN_OR_RETURN(RecordLog log, OpenLog(space, name, source));
  Head head = log.head();
  head.opener = condition.opener;
  head.opener_term = head.term;
  RETURN_IF_ERROR(log.SetHead(head));
  return log;
}

absl::StatusOr<uint64_t> JoinLog(LogSpace* space, std::string_view name, TermSource source,
                                 uint64_t random) {
  absl::StatusOr<RecordLog> log = FindLog(space, name);
  if (absl::IsNotFound(log.status())) {
    ASSIGN_OR_RETURN(log, OpenLog(space, name, source));
    Head head = log->head();
    head.is_shared = 1;
    RETURN_IF_ERROR(log->SetHead(head));
  }
  RETURN_IF_ERROR(log.status());
  if (log->head().is_shared != 0) return log->AddProducer(random);
  return absl::AlreadyExistsError(
      Text("log ", name, " was not created as a shared log: open it, or use another name"));
}

absl::Status DeleteLog(LogSpace* space, std::string_view name) {
  ASSIGN_OR_RETURN(const ChainLink link, FindLink(space, name));
  if (link.home == kNoExtent) return absl::OkStatus();
  ASSIGN_OR_RETURN(RecordLog log, RecordLog::Load(space, link.home));
  Head head = log.head();
  RETURN_IF_ERROR(space->Store(link.address, head.next_in_bucket));
  ASSIGN_OR_RETURN(Directory directory, space->LoadDirectory());
  --directory.log_count;
  RETURN_IF_ERROR(space->StoreDirectory(directory));
  head.id = 0;
  RETURN_IF_ERROR(log.SetHead(head));
  return log.AskForReclaim();
}

absl::StatusOr<std::vector<RecordLog>> ListLogs(LogSpace* space, uint64_t* bucket, size_t count) {
  if (*bucket == 0) space->Prefetch(kBucketsAddress, kBuckets * sizeof(Extent));
  std::vector<RecordLog> logs;
  for (; *bucket < kBuckets && logs.size() < count; ++*bucket) {
    ASSIGN_OR_RETURN(Extent home, space->Load<Extent>(BucketAddress(*bucket)));
    while (home != kNoExtent) {
      ASSIGN_OR_RETURN(const RecordLog log, RecordLog::Load(space, home));
      home = logs.emplace_back(log).head().next_in_bucket;
    }
  }
  return logs;
}

}  // namespace sextant::records
