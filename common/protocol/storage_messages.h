// What compute nodes and segments say to each other, as plain structs. Core.
//
// State machines take and give these; only common/rpc turns them into protobuf (storage_wire.h).
// Every message that touches a segment carries the sender's volume epoch: a segment that has
// answered for a newer one refuses it with FAILED_PRECONDITION. proto/sextant/v1/storage.proto is
// the same contract on the wire.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/directory_id.h"
#include "common/base/ids.h"
#include "common/log/batch.h"
#include "common/log/lsn.h"
#include "common/page/delta.h"
#include "common/protocol/room_messages.h"
#include "common/quorum/quorum.h"
#include "common/volume/descriptor.h"
#include "common/volume/mirror_claim.h"

namespace sextant::protocol {

// The longest lease of reads that anybody grants, takes or waits for.
inline constexpr absl::Duration kMaxReadLease = absl::Seconds(10);

// Answer to a batch. OK: everything through `scl` is durable on this segment (synced, no gap).
// FAILED_PRECONDITION: `epoch` above the batch's means the sender is fenced for good; below it
// means that the segment must first be told of the sender's epoch (RaiseEpoch). DATA_LOSS: the
// batch arrived damaged. RESOURCE_EXHAUSTED: no room on disk; nothing was stored. NOT_FOUND: no
// such segment here.
struct AppendAck {
  SegmentId segment;
  IncarnationId incarnation;  // whose word it is; {0}: no such segment here
  VolumeEpoch epoch;          // the segment's own
  Lsn scl;
  absl::Status status;
  // So many bytes of batches the node still takes before it refuses them for want of room; nullopt:
  // plenty.
  std::optional<uint64_t> room = {};
  MirrorTerm term = {};  // as in SegmentStatus
};

// How far a segment has come that is rebuilt from its peers' pages, since their log no longer
// reaches down to it.
struct RebuildProgress {
  std::string peer;           // the member that pages are copied from, last
  uint64_t pages_copied = 0;  // in this pass
  uint64_t bytes_copied = 0;
  PageNo next;  // pages of the group below it are done

  bool operator==(const RebuildProgress&) const = default;
};

// How far a segment has come with all that it lacks: pages, their read-back, and log. The unit is a
// byte that is fetched, so a page that is read back counts less than its size.
struct CatchUpProgress {
  uint64_t done_bytes = 0;
  uint64_t left_bytes = 0;
  std::optional<absl::Duration> time_left = {};  // nullopt: it has not advanced lately

  double share() const {
    const double done = static_cast<double>(done_bytes);
    return done_bytes == 0 ? 0 : done / (done + static_cast<double>(left_bytes));
  }
  bool operator==(const CatchUpProgress&) const = default;
};

// What a segment has got from its peers since its node started.
struct RepairSources {
  std::map<std::string, uint64_t> log_bytes = {};  // by peer
  uint64_t page_bytes = 0;

  bool operator==(const RepairSources&) const = default;
};

// Asks a segment which volume epoch it has promised to stay with; travels on the append stream. The
// answer is what holds at the moment of answering, from memory: no disk is waited for.
struct EpochProbe {
  SegmentId segment;
  uint64_t round = 0;  // the asker's; comes back with the answer
  // The asker's own, as a sign that this writer lives; {0}: it gives none.
  VolumeEpoch writer_epoch = {};
  bool wants_lease = false;
  bool cannot_commit = false;  // The writer lives, but lacks a write quorum of good members.
  std::optional<RoomQuestion> room = {};
};
struct EpochAnswer {
  SegmentId segment;
  IncarnationId incarnation;  // likewise
  uint64_t round = 0;
  VolumeEpoch epoch;  // {0}: no such segment here
  // For so long from the question on the segment's word holds: whoever claims the volume meanwhile
  // answers no client before it has passed. Zero: it does not.
  absl::Duration lease = {};
  MirrorTerm term = {};                 // as in SegmentStatus
  std::optional<RoomReport> room = {};  // if the probe has asked
};

// As SegmentStatus::may_have_had: nothing says how far the log reached.
inline constexpr Lsn kAnyLsn{UINT64_MAX >> 1};

// The copy of a storage node's data directory that has the highest known generation
// (docs/design/damage.md, "Copied directories").
struct DirectoryCopy {
  std::string node;
  uint64_t lineage = 0;     // a random number that a directory shares with its copies
  uint64_t generation = 0;  // above that of the directory that was copied, which begins with 0
  std::string address;      // where it runs, for people

