// See result_check.h.
#include "common/recovery/result_check.h"

#include <algorithm>
#include <span>
#include <string>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/discovery.h"
#include "common/volume/truncations.h"

namespace sextant::compute {
namespace {

template <typename... Parts>
absl::Status WrongResult(const Parts&... why) {
  return absl::InternalError(
      Text("recovery did not open the volume, because its result contradicts the storage nodes' "
           "answers: ",
           why...,
           ". Keep all data directories, start this node again, and report this message as a bug"));
}

template <typename Answer, typename Test>
quorum::SlotSet SlotsWhere(const std::map<MemberAddress, Answer>& answers, PgId pg, Test test) {
  quorum::SlotSet slots;
  for (auto it = answers.lower_bound({pg}); it != answers.end() && it->first.pg == pg; ++it) {
    if (test(it->second)) slots.Insert(it->first.slot);
  }
  return slots;
}

absl::Status CheckAnnulledRange(const RecoveredVolume& result) {
  const std::vector<volume::Truncation>& list = result.truncations;
  if (list.empty() || list.back().epoch != result.epoch || list.back().vdl != result.vdl) {
    return WrongResult("epoch ", result.epoch, " has no truncation that begins at VDL ",
                       result.vdl);
  }
  const volume::Reach reach = volume::ReachOf({list.begin(), list.end() - 1}, result.vdl);
  const Lsn needed = reach.behind + std::max(reach.lal, result.lal);
  if (list.back().upper < needed) return WrongResult("the truncation ends below LSN ", needed);
  if (result.next_lsn <= list.back().upper) return WrongResult("the next LSN is annulled");
  return absl::OkStatus();
}

absl::Status CheckDurableLsn(const RecoveredVolume& result, const RecoveryAnswers::Log& read) {
  // Another mirror may go on under the same claim, and tell the members of a later VDL.
  if (!volume::IsMirror(result.writer) && result.vdl < read.known_vdl) {
    return WrongResult("a member knows that LSN ", read.known_vdl, " is durable");
  }
  std::vector<const log::RecordHeader*> records;
  for (PgId pg(0); pg.value() < read.tails.size(); pg = pg.Next()) {
    const PgTail& tail = read.tails[pg.value()];
    const auto is_read = [&](Lsn scl) { return scl <= std::max(tail.scl, read.start); };
    if (!read.accepts_loss &&
        !read.sets[pg.value()].IsReadQuorum(SlotsWhere(read.scls, pg, is_read))) {
      return WrongResult("no read quorum of pg ", pg, " ends at or below LSN ", tail.scl);
    }
    Lsn last = tail.headers.empty() ? tail.scl : tail.headers.front().prev_pg_lsn;
    for (const log::RecordHeader& record : tail.headers) {
      records.push_back(&record);
      if (record.lsn <= result.vdl) last = record.lsn;
    }
    if (result.pg_tails[pg.value()] != last) return WrongResult("pg ", pg, " ends at LSN ", last);
  }
  std::ranges::sort(records, {}, &log::RecordHeader::lsn);
  Lsn linked = read.start;
  bool ends_commit = result.vdl == read.start;
  for (const log::RecordHeader* record : records) {
    if (record->prev_volume_lsn != linked) break;
    linked = record->lsn;
    if (!record->is_cpl) continue;
    if (linked > result.vdl) return WrongResult("the whole commit at LSN ", linked, " is left out");
    ends_commit |= linked == result.vdl;
  }
  return ends_commit ? absl::OkStatus() : WrongResult("VDL ", result.vdl, " ends no whole commit");
}

}  // namespace

absl::Status CheckResult(const RecoveredVolume& result, const RecoveryAnswers& answers,
                         Recovery::Phase next) {
  std::span earlier(result.truncations);
  if (!volume::IsMirror(result.writer)) {
    if (!answers.log) return WrongResult("the log was not read");
    RETURN_IF_ERROR(CheckAnnulledRange(result));
    earlier = earlier.first(earlier.size() - 1);
  }
  if (answers.log) RETURN_IF_ERROR(CheckDurableLsn(result, *answers.log));
  const auto is_fenced = [&](const protocol::SegmentStatus& status) {
    return status.epoch == result.epoch && status.writer == result.writer &&
           std::ranges::equal(status.truncations, earlier);
  };
  for (PgId pg(0); pg.value() < result.memberships.size(); pg = pg.Next()) {
    const volume::Membership& members = result.memberships[pg.value()];
    const quorum::QuorumSets sets = members.Sets();
    const auto has_tail = [&](Lsn scl) { return scl >= result.pg_tails[pg.value()]; };
    const auto has_result = [&](const RecoveryAnswers::Stored& stored) {
      return stored.truncation == LastTruncationEpoch(result.truncations) &&
             stored.membership == members.epoch;
    };
    if (!sets.IsWriteQuorum(SlotsWhere(answers.fenced, pg, is_fenced))) {
      return WrongResult("no write quorum of pg ", pg, " is fenced at epoch ", result.epoch);
    }
    if (answers.log && !sets.IsWriteQuorum(SlotsWhere(answers.held, pg, has_tail))) {
      return WrongResult("no write quorum of pg ", pg, " holds the log through VDL ", result.vdl);
    }
    if (next == Recovery::Phase::kOpen &&
        !sets.IsWriteQuorum(SlotsWhere(answers.stored, pg, has_result))) {
      return WrongResult("no write quorum of pg ", pg, " has stored the truncation");
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::compute
