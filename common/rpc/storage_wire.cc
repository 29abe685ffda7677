// Field by field, both ways; every check of what came from the network. See storage_wire.h. Reads:
// storage_wire_reads.cc. Lists of segments: storage_wire_lists.cc.
#include "common/rpc/storage_wire.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/release_wire.h"

namespace sextant::rpc {
namespace {

absl::Duration ReadLease(uint32_t ms) {
  return std::min<absl::Duration>(absl::Milliseconds(ms), protocol::kMaxReadLease);
}

absl::StatusOr<quorum::Slot> SlotFromProto(uint32_t slot) {
  // A segment that was replaced keeps its slot, which is nobody's then.
  if (slot >= quorum::kMaxSlots) return Malformed("a slot number out of range");
  return static_cast<quorum::Slot>(slot);
}

template <typename Message>
void SetCopyGoal(const volume::CopyGoal& goal, Message* out) {
  if (goal.vdl == Lsn()) return;
  out->mutable_copy_goal()->set_vdl(goal.vdl.value());
  out->mutable_copy_goal()->set_pg_lsn(goal.pg_lsn.value());
}

absl::StatusOr<volume::CopyGoal> CopyGoalOf(const v1::CopyGoal& in) {
  if (in.pg_lsn() > in.vdl()) return Malformed("a group's last LSN above the VDL to copy");
  return volume::CopyGoal{Lsn(in.vdl()), Lsn(in.pg_lsn())};
}

// The membership and the truncations of a status or a claim, which may repeat the previous ones.
template <typename Value, typename Message>
void SetMembersAndTruncations(const Value& value, const Value* previous,
                              const volume::Membership* membership, Message* out) {
  if (previous != nullptr && value.membership == previous->membership) {
    out->set_repeats_membership(true);
  } else if (membership != nullptr) {
    rpc::ToProto(*membership, out->mutable_membership());
  }
  if (previous != nullptr && value.truncations == previous->truncations) {
    out->set_repeats_truncations(true);
  } else {
    rpc::ToProto(value.truncations, out->mutable_truncations());
  }
}

template <typename Message, typename Value>
absl::Status TakeMembersAndTruncations(const Message& in, const Value* previous,
                                       bool has_membership, Value* value) {
  if (previous == nullptr && (in.repeats_membership() || in.repeats_truncations())) {
    return Malformed("the first element of a list refers to a previous one");
  }
  if (in.repeats_membership()) {
    value->membership = previous->membership;
  } else if (has_membership) {
    ASSIGN_OR_RETURN(value->membership, rpc::FromProto(in.membership()));
  }
  if (in.repeats_truncations()) {
    value->truncations = previous->truncations;
  } else {
    ASSIGN_OR_RETURN(value->truncations, rpc::FromProto(in.truncations()));
  }
  return absl::OkStatus();
}

template <typename Message>
void SetCopies(const std::vector<protocol::DirectoryCopy>& copies, Message* out) {
  for (const protocol::DirectoryCopy& copy : copies) {
    v1::DirectoryCopy* added = out->add_copies();
    added->set_node(copy.node);
    added->set_lineage(copy.lineage);
    added->set_generation(copy.generation);
    added->set_address(copy.address);
  }
}

template <typename Message>
std::vector<protocol::DirectoryCopy> CopiesOf(const Message& in) {
  std::vector<protocol::DirectoryCopy> copies;
  for (const v1::DirectoryCopy& copy : in.copies()) {
    copies.push_back({copy.node(), copy.lineage(), copy.generation(), copy.address()});
  }
  return copies;
}

}  // namespace

absl::Status StatusFromProto(uint32_t code, const std::string& message) {
  const bool is_known = code <= static_cast<uint32_t>(absl::StatusCode::kUnauthenticated);
  return {is_known ? static_cast<absl::StatusCode>(code) : absl::StatusCode::kUnknown, message};
}

void ToProto(const std::vector<volume::Truncation>& truncations, TruncationsProto* out) {
  for (const volume::Truncation& truncation : truncations) {
    v1::Truncation* t = out->Add();
    t->set_epoch(truncation.epoch.value());
    t->set_vdl(truncation.vdl.value());
    t->set_upper(truncation.upper.value());
  }
}

absl::StatusOr<std::vector<volume::Truncation>> FromProto(const TruncationsProto& in) {
  std::vector<volume::Truncation> truncations;
  for (const v1::Truncation& t : in) {
    volume::Truncation truncation{VolumeEpoch(t.epoch()), Lsn(t.vdl()), Lsn(t.upper())};
    if (truncation.vdl > truncation.upper) return Malformed("a truncation ends before it starts");
    if (!truncations.empty() && truncation.epoch <= truncations.back().epoch) {
      return Malformed("truncations do not ascend by epoch");
    }
    truncations.push_back(truncation);
  }
  return truncations;
}

absl::Status Malformed(std::string_view what) {
  return absl::InvalidArgumentError(Text("malformed message: ", what));
}

void ToProto(const SegmentId& segment, v1::SegmentKey* out) {
  out->set_volume(segment.volume.value());
  out->set_pg(segment.pg.value());
}

SegmentId FromProto(const v1::SegmentKey& in) { return {VolumeId(in.volume()), PgId(in.pg())}; }

void ToProto(const protocol::AppendAck& ack, v1::AppendAck* out) {
  out->set_volume(ack.segment.volume.value());
  out->set_pg(ack.segment.pg.value());
  out->set_epoch(ack.epoch.value());
  out->set_scl(ack.scl.value());
  out->set_code(static_cast<uint32_t>(ack.status.code()));
  if (!ack.status.ok()) out->set_message(std::string(View(ack.status.message())));
  out->set_incarnation(ack.incarnation.value());
  if (ack.room.has_value()) out->set_room(*ack.room);
  out->set_term(ack.term.value());
}

protocol::AppendAck FromProto(const v1::AppendAck& in) {
  return {.segment = {VolumeId(in.volume()), PgId(in.pg())},
          .incarnation = IncarnationId(in.incarnation()),
          .epoch = VolumeEpoch(in.epoch()),
          .scl = Lsn(in.scl()),
          .status = StatusFromProto(in.code(), in.message()),
          .room = in.has_room() ? std::optional<uint64_t>(in.room()) : std::nullopt,
          .term = MirrorTerm(in.term())};
}

namespace {

void RoomToProto(const protocol::RoomQuestion& question, v1::RoomQuestion* out) {
  out->set_kept_bytes(question.kept_bytes);
  out->set_vdl(question.vdl.value());
  out->set_work_from(question.holds.work_from.value());
  out->set_final_from(question.holds.final_from.value());
  out->set_spared_from(question.holds.spared_from.value());
  out->set_wanted_for_commit(question.wanted_for_commit);
  out->set_wanted_for_copy(question.wanted_for_copy);
}

protocol::RoomQuestion RoomFromProto(const v1::RoomQuestion& in) {
  const protocol::HoldStarts holds{Lsn(in.work_from()), Lsn(in.final_from()),
                                   Lsn(in.spared_from())};
  return {in.kept_bytes(), Lsn(in.vdl()), holds, in.wanted_for_commit(), in.wanted_for_copy()};
}

void RoomToProto(const protocol::RoomReport& report, v1::RoomReport* out) {
  out->set_log_bytes(report.log_bytes);
  out->set_reclaimable_bytes(report.reclaimable_bytes);
  out->set_largest_holder(report.largest_holder.value());
  out->set_members_floor(report.floors.members.value());
  out->set_reads_floor(report.floors.reads.value());
  out->set_commit_floor(report.floors.commit.value());
  out->set_optional_floor(report.floors.optional.value());
}

protocol::RoomReport RoomFromProto(const v1::RoomReport& in) {
  return {in.log_bytes(),
          in.reclaimable_bytes(),
          VolumeId(in.largest_holder()),
          {Lsn(in.members_floor()), Lsn(in.reads_floor()), Lsn(in.commit_floor()),
           Lsn(in.optional_floor())}};
}

}  // namespace

void ToProto(const protocol::EpochProbe& probe, v1::EpochProbe* out) {
  out->set_volume(probe.segment.volume.value());
  out->set_pg(probe.segment.pg.value());
  out->set_round(probe.round);
  out->set_writer_epoch(probe.writer_epoch.value());
  out->set_wants_lease(probe.wants_lease);
  out->set_cannot_commit(probe.cannot_commit);
  if (probe.room) RoomToProto(*probe.room, out->mutable_room());
}

protocol::EpochProbe FromProto(const v1::EpochProbe& in) {
  return {.segment = {VolumeId(in.volume()), PgId(in.pg())},
          .round = in.round(),
          .writer_epoch = VolumeEpoch(in.writer_epoch()),
          .wants_lease = in.wants_lease(),
          .cannot_commit = in.cannot_commit(),
          .room = in.has_room() ? std::optional(RoomFromProto(in.room())) : std::nullopt};
}

void ToProto(const protocol::EpochAnswer& answer, v1::EpochAnswer* out) {
  out->set_volume(answer.segment.volume.value());
  out->set_pg(answer.segment.pg.value());
  out->set_round(answer.round);
  out->set_epoch(answer.epoch.value());
  out->set_incarnation(answer.incarnation.value());
  out->set_lease_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(answer.lease)));
  out->set_term(answer.term.value());
  if (answer.room) RoomToProto(*answer.room, out->mutable_room());
}

