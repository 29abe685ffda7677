// See writer.h. Appending and acknowledgements; members coming and going are in writer_members.cc,
// and periodic work is in writer_tick.cc.
#include "compute-node/writer/writer.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/mirror_claim.h"

namespace sextant::compute {
namespace {

absl::Status FencedError(VolumeEpoch epoch) {
  return absl::FailedPreconditionError(
      Text("fenced: another writer has opened the volume after epoch ", epoch,
           "; this node is no longer the writer, find the new one"));
}

}  // namespace

Writer::Writer(RecoveredVolume volume, WriterOptions options)
    : volume_(std::move(volume)),
      recovered_groups_(volume_.descriptor.geometry.pg_count),
      options_(options),
      lsns_(volume_.next_lsn, volume_.lal),
      buffer_(volume_.descriptor, volume_.epoch, volume_.vdl, volume_.pg_tails,
              {.max_batches_in_flight = options.max_batches_in_flight,
               .min_overlap_bytes = options.min_overlap_bytes,
               .max_batch_bytes = options.max_batch_bytes}),
      growth_(options.growth),
      sweep_(options.sweep, options.heartbeat_interval),
      members_(volume_, options),
      fitness_(members_.stalls().limit()),
      durability_(volume_.vdl, volume_.pg_tails),
      commits_(options.max_waits),
      guard_(volume_.epoch, volume_.memberships[kGuardPg.value()].Sets(), options.max_waits),
      read_points_(volume_.vdl, volume_.pgmrpl),
      durable_tails_(volume_.pg_tails),
      head_(volume_.vdl) {
  SEXTANT_CHECK(volume_.pg_tails.size() == volume_.descriptor.geometry.pg_count);
  SEXTANT_CHECK(volume_.memberships.size() == volume_.pg_tails.size());
  SEXTANT_CHECK(volume_.next_lsn > volume_.vdl);
  for (size_t i = 0; i < volume_.pg_tails.size(); ++i) {
    AddGroup(volume_.memberships[i], volume_.pg_tails[i]);
  }
  for (const PgId pg : volume_.undone) {
    output_.undone.emplace_back(pg, "recovery has found no new segment, and no quorum with it");
  }
}

absl::Status Writer::CanCommit(Instant now) const {
  if (is_fenced_) return FencedError(volume_.epoch);
  // A successor that does not reach the members that are ahead would commit over their proof.
  return members_.ahead().empty() ? fitness_.Verdict(now) : absl::DataLossError(halt());
}

absl::Status Writer::CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) {
  if (is_fenced_) return FencedError(volume_.epoch);
  if (!members_.ahead().empty()) return absl::DataLossError(halt());
  if (bytes > options_.max_mtr_bytes) {
    return absl::InvalidArgumentError(Text("a mini-transaction of ", bytes,
                                           " bytes of redo; at most ", options_.max_mtr_bytes,
                                           " are allowed: split the transaction"));
  }
  if (!pages.empty()) {
    const PageNo last = *std::ranges::max_element(pages);
    if (absl::Status room = growth_.Check(last, geometry()); !room.ok()) {
      if (absl::IsResourceExhausted(room)) growth_.Want(last, geometry());
      PursueGrowth();
      return room;
    }
  }
  if (buffer_.unacked_bytes() >= options_.max_unacked_bytes) {
    return absl::ResourceExhaustedError(
        Text(buffer_.unacked_bytes(),
             " bytes of redo are waiting for their write quorum, and the limit is ",
             options_.max_unacked_bytes, "; retry when segments have caught up"));
  }
  return lsns_.Check(std::max<uint64_t>(pages.size(), 1), vdl());
}

