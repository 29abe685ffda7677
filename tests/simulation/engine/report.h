// Report: what one simulated day was like, in numbers, and what rule it broke, if any.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace sextant::simulation {

// Each class of fault, counted where it strikes. Names are in report.cc.
enum class Fault {
  kMessageLost,
  kMessageDuplicated,
  kMessageDamaged,
  kStreamReset,
  kPartition,
  kNodeKilled,
  kPowerLost,
  kNodePaused,
  kWriterKilled,
  kWriterKilledInRecovery,
  kWriterPaused,
  kRivalStarted,
  kWriteFailed,
  kSyncFailed,
  kDiskFull,
  kDiskLimping,
  kDiskHung,
  kStreamSilenced,
  kWriteTorn,
  kLogSuffixLost,
  kLogMiddleLost,
  kBitFlipped,
  kWriteMisdirected,
  kPageDamaged,
  kPageTableLost,
  kPageWriteLost,
  kDiskLost,
  kReaderKilled,
  kReaderPaused,
  kReaderPromoted,
  kMirrorKilled,
  kMirrorPaused,
  kFrameTorn,
  kFrameDamaged,
  kLastFrameDamaged,
  kSectorUnreadable,
  kNodeDied,
  kZoneOutage,
  kControllerKilled,
  kControllerPaused,
  kCatalogOutage,
  kMessageLate,
  kRouterKilled,
  kRouterPaused,
  kSplitKilled,
  kDirectoryRestored,
  kNodeCloned,
  kClusterMoved,
  kCount
};

// Situations that a simulator which never met them could say nothing about.
enum class Rare {
  kRecordOnOneOfReadQuorum,
  kTailWrittenBack,
  kRecordsAnnulled,
  kPartOfMtrAnnulled,
  kLateWriteRefused,
  kLateRecordAnnulled,
  kKilledInDiscovery,
  kKilledInFence,
  kKilledInReadTail,
  kKilledInWriteBack,
  kKilledInTruncation,
  kSameEpochClaimedTwice,
  kUnfinishedTruncationFound,
  kFencedWriterWoke,
  kUnknownCommitSurvived,
  kUnknownCommitAnnulled,
  kDamageFoundAtStart,
  kDamageHealed,
  kRecoveryMetDamage,
  kLossReported,
  kGossipFilledHole,
  kMemberBehind,
  kFourBatchesInFlight,
  kRaiseRefusedForRoom,
  kCommitWithZoneDown,
  kReadBelowQuorum,
  kBlockedByHungDisks,
  kOldReadPointServed,
  kFoundingInterrupted,
  kSucceededWriterAsked,
  kProofRefusedFenced,
  kProofTooLate,
  kPageRunStored,
  kWritersSlowed,
  kLogCollected,
  kKilledBeforeLogDrop,
  kKilledAfterLogDrop,
  kCollectMetDamage,
  kReadMetDamagedBase,
  kLogAskedForIsCollected,
  kRebuildBegun,
  kRebuildFinished,
  kLostPageWriteRead,
  kLostPageWriteFound,
  kDamageFoundAtWork,
  kPageRepaired,
  kJournalFileReused,
  kBatchMoved,
  kDamagedFileRemoved,
  kReaderJumped,
  kReaderChangedWriter,
  kReaderLeftOldWriter,
  kReaderReadOldPoint,
  kRedoApplied,
  kPageInvalidated,
  kCommitDuringChange,
  kTwoChangesInEffect,
  kChangeFinished,
  kChangeUndone,
  kUndoneWhileHydrating,
  kRecoveryMetChange,
  kWriterDiedInChange,
  kSegmentDropped,
  kLostMemberReplaced,
  kCandidateLost,
  kVolumeGrew,
  kWaitedForGrowth,
  kVolumeFull,
  kCommitInAddedGroup,
  kWriterDiedGrowing,
  kGrowthTakenOver,
  kTooFewForDrill,
  kDurableOnTwoOnly,
  kReaderLedByItself,
  kExportedFromThree,
  kRepairInterrupted,
  kLostNodeReturned,
  kVolumeRepaired,
  kRegionCopiedPages,
  kTwoMirrorsOpen,
  kMirrorMissedGrowth,
  kMirrorChangedMembers,
  kRegionPromoted,
  kEdgePassedRegionOver,
  kLeaderFenced,
  kGapRefused,
  kRepetitionAcknowledged,
  kRecordsAtReader,
  kTrimMetCursor,
  kChunkReclaimed,
  // Of runs with placement, from here on. The first four are in the order of placement::Cause.
  kMovedForRepair,
  kMovedForDrain,
  kMovedForHost,
  kMovedForBalance,
  kMoveUndone,
  kMoveThrottled,
  kMoveWaitedForZone,
  kLateRequestRefused,
  kPlanOvertaken,
  kOldWriterObserved,
  kMachineJoined,
  kDrainUndone,
  kNodeRemoved,
  kFailoverAfterMove,
  kRemovedNodeHadJoined,
  // Of runs with forced promotions, from here on.
  kRegionPromotedByForce,
  kRegionReplaced,
  kReplacedRegionStartedAlone,
  kEdgeRefusedOlderClaim,
  kRejoinLostCommits,
  kRejoinLostNothing,
  // Of runs with shards, from here on.
  kCommitAcrossShards,
  kLockYielded,
  kRowLockAwaited,
  kHomeAsked,
  kPrepareInherited,
  kCutAdvanced,
  kShardSplit,
  kSplitOutlivedCommand,
  kCopyDropped,
  kSweepResumed,
  kCount
};

inline constexpr size_t kFaults = static_cast<size_t>(Fault::kCount);
inline constexpr size_t kRares = static_cast<size_t>(Rare::kCount);
std::string_view Name(Fault fault);
std::string_view Name(Rare rare);

// All numbers of it, and nothing else: workers send them as they lie in memory.
struct ReportNumbers {
  std::array<uint64_t, kFaults> faults{};
  std::array<uint64_t, kRares> rares{};
  uint64_t seeds = 0;
  uint64_t events = 0;
  int64_t simulated_nanos = 0;
  uint64_t commits_acked = 0;
  uint64_t commits_unknown = 0;
  uint64_t reads = 0;
  uint64_t proven_reads = 0;
  uint64_t recoveries = 0;
  uint64_t records_acked = 0;
  uint64_t sql_requests = 0;   // answered, or given up
  uint64_t beyond_budget = 0;  // seeds whose faults may end in "unavailable" or "reported loss"
  uint64_t trace_hash = 0;     // of one seed; the sum over several
  // Of commits while some node could commit, in worlds without and with slow links.
  int64_t longest_pause_ms = 0, longest_slow_pause_ms = 0;
};

struct Report : ReportNumbers {
  std::string violation;  // the first; empty: none

  void Add(const Report& other);
};

// One line per group: the summary that a run ends with.
std::string Summary(const Report& report);
// The situations that were never met, but for those that are `not_wanted`.
std::string NeverMet(const Report& report, const std::set<Rare>& not_wanted);

}  // namespace sextant::simulation
