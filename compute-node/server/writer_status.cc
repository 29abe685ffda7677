// A writer's status. See writer_report.h.
#include "compute-node/server/writer_report.h"

namespace sextant::server {
namespace {

void FillPg(const compute::PgProgress& progress, const compute::WriterProgress& writer,
            v1::PgProgress* shown) {
  const volume::Membership& membership = progress.membership;
  shown->set_pg(progress.pg.value());
  shown->set_last_lsn(progress.last_lsn.value());
  shown->set_pgcl(progress.pgcl.value());
  for (size_t slot = 0; slot < progress.members.size(); ++slot) {
    if (membership.members[slot].node.empty()) continue;
    const compute::MemberProgress& member = progress.members[slot];
    v1::MemberProgress* row = shown->add_members();
    row->set_node(membership.members[slot].node);
    row->set_zone(membership.members[slot].zone);
    row->set_slot(static_cast<uint32_t>(slot));
    row->set_state(NameOf(member.state));
    row->set_scl(member.scl.value());
    row->set_unanswered_seconds(absl::ToDoubleSeconds(member.unanswered));
    row->set_lag_seconds(absl::ToDoubleSeconds(member.lag));
    row->set_catch_up_seconds(absl::ToDoubleSeconds(member.catch_up));
    row->set_resent_bytes(member.resent_bytes);
    row->set_lag_records(writer.Lag(member.scl, progress.last_lsn));
  }
  shown->set_membership(volume::FormatMembershipEpoch(membership.epoch));
  shown->set_membership_epoch(membership.epoch.value());
  shown->set_is_in_effect(progress.is_in_effect);
  for (const compute::ChangeProgress& change : progress.changes) {
    v1::ChangeProgress* row = shown->add_changes();
    row->set_from(membership.members[change.from].node);
    row->set_from_slot(change.from);
    row->set_to(membership.members[change.to].node);
    row->set_scl(change.scl.value());
    row->set_target(change.target.value());
    row->set_is_held(change.is_held);
  }
}

const char* StateOf(const compute::FollowerStatus& reader) {
  constexpr absl::Duration kSilence = absl::Seconds(3);
  if (!reader.is_connected) return reader.is_holding ? "silent" : "gone";
  if (reader.silent_for > kSilence) return "silent";
  return reader.is_behind ? "behind" : "following";
}

}  // namespace

void FillWriterStatus(const compute::VolumeStatus& status, v1::ComputeStatus* out) {
  out->set_phase(IsBlocked(status) ? NameOf(NodePhase::kBlocked)
                                   : compute::PhaseName(status.phase));
  out->set_detail(IsBlocked(status) ? std::string(status.verdict.message()) : status.detail);
  out->set_halt(status.progress.halt);
  out->set_volume(status.volume.value());
  out->set_epoch(status.progress.epoch.value());
  out->set_head(status.progress.head.value());
  out->set_vcl(status.progress.vcl.value());
  out->set_vdl(status.progress.vdl.value());
  out->set_pgmrpl(status.progress.pgmrpl.value());
  out->set_page_bytes(status.geometry.page_bytes);
  out->set_segment_bytes(status.geometry.page_bytes * status.geometry.pages_per_pg);
  for (const compute::PgProgress& pg : status.progress.pgs)
    FillPg(pg, status.progress, out->add_pgs());
  if (const auto& blocked = status.progress.silent_group) {
    FillPg(*blocked, status.progress, out->mutable_blocked_pg());
  }
  out->set_wait_seconds(absl::ToDoubleSeconds(status.progress.commit_wait));
  if (status.progress.epoch != VolumeEpoch()) out->set_pg_count(status.geometry.pg_count);
  out->set_waits(status.progress.waits);
  out->set_unacked_bytes(status.progress.unacked_bytes);
  out->set_commits(status.counters.mtrs);
  out->set_redo_records(status.counters.records);
  out->set_redo_bytes(status.counters.redo_bytes);
  out->set_batches(status.counters.batches);
  out->set_sends(status.counters.sends);
  out->set_network_writes(status.network_writes);
  out->set_sent_bytes(status.counters.sent_bytes);
  for (const compute::FollowerStatus& reader : status.readers) {
    v1::FollowerProgress* row = out->add_followers();
    row->set_node(reader.node);
    row->set_state(StateOf(reader));
    row->set_published(reader.published.value());
    row->set_read_point(reader.is_holding ? reader.lowest_read_point.value() : 0);
    row->set_silent_seconds(absl::ToDoubleSeconds(reader.silent_for));
    row->set_held_seconds(absl::ToDoubleSeconds(reader.held.age));
    row->set_held_bytes(reader.held.bytes);
  }
  for (const auto& [holder, age] : status.ended_holds) {
    v1::EndedHold* row = out->add_ended_holds();
    row->set_holder(holder);
    row->set_seconds(absl::ToDoubleSeconds(age));
  }
  out->set_oldest_lsn(status.oldest.vdl.value());
  out->set_recovery_seconds(absl::ToDoubleSeconds(status.opening_time));
}

void AddAckTimes(const compute::WriterVolume& volume, v1::ComputeStatus* out) {
  for (const compute::StorageStreams::AckTimes& times : volume.AckTimes()) {
    v1::AckTimes* row = out->add_ack_times();
    row->set_node(times.node);
    for (const Histogram::Bucket& bucket : times.micros) {
      row->add_upper_us(bucket.upper_bound);
      row->add_counts(bucket.count);
    }
  }
}

}  // namespace sextant::server