Writer::Appended Writer::AppendPart(absl::Span<const page::PageChange> changes, bool is_last) {
  SEXTANT_CHECK(!is_fenced_ && !changes.empty());
  const Lsn first = lsns_.Allocate(changes.size(), vdl());
  const Lsn last = first + (changes.size() - 1);
  const PgRuns runs = buffer_.Append(changes, first, is_last);
  durability_.Append(runs, is_last);
  for (const PgRun& run : runs) Reconsider(run.pg);
  const PageNo last_page = std::ranges::max_element(changes, {}, &page::PageChange::page)->page;
  if (growth_.Written(last_page, geometry())) PursueGrowth();
  counters_.records += changes.size();
  counters_.redo_bytes = buffer_.encoded_bytes();
  if (is_last) {
    head_ = last;
    ++counters_.mtrs;
  }
  return {first, last};
}

log::BatchHeader Writer::HeaderOf(PgId pg) const {
  return {.epoch = volume_.epoch,
          .membership = changers_[pg.value()].in_effect().epoch,
          .vdl = vdl(),
          .pg_lsn_at_vdl = DurableTail(pg),
          .pgmrpl = read_points_.pgmrpl(),
          .held_by_all = members_.held_by_all(pg)};
}

void Writer::NoteSent(PgId pg, const log::BatchHeader& header) {
  LastSent& last = last_sent_[pg.value()];
  last.vdl = header.vdl;
  last.pg_lsn_at_vdl = header.pg_lsn_at_vdl;
  last.pgmrpl = header.pgmrpl;
  last.held_by_all = header.held_by_all;
  last.at = now_;
}

void Writer::Reconsider(PgId pg) {
  if (to_seal_.empty() || to_seal_.back() != pg) to_seal_.push_back(pg);
}

void Writer::SealReady(Instant now) {
  if (holds_batches_) return;
  for (const PgId pg : to_seal_) {
    buffer_.Stored(pg, members_.acks(pg).scls());
    while (!is_fenced_ && buffer_.MaySeal(pg, now)) {
      const log::BatchHeader header = HeaderOf(pg);
      members_.Push(pg, buffer_.Seal(pg, header, now));
      NoteSent(pg, header);
      ++counters_.batches;
    }
  }
  to_seal_.clear();
}

void Writer::CountScl(MemberAddress member, Lsn scl) {
  if (members_.IsCopy(member)) return;
  if (members_.Count(member, scl)) PgclRose(member.pg);
  Reconsider(member.pg);
  if (!changers_[member.pg.value()].IsAtRest()) AdvanceMembership(member.pg);
}

void Writer::PgclRose(PgId pg) {
  const Lsn pgcl = members_.acks(pg).pgcl();
  buffer_.QuorumReached(pg, pgcl);
  members_.PgclRose(pg);
  passed_.clear();
  durability_.PgclRose(pg, pgcl, &passed_);
  SEXTANT_CHECK(vdl() <= durability_.vcl() && durability_.vcl() < lsns_.next());
  if (!passed_.empty()) {
    for (const PgRun& run : passed_) {
      const Lsn tail = std::exchange(durable_tails_[run.pg.value()], run.last);
      SEXTANT_CHECK(run.last > tail)
          << "tail of pg " << run.pg << " from " << tail << " to " << run.last;
    }
    read_points_.VdlRose(vdl());
    commits_.ReleaseThrough(vdl(), &output_.releases);
  }
  Reconsider(pg);
}

void Writer::WaitDurable(Lsn lsn, WaitToken wait, Instant deadline) {
  if (lsn <= vdl()) {
    output_.releases.push_back({wait, absl::OkStatus()});
    return;
  }
  absl::Status parked = is_fenced_ ? absl::FailedPreconditionError(Text(
                                         "outcome unknown: ", FencedError(volume_.epoch).message()))
                                   : commits_.Park(lsn, wait, deadline);
  if (!parked.ok()) output_.releases.push_back({wait, std::move(parked)});
}

void Writer::WhenCurrent(WaitToken wait, Instant deadline) {
  ++counters_.proofs;
  absl::Status parked = is_fenced_ ? FencedError(volume_.epoch) : guard_.Park(wait, deadline);
  if (!parked.ok()) output_.releases.push_back({wait, std::move(parked)});
}

bool Writer::HoldsLease(Instant now) {
  now_ = std::max(now_, now);
  if (is_fenced_ || !guard_.HoldsLease(now_)) return false;
  ++counters_.proofs;
  return true;
}