protocol::EpochAnswer FromProto(const v1::EpochAnswer& in) {
  return {.segment = {VolumeId(in.volume()), PgId(in.pg())},
          .incarnation = IncarnationId(in.incarnation()),
          .round = in.round(),
          .epoch = VolumeEpoch(in.epoch()),
          .lease = ReadLease(in.lease_ms()),
          .term = MirrorTerm(in.term()),
          .room = in.has_room() ? std::optional(RoomFromProto(in.room())) : std::nullopt};
}

void ToProto(const volume::Descriptor& descriptor, v1::Descriptor* out) {
  out->set_volume(descriptor.volume.value());
  v1::Geometry* geometry = out->mutable_geometry();
  geometry->set_page_bytes(descriptor.geometry.page_bytes);
  geometry->set_pages_per_pg(descriptor.geometry.pages_per_pg);
  geometry->set_pg_count(descriptor.geometry.pg_count);
  geometry->set_epoch(descriptor.geometry.epoch.value());
  out->set_confirmed_by(descriptor.confirmed_by.value());
}

absl::StatusOr<volume::Descriptor> FromProto(const v1::Descriptor& in) {
  const v1::Geometry& g = in.geometry();
  if (g.page_bytes() != 0 && g.pages_per_pg() > UINT64_MAX / g.page_bytes()) {
    return Malformed("a segment longer than 2^64 bytes");
  }
  RETURN_IF_ERROR(
      volume::ValidateGeometry(g.page_bytes(), g.pages_per_pg() * g.page_bytes(), g.pg_count()));
  return volume::Descriptor{.volume = VolumeId(in.volume()),
                            .geometry = {.page_bytes = g.page_bytes(),
                                         .pages_per_pg = g.pages_per_pg(),
                                         .pg_count = g.pg_count(),
                                         .epoch = GeometryEpoch(g.epoch())},
                            .confirmed_by = VolumeEpoch(in.confirmed_by())};
}