  bool operator==(const DirectoryCopy&) const = default;
};

// Everything a segment says of itself: for recovery, for a connecting writer, for `cluster status`.
struct SegmentStatus {
  SegmentId segment;
  IncarnationId incarnation;
  volume::Descriptor descriptor;
  volume::Membership membership;                // of its protection group
  quorum::Slot slot = 0;                        // its own place among the members
  VolumeEpoch epoch;                            // highest it has durably answered for
  WriterId writer;                              // whose claim on `epoch` it accepted
  std::vector<volume::Truncation> truncations;  // by epoch
  Lsn scl;
  Lsn known_vdl;      // highest VDL it was told with a durable batch
  Lsn pg_lsn_at_vdl;  // last LSN of the protection group at or below known_vdl
  Lsn pgmrpl;
  // Records at or below it are no longer kept as log: page versions hold their effect.
  Lsn log_start;
  // Below it no read is answered, whatever PGMRPL is: the segment was rebuilt from newer pages.
  Lsn read_floor;
  uint64_t log_bytes = 0;      // of the log held, as stored
  uint64_t records_ahead = 0;  // held above a gap, not counted by scl
  // Part of its log failed its checksum or is lost, so it may lack what it once acknowledged; until
  // resent records have closed the gap.
  bool is_damaged = false;
  // The highest LSN that it may have acknowledged and cannot show. Without `is_damaged` its tail is
  // only in doubt: a crash may have torn it. 0: there is none.
  Lsn may_have_had = {};
  std::optional<RebuildProgress> rebuild;  // while it is being rebuilt
  // Since a writer of the newest epoch promised here gave its last sign of life, or since the node
  // started, if that was later. A node sets it in every status that it sends.
  std::optional<absl::Duration> writer_silence;
  // The same for a writer that could commit. It is empty until any writer has been heard.
  std::optional<absl::Duration> commit_silence = {};
  // What is left of the longest lease that was granted here, or may have been.
  absl::Duration lease_left = {};
  volume::CopyGoal copy_goal = {};  // the highest that a mirror gave it
  MirrorTerm term = {};             // the highest that a mirror has claimed within `epoch`
  // It was in a data directory that was copied, and no writer has admitted it yet.
  bool is_copy = false;
  uint64_t lineage = 0;                    // of its data directory
  std::vector<DirectoryCopy> copies = {};  // of its own directory and those of the other members
  // It rises whenever any copy on the node advances. A node copies its segments in turn, so this is
  // the sign of life of all that lack something. 0: none has advanced.
  uint64_t repair_steps = 0;
  // It is empty if the segment lacks nothing, or the size of the work is not known yet.
  std::optional<CatchUpProgress> catch_up = {};
  uint32_t missing_copies = 0;  // as the last claim that had the number told it
  RepairSources repaired = {};
};

// A storage node and the segments it hosts.
struct NodeStatus {
  std::string node;
  std::string zone;
  std::vector<SegmentStatus> segments;
  DirectoryId directory{};  // that holds them
  uint64_t copy_id = 0;     // identifies this copy of the directory; 0: it is the original
  std::vector<std::string> stuck = {};  // the threads and disks that its watchdog finds stuck
  bool is_disk_stuck = false;           // one of those is its disk
  std::optional<uint64_t> room = {};    // as in AppendAck
  absl::Duration late_scrub = {};       // the time of a pass, if that exceeds the scrub's interval
};

// The answers to a list of claims or creations, in the order of the requests.
using SegmentReplies = std::vector<absl::StatusOr<SegmentStatus>>;

// Makes a segment of a new protection group. Idempotent for an equal descriptor and membership, and
// where the node holds a segment of that id and slot that never held a record, left by a growth
// that was not finished; ABORTED if it holds any other. FAILED_PRECONDITION: the node has another
// data directory than the one that is meant; what it had acknowledged in that is lost.
struct CreateSegmentRequest {
  volume::Descriptor descriptor;
  PgId pg;
  volume::Membership membership;
  quorum::Slot slot = 0;
  DirectoryId directory{};
};

// Claims `epoch` for `writer` and installs truncations, geometry and membership; durable before the
// reply, which is the segment's status after all of it. Used to fence, to truncate, to grow the
// volume, to replace a member, and to bring one that was away up to date. Accepted when epoch > the
// segment's, or equal and of the same writer; FAILED_PRECONDITION otherwise. Of the segment's list
// and the request's the one whose last truncation is of the higher epoch wins, whole: lists are
// never merged, since a truncation that its recovery did not finish may rightly be missing from the
// later one. Of geometry and membership those of the higher epoch stay. INVALID_ARGUMENT: not this
// volume or group; ABORTED: another content under a known epoch.
// The claimant answers no client while the leases last that the replies tell of.
struct RaiseEpochRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  WriterId writer;
  std::vector<volume::Truncation> truncations;   // the whole list that the sender knows
  std::optional<volume::Descriptor> descriptor;  // the volume as the sender knows it
  std::optional<volume::Membership> membership;  // of this protection group
  volume::CopyGoal copy_goal = {};               // the higher one stays
  // Among mirrors, whose `epoch` and `writer` are equal, a lower term is refused. So is an equal
  // one of another claimant, unless `membership` is of that term.
  MirrorTerm term = {};
  WriterId claimant = {};
  std::vector<DirectoryCopy> copies = {};  // of the members' directories; higher generations stay
  uint64_t admits = 0;  // the segment is no copy any more if its directory has this generation
  bool cannot_commit = false;  // as in EpochProbe
  // The members of the group, without candidates, that take no commits. A node copies the group
  // first that lacks the most. nullopt: recovery.
  std::optional<uint32_t> missing_copies = {};
};

