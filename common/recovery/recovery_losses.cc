// The part of OrdinaryRecovery (ordinary_recovery.h) that goes back or gives up, because a rival
// claims the volume or members fail.
#include <algorithm>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/text.h"
#include "common/recovery/ordinary_recovery.h"

namespace sextant::compute {
namespace {

constexpr char kRivalPayload[] = "sextant/lost-to-rival";
// Requests in a row that a member must fail before recovery plans without it.
constexpr int kFailuresOfAbsent = 2;
// Retry intervals between an attempt that stalled and the next one.
constexpr int kPauseAfterStall = 2;

}  // namespace

bool LostToRival(const absl::Status& error) { return error.GetPayload(kRivalPayload).has_value(); }

absl::Status RivalError(const std::string& message) {
  absl::Status error = absl::FailedPreconditionError(message);
  error.SetPayload(kRivalPayload, absl::Cord());
  return error;
}

void OrdinaryRecovery::Restart(const std::string& why, Instant now) {
  if (attempts_ >= (HasManyGroups() ? options_.max_attempts_if_large : options_.max_attempts)) {
    return Fail(RivalError(Text("another compute node keeps claiming volume ",
                                FormatVolumeId(volume_), " after ", attempts_, " attempts (", why,
                                "); let it be the writer, or stop it and try again")));
  }
  // Rivals draw different pauses, growing, so that one of them gets through.
  const auto share = static_cast<double>(Claimant().value() % 16) / 16;
  // A pause must outlast the rival's recovery, which takes longer with many groups.
  constexpr size_t kGroupsPerInterval = 320;
  const size_t intervals = 1 + pg_count() / kGroupsPerInterval;
  quiet_until_ = now + options_.retry_interval * intervals * (share * attempts_);
  ++attempts_;
  AskAnew();
}

void OrdinaryRecovery::AskAnew() {
  Enter(Phase::kDiscover);
  attempt_ = {.discovery = Discovery(volume_, nodes_, known_),
              .book = DutyBook(options_.retry_interval)};
}

void OrdinaryRecovery::Fail(absl::Status error) {
  error_ = std::move(error);
  Enter(Phase::kFailed);
  attempt_.duties.clear();
}

void OrdinaryRecovery::MeetUnfinishedCopy() {
  Fail(absl::UnavailableError(
      "this region is copying pages from another one and does not have the whole volume yet: it "
      "can continue when that region is reachable"));
}

// --- members that fail

// A candidate whose segment was never made, or is lost, will not answer before a writer is open.
// The group does without it if that gives it a quorum: the six that it had before hold all that was
// acknowledged, and their write quorum meets that of a membership that finished the change. It was
// asked twice, so the others had time to answer.
void OrdinaryRecovery::SegmentLacks(MemberAddress member) {
  if (!MayUndoChanges()) return;
  if (++fence().lacks[member] < 2 || phase_ != Phase::kFence ||
      fence().fenced.IsWriteQuorum(member.pg)) {
    return;
  }
  volume::Membership& found = found_.memberships[member.pg.value()];
  volume::Membership undone = found;
  for (const volume::MemberChange& change : found.changes) {
    if (fence().lacks.contains({member.pg, change.to}))
      undone = *volume::UndoChange(undone, change.from);
  }
  if (!undone.Sets().IsWriteQuorum(fence().fenced.Of(member.pg))) return;
  undone.epoch = found.epoch;  // it gets one of its own when it is taken over
  attempt_.before_undoing.try_emplace(member.pg, std::exchange(found, std::move(undone)));
  BeginFence();
}

quorum::SlotSet OrdinaryRecovery::NotFailing(PgId pg, int failures) const {
  quorum::SlotSet slots;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    const auto failed = attempt_.failures.find({pg, slot});
    if (failed == attempt_.failures.end() || failed->second < failures) slots.Insert(slot);
  }
  return slots;
}

// The members are chosen in the fence phase, so a later loss needs a new attempt if other members
// would give a write quorum. It takes a new epoch, because this one may have truncated already.
void OrdinaryRecovery::MemberFailed(MemberAddress member, Instant now) {
  ++attempt_.failures[member];
  if (phase_ == Phase::kFence) return;
  const volume::Membership& membership = found_.memberships[member.pg.value()];
  const quorum::SlotSet alive = NotFailing(member.pg, kFailuresOfAbsent);
  if (membership.Sets().IsWriteQuorum(alive) || !HasOtherMembers(member.pg, alive)) return;
  quiet_until_ = now + kPauseAfterStall * options_.retry_interval;
  AskAnew();
}

bool OrdinaryRecovery::HasOtherMembers(PgId pg, quorum::SlotSet alive) const {
  const volume::Membership& membership = found_.memberships[pg.value()];
  return alive.Intersect(membership.base).size() >= quorum::kWriteQuorum &&
         std::ranges::any_of(membership.changes, [&](const volume::MemberChange& change) {
           return fence().lacks.contains({pg, change.to});
         });
}

bool OrdinaryRecovery::MayHaveMoved(PgId pg) const {
  const quorum::SlotSet base = found_.memberships[pg.value()].base;
  return options_.follows_moves &&
         NotFailing(pg, kFailuresOfAbsent).Intersect(base).size() < quorum::kReadQuorum;
}

// --- for people

std::string OrdinaryRecovery::NameDoubtful(PgId pg) const {
  const quorum::SlotSet slots = fence().tails[pg.value()].Doubtful();
  NodeNames doubtful;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    if (slots.Contains(slot)) doubtful.insert(NodeOf({pg, slot}));
  }
  return Text("; ", JoinNames(doubtful), " may have lost later commits");
}

std::string OrdinaryRecovery::DescribeDoubts(PgId pg) const {
  NodeNames missing;
  for (const quorum::Slot slot : found_.memberships[pg.value()].ActiveSlots()) {
    if (!fence().fenced.Contains({pg, slot})) missing.insert(NodeOf({pg, slot}));
  }
  return Text(NameDoubtful(pg), missing.empty() ? "" : Text("; waiting for ", JoinNames(missing)),
              "; if no other copy can return, run `sextant volume repair --accept-loss",
              missing.empty() ? "" : Text(" --lost ", JoinNames(missing, ",")), "`");
}

std::string OrdinaryRecovery::DescribeLosses() const {
  if (phase_ == Phase::kDiscover || phase_ >= Phase::kOpen) return "";
  NodeNames absent;
  std::optional<PgId> stalled;
  for (PgId pg(0); pg.value() < pg_count(); pg = pg.Next()) {
    const volume::Membership& membership = found_.memberships[pg.value()];
    const quorum::SlotSet alive = NotFailing(pg, 1);
    if (!membership.Sets().IsReadQuorum(alive.Intersect(fence().fenced.Of(pg)))) return "";
    if (!membership.Sets().IsWriteQuorum(alive)) stalled = pg;
    for (const quorum::Slot slot : membership.ActiveSlots()) {
      if (!alive.Contains(slot)) absent.insert(NodeOf({pg, slot}));
    }
  }
  return stalled ? Advise(*stalled, absent) : "";
}

std::string OrdinaryRecovery::Advise(PgId /*stalled*/, const NodeNames& absent) const {
  return Text("; if the missing members are lost for good, run `sextant volume repair --lost ",
              JoinNames(absent, ","), "`");
}

}  // namespace sextant::compute