void ToProto(const volume::Membership& membership, v1::Membership* out) {
  out->set_epoch(membership.epoch.value());
  for (const volume::Member& member : membership.members) {
    v1::Member* m = out->add_members();
    m->set_node(member.node);
    m->set_zone(member.zone);
  }
  out->set_base(membership.base.bits());
  for (const volume::MemberChange& change : membership.changes) {
    v1::MemberChange* c = out->add_changes();
    c->set_from(change.from);
    c->set_to(change.to);
  }
}

absl::StatusOr<volume::Membership> FromProto(const v1::Membership& in) {
  volume::Membership membership{.epoch = MembershipEpoch(in.epoch()), .members = {}};
  for (const v1::Member& m : in.members()) membership.members.push_back({m.node(), m.zone()});
  if (in.base() > UINT8_MAX) return Malformed("more members than slots");
  membership.base = quorum::SlotSet::FromBits(in.base());
  for (const v1::MemberChange& c : in.changes()) {
    if (c.from() >= quorum::kMaxSlots || c.to() >= quorum::kMaxSlots) {
      return Malformed("a change whose slot is out of range");
    }
    membership.changes.push_back(
        {static_cast<quorum::Slot>(c.from()), static_cast<quorum::Slot>(c.to())});
  }
  RETURN_IF_ERROR(volume::ValidateMembership(membership));
  return membership;
}