// Records in (after, min(through, scl)], in order, each once, none annulled, at least one record if
// there is one and otherwise up to about max_bytes. OUT_OF_RANGE: records above `after` were
// collected (SegmentStatus::log_start); their effect is in the pages.
struct ReadLogRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  Lsn after;
  Lsn through{UINT64_MAX};
  uint64_t max_bytes = log::kMaxBatchBytes / 2;
};
struct ReadLogReply {
  std::vector<log::RedoRecord> records;
  Lsn scl;              // the segment's
  bool is_last = true;  // nothing more lies in the range asked for
};

// Pages as of a read point. Served when the segment is complete: its SCL has reached `pg_lsn`, the
// protection group's last LSN at or below the read point, as the reader knows; a reader that does
// not know sends none and relies on what batches told the segment. OUT_OF_RANGE: read point below
// the segment's PGMRPL, or the segment is not complete through it. DATA_LOSS: a stored byte is
// damaged.
struct ReadPagesRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  Lsn read_point;
  std::optional<Lsn> pg_lsn;
  std::vector<PageNo> pages;
  bool is_last_resort = false;  // also below PGMRPL, as far as the versions are still there
};
struct ReadPagesReply {
  std::vector<page::PageImage> pages;  // in the order asked for
};

// Pages of the group in order of number, from `from` on, each in its newest version at the read
// point that the reply names: the VDL that the segment was told. What a segment is rebuilt from
// when the log that it lacks is no longer kept. UNAVAILABLE: this segment is not complete through
// that VDL; ask another.
struct CopyPagesRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  PageNo from;
  Lsn changed_after;  // only pages whose newest version lies above it; Lsn{0}: all ever written
  // At least one page is given, unless none changed among the many that were looked at: the reply
  // then says where to go on.
  uint64_t max_bytes = log::kMaxBatchBytes / 2;
  bool is_last_resort = false;  // a segment that is not complete serves them as of its SCL
};
struct CopyPagesReply {
  struct Page {
    PageNo page;
    page::PageImage image;
  };
  std::vector<Page> pages;
  Lsn read_point;
  Lsn pg_lsn;   // the group's last LSN at or below the read point
  PageNo next;  // where to go on, unless is_last
  bool is_last = true;
  // These two only size the work, and only the reply for the group's first page has them.
  PageNo end = {};               // no page of the group from this one on was written
  double log_bytes_per_lsn = 0;  // on average, in the log that is kept
};

// Takes a segment and all that it holds off the node, for good: it was replaced.
// FAILED_PRECONDITION: the claim is older than the segment's, or `membership` is older than its own
// or still counts it. OK if there is no such segment.
struct DropSegmentRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  WriterId writer;
  volume::Membership membership;
};
struct DropSegmentReply {};

}  // namespace sextant::protocol