void Writer::EpochAnswered(MemberAddress member, const protocol::EpochAnswer& answer) {
  if (is_fenced_ || answer.segment != SegmentId{volume_.descriptor.volume, member.pg}) return;
  if (answer.epoch > volume_.epoch) return Fence();
  if (YieldsTo(answer.epoch, answer.term)) return;
  if (answer.room && disks_.contains(NodeAt(member))) disks_[NodeAt(member)].report = answer.room;
  if (!MayProve(member) || !members_.IsWordOf(member, answer.incarnation)) return;
  members_.ProbeAnswered(member);
  const uint64_t proven_before = guard_.proven();
  guard_.Answered(member.slot, answer, &output_.releases);
  if (guard_.proven() != proven_before) CreateProven();
}

void Writer::ReadFenced() { Fence(); }

bool Writer::MayProve(MemberAddress member) const {
  return member.pg == kGuardPg && members_.IsTrusted(member);
}

// A halted writer must keep its role (see CanCommit), and mirrors do not fence each other.
bool Writer::InvitesTakeover() const {
  return fitness_.LacksGoodMembers() && members_.ahead().empty() &&
         !volume::IsMirror(volume_.writer);
}

// A probe without the epoch is answered all the same, but it is no life sign and gets no lease.
protocol::EpochProbe Writer::ProbeFor(PgId pg) const {
  return {.segment = {volume_.descriptor.volume, pg},
          .round = guard_.round(),
          .writer_epoch = IsUnfit(CanCommit(now_)) ? VolumeEpoch() : volume_.epoch,
          .wants_lease = options_.uses_leases && pg == kGuardPg,
          .cannot_commit = InvitesTakeover()};
}

void Writer::TakeProbes() {
  quorum::SlotSet slots = guard_.TakeProbes();
  if (std::exchange(owes_life_sign_, false)) slots = MembershipOf(kGuardPg).Sets().AllSlots();
  if (slots == quorum::SlotSet()) return;
  counters_.proof_rounds = guard_.round();
  const protocol::EpochProbe probe = ProbeFor(kGuardPg);
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress member{kGuardPg, slot};
    if (!slots.Contains(member.slot) || !MayProve(member)) continue;
    members_.ProbeSent(member);
    output_.probes.push_back({member, probe});
  }
}

void Writer::Fence() {
  if (is_fenced_) return;
  is_fenced_ = true;
  output_.sends.clear();
  output_.raise_epochs.clear();
  output_.creates.clear();
  output_.drops.clear();
  growth_.Stop();
  members_.TakeSends();
  commits_.ReleaseAll(absl::FailedPreconditionError(
                          Text("outcome unknown: ", FencedError(volume_.epoch).message())),
                      &output_.releases);
  guard_.ReleaseAll(FencedError(volume_.epoch), &output_.releases);
}

void Writer::OpenReadPoint(Lsn lsn) { read_points_.Open(lsn); }
void Writer::CloseReadPoint(Lsn lsn) { read_points_.Close(lsn); }
void Writer::EndReadPointsBelow(Lsn lsn) { read_points_.EndBelow(lsn); }

WriterOutput Writer::TakeOutput(Instant now) {
  SealReady(now);
  TakeProbes();
  std::vector<BatchSend> sends = members_.TakeSends();
  counters_.sends += sends.size();
  for (const BatchSend& send : sends) counters_.sent_bytes += send.batch.bytes->size();
  output_.sends = std::move(sends);
  for (auto& claim : output_.raise_epochs) {
    members_.admissions().AddTo(claim.member, &claim.request);
    claim.request.cannot_commit = InvitesTakeover();
  }
  return std::exchange(output_, {});
}

Lsn Writer::head() const { return head_; }
Lsn Writer::vdl() const { return durability_.vdl(); }
bool Writer::is_fenced() const { return is_fenced_; }
VolumeEpoch Writer::epoch() const { return volume_.epoch; }

}  // namespace sextant::compute