void ToProto(const protocol::SegmentStatus& status, v1::SegmentStatus* out,
             const protocol::SegmentStatus* previous) {
  ToProto(status.segment, out->mutable_segment());
  out->set_incarnation(status.incarnation.value());
  ToProto(status.descriptor, out->mutable_descriptor_());
  SetMembersAndTruncations(status, previous, &status.membership, out);
  out->set_slot(status.slot);
  out->set_epoch(status.epoch.value());
  out->set_writer(status.writer.value());
  out->set_scl(status.scl.value());
  out->set_known_vdl(status.known_vdl.value());
  out->set_pg_lsn_at_vdl(status.pg_lsn_at_vdl.value());
  out->set_pgmrpl(status.pgmrpl.value());
  out->set_log_bytes(status.log_bytes);
  out->set_records_ahead(status.records_ahead);
  out->set_is_damaged(status.is_damaged);
  out->set_may_have_had(status.may_have_had.value());
  out->set_log_start(status.log_start.value());
  out->set_read_floor(status.read_floor.value());
  if (status.commit_silence.has_value()) {
    out->set_commit_silence_ms(absl::ToInt64Milliseconds(*status.commit_silence));
  }
  if (status.writer_silence.has_value()) {
    out->set_writer_silence_ms(
        static_cast<uint64_t>(absl::ToInt64Milliseconds(*status.writer_silence)));
  }
  // Rounded up: an end that is told too early would be no end.
  out->set_lease_left_ms(static_cast<uint32_t>(
      absl::ToInt64Milliseconds(absl::Ceil(status.lease_left, absl::Milliseconds(1)))));
  SetCopyGoal(status.copy_goal, out);
  out->set_term(status.term.value());
  out->set_is_copy(status.is_copy);
  out->set_lineage(status.lineage);
  SetCopies(status.copies, out);
  out->set_repair_steps(status.repair_steps);
  out->set_missing_copies(status.missing_copies);
  if (const protocol::RepairSources& from = status.repaired; from != protocol::RepairSources()) {
    v1::RepairSources* const repaired = out->mutable_repaired();
    repaired->mutable_log_bytes()->insert(from.log_bytes.begin(), from.log_bytes.end());
    repaired->set_page_bytes(from.page_bytes);
  }
  if (const auto& catch_up = status.catch_up) {
    out->mutable_catch_up()->set_done_bytes(catch_up->done_bytes);
    out->mutable_catch_up()->set_left_bytes(catch_up->left_bytes);
    if (catch_up->time_left) {
      out->mutable_catch_up()->set_seconds_left(
          absl::ToInt64Seconds(absl::Ceil(*catch_up->time_left, absl::Seconds(1))));
    }
  }
  if (!status.rebuild.has_value()) return;
  out->mutable_rebuild()->set_peer(status.rebuild->peer);
  out->mutable_rebuild()->set_pages_copied(status.rebuild->pages_copied);
  out->mutable_rebuild()->set_bytes_copied(status.rebuild->bytes_copied);
  out->mutable_rebuild()->set_next(status.rebuild->next.value());
}

absl::StatusOr<protocol::SegmentStatus> FromProto(const v1::SegmentStatus& in,
                                                  const protocol::SegmentStatus* previous) {
  protocol::SegmentStatus status;
  status.segment = FromProto(in.segment());
  status.incarnation = IncarnationId(in.incarnation());
  ASSIGN_OR_RETURN(status.descriptor, FromProto(in.descriptor_()));
  RETURN_IF_ERROR(TakeMembersAndTruncations(in, previous, /*has_membership=*/true, &status));
  ASSIGN_OR_RETURN(status.slot, SlotFromProto(in.slot()));
  status.epoch = VolumeEpoch(in.epoch());
  status.writer = WriterId(in.writer());
  status.scl = Lsn(in.scl());
  status.known_vdl = Lsn(in.known_vdl());
  status.pg_lsn_at_vdl = Lsn(in.pg_lsn_at_vdl());
  status.pgmrpl = Lsn(in.pgmrpl());
  status.log_bytes = in.log_bytes();
  status.records_ahead = in.records_ahead();
  status.is_damaged = in.is_damaged();
  status.may_have_had = Lsn(in.may_have_had());
  status.log_start = Lsn(in.log_start());
  status.read_floor = Lsn(in.read_floor());
  if (in.has_commit_silence_ms()) {
    status.commit_silence =
        absl::Milliseconds(std::min<uint64_t>(in.commit_silence_ms(), INT64_MAX));
  }
  if (in.has_writer_silence_ms()) {
    const uint64_t ms = std::min<uint64_t>(in.writer_silence_ms(), INT64_MAX);
    status.writer_silence = absl::Milliseconds(static_cast<int64_t>(ms));
  }
  status.lease_left = ReadLease(in.lease_left_ms());
  ASSIGN_OR_RETURN(status.copy_goal, CopyGoalOf(in.copy_goal()));
  status.term = MirrorTerm(in.term());
  status.is_copy = in.is_copy();
  status.lineage = in.lineage();
  status.copies = CopiesOf(in);
  status.repair_steps = in.repair_steps();
  status.missing_copies = in.missing_copies();
  for (const auto& [peer, bytes] : in.repaired().log_bytes())
    status.repaired.log_bytes[peer] = bytes;
  status.repaired.page_bytes = in.repaired().page_bytes();
  if (in.has_catch_up()) {
    const v1::CatchUp& catch_up = in.catch_up();
    status.catch_up = {catch_up.done_bytes(), catch_up.left_bytes()};
    if (catch_up.has_seconds_left()) {
      status.catch_up->time_left =
          absl::Seconds(std::min<uint64_t>(catch_up.seconds_left(), INT64_MAX));
    }
  }
  if (in.has_rebuild()) {
    status.rebuild = {.peer = in.rebuild().peer(),
                      .pages_copied = in.rebuild().pages_copied(),
                      .bytes_copied = in.rebuild().bytes_copied(),
                      .next = PageNo(in.rebuild().next())};
  }
  return status;
}

void ToProto(const protocol::CreateSegmentRequest& request, v1::CreateSegmentRequest* out) {
  ToProto(request.descriptor, out->mutable_descriptor_());
  out->set_pg(request.pg.value());
  ToProto(request.membership, out->mutable_membership());
  out->set_slot(request.slot);
  out->set_directory(request.directory.value());
}

absl::StatusOr<protocol::CreateSegmentRequest> FromProto(const v1::CreateSegmentRequest& in) {
  protocol::CreateSegmentRequest request;
  ASSIGN_OR_RETURN(request.descriptor, FromProto(in.descriptor_()));
  request.pg = PgId(in.pg());
  if (in.pg() >= request.descriptor.geometry.pg_count) {
    return Malformed("a protection group beyond the volume");
  }
  ASSIGN_OR_RETURN(request.membership, FromProto(in.membership()));
  ASSIGN_OR_RETURN(request.slot, SlotFromProto(in.slot()));
  if (!request.membership.IsActive(request.slot))
    return Malformed("a slot that is not assigned to a member");
  request.directory = DirectoryId(in.directory());
  return request;
}

void ToProto(const protocol::RaiseEpochRequest& request, v1::RaiseEpochRequest* out,
             const protocol::RaiseEpochRequest* previous) {
  ToProto(request.segment, out->mutable_segment());
  out->set_epoch(request.epoch.value());
  out->set_writer(request.writer.value());
  if (request.descriptor.has_value()) ToProto(*request.descriptor, out->mutable_descriptor_());
  SetMembersAndTruncations(request, previous, request.membership ? &*request.membership : nullptr,
                           out);
  TellRelease(out);
  SetCopyGoal(request.copy_goal, out);
  out->set_term(request.term.value());
  out->set_claimant(request.claimant.value());
  SetCopies(request.copies, out);
  out->set_admits(request.admits);
  out->set_cannot_commit(request.cannot_commit);
  if (request.missing_copies) out->set_missing_copies(*request.missing_copies);
}

absl::StatusOr<protocol::RaiseEpochRequest> FromProto(const v1::RaiseEpochRequest& in,
                                                      const protocol::RaiseEpochRequest* previous) {
  protocol::RaiseEpochRequest request{.segment = FromProto(in.segment()),
                                      .epoch = VolumeEpoch(in.epoch()),
                                      .writer = WriterId(in.writer()),
                                      .truncations = {},
                                      .descriptor = std::nullopt,
                                      .membership = std::nullopt};
  RETURN_IF_ERROR(TakeMembersAndTruncations(in, previous, in.has_membership(), &request));
  ASSIGN_OR_RETURN(request.copy_goal, CopyGoalOf(in.copy_goal()));
  request.term = MirrorTerm(in.term());
  request.claimant = WriterId(in.claimant());
  request.copies = CopiesOf(in);
  request.admits = in.admits();
  request.cannot_commit = in.cannot_commit();
  if (in.has_missing_copies()) request.missing_copies = in.missing_copies();
  if (request.term > volume::kLastTerm) return Malformed("a term out of range");
  if (request.term > MirrorTerm() && !volume::IsMirror(request.writer)) {
    return Malformed("a term in a claim that is not a mirror's");
  }
  if (in.has_descriptor_()) {
    ASSIGN_OR_RETURN(request.descriptor, FromProto(in.descriptor_()));
  }
  return request;
}

void ToProto(const protocol::DropSegmentRequest& request, v1::DropSegmentRequest* out) {
  ToProto(request.segment, out->mutable_segment());
  out->set_epoch(request.epoch.value());
  out->set_writer(request.writer.value());
  ToProto(request.membership, out->mutable_membership());
}

absl::StatusOr<protocol::DropSegmentRequest> FromProto(const v1::DropSegmentRequest& in) {
  protocol::DropSegmentRequest request{.segment = FromProto(in.segment()),
                                       .epoch = VolumeEpoch(in.epoch()),
                                       .writer = WriterId(in.writer()),
                                       .membership = {}};
  ASSIGN_OR_RETURN(request.membership, FromProto(in.membership()));
  return request;
}

}  // namespace sextant::rpc
