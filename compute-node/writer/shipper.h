// Shipper: which batch goes to which member next, and which are kept to be sent again. Core.
//
// Per protection group it keeps the sealed batches that some member may still need; per member, how
// far it has been sent and how far it holds. A member is sent batches in order, always; after a
// reconnection, a refusal or damage in flight it is sent again from the first batch that it lacks,
// in order. A batch is dropped once every member holds it, or when more than `max_retained_bytes`
// are kept and it is on a write quorum: members that lack it are "behind". Their peers feed them in
// order. They are sent only a little above their gap, because they could not collect it.
//
// The members on one node share its stream, and a window of bytes. While that is full they take
// turns, one batch each. A batch's position is the number of bytes that were sent to the node
// before it. Positions tell a batch that waits behind others from one that has been passed over.
//
// It does not decide who may be sent to (Members) nor what is durable (AckTracker).
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/batch.h"
#include "common/log/lsn.h"
#include "common/quorum/quorum.h"
#include "common/recovery/member_address.h"

namespace sextant::compute {

// A batch to send. Order: to one member in the order given.
struct BatchSend {
  MemberAddress member;
  log::EncodedBatch batch;
};

class Shipper {
 public:
  struct Options {
    uint64_t max_retained_bytes = 256ull << 20;
    // Sent to one member and not yet acknowledged; more waits here, not in the transport.
    uint64_t max_member_unacked_bytes = 16ull << 20;
    // The same for a member that is behind. It fetches only up to VDL unless it sees a gap.
    uint64_t max_bytes_above_gap = 1ull << 20;
    uint64_t max_node_unacked_bytes = 32ull << 20;
    uint64_t max_batch_bytes = 256 << 10;
  };
  explicit Shipper(Options options) : options_(options) {}

  // The group's next batch, in LSN order.
  void Push(PgId pg, log::EncodedBatch batch);
  // A batch without records, to every member that is being sent to and has been sent everything.
  // False: some member still has batches to come before it, and did not get it.
  bool Heartbeat(PgId pg, const log::EncodedBatch& batch);
  // The same to one member, whatever is on its way to it.
  void HeartbeatTo(MemberAddress member, const log::EncodedBatch& batch);

  // The member may be sent to from now on, and holds everything through `scl`.
  void Start(MemberAddress member, Lsn scl);
  void Stop(MemberAddress member);
  // Sends again from the first batch that the member lacks; one batch at first, the rest once it is
  // acknowledged.
  void Resend(MemberAddress member);
  // An OK acknowledgement.
  void Acked(MemberAddress member, Lsn scl);
  // The member has answered its oldest batch, but its SCL does not show that.
  void AnsweredOldest(MemberAddress member);
  // The member will never need a kept batch: its durable state is another, or it counts no more.
  void Abandon(MemberAddress member);
  // Another member has come to this slot: batches are kept for it from now on.
  void Join(MemberAddress member, const std::string& node);
  // The group is on a write quorum through `pgcl`: batches through there may be dropped.
  void PgclRose(PgId pg, Lsn pgcl, Instant now = {});

  // The kept batches that are on a write quorum, and that the member lacks.
  struct Backlog {
    Instant since = Instant::Max();
    uint64_t bytes = 0;
    uint64_t offset = 0;  // of the first one, among the bytes of all the group's batches
  };
  Backlog BacklogOf(MemberAddress member) const;

  // Of the batches that were on a write quorum before the member was started, each counted once.
  uint64_t resent_bytes(MemberAddress member) const { return ShareOf(member).resent.bytes; }

  // The member lacks batches that are no longer kept.
  bool IsBehind(MemberAddress member) const;
  // It has not acknowledged batches that were sent to it, or that wait for their turn.
  bool IsAwaiting(MemberAddress member) const {
    return At(member).is_sending && (At(member).next > At(member).acked || HasBatchToSend(member));
  }
  bool HoldsAll(MemberAddress member) const {
    return !IsBehind(member) && At(member).acked == groups_[member.pg.value()].end();
  }
  bool IsSending(MemberAddress member) const { return At(member).is_sending; }
  Lsn scl(MemberAddress member) const { return At(member).scl; }
  uint64_t retained_bytes() const { return retained_bytes_; }

  // The position of whatever is sent to the member's node next.
  uint64_t NextPosition(MemberAddress member) const { return NodeOf(member).sent_bytes; }
  // That of the oldest batch that the member has not answered; the maximum if it waits for its
  // turn.
  std::optional<uint64_t> OldestPosition(MemberAddress member) const;
  // Whether the member's node has answered a batch before `position` since ForgetAnswers.
  bool HasAnsweredBefore(MemberAddress member, uint64_t position) const {
    return NodeOf(member).lowest_answered < position;
  }
  void ForgetAnswers();
  // The members whose next batch waits for the window of their node.
  std::vector<MemberAddress> Waiting() const;

  // The next protection group, without members until they Join. Its batches through `tail` are not
  // kept here.
  void AddGroup(Lsn tail);

  std::vector<BatchSend> TakeSends();

 private:
  struct Kept {
    log::EncodedBatch batch;
    uint64_t end_bytes;  // of all batches of the group so far, this one included
    Instant durable_at = Instant::Max();
  };
  struct Member {
    bool is_sending = false;
    bool is_probing = false;  // one batch, then wait for its acknowledgement
    bool is_behind = false;
    bool is_abandoned = false;
    uint64_t next = 0;   // number of the batch to send next
    uint64_t acked = 0;  // number of the first batch that it lacks
    Lsn scl;
    Lsn last_sent = {};
    uint64_t bytes_above_gap = 0;
  };
  struct InFlight {
    Lsn last;
    uint64_t position, bytes;
  };
  struct Node {
    uint64_t sent_bytes = 0, unacked_bytes = 0;
    uint64_t lowest_answered = UINT64_MAX;  // a position
    std::deque<MemberAddress> turns;
  };
  struct Resent {
    Lsn counted_through, missed_through;
    uint64_t bytes = 0;
  };
  // A member's part of its node's stream.
  struct Share {
    size_t node = 0;
    std::list<InFlight> in_flight;  // Most are empty, and an empty deque takes memory.
    bool awaits_turn = false;
    Resent resent;
  };
  struct Group {
    std::deque<Kept> kept;
    uint64_t first = 0;  // number of kept.front()
    uint64_t end_bytes = 0;
    Lsn dropped_through;
    Lsn pgcl;
    uint64_t durable = 0;  // number of the first batch above `pgcl`
    std::vector<Member> members;
    std::vector<Share> shares;  // by slot too

    uint64_t end() const { return first + kept.size(); }
    // Bytes of all batches with a number below `number`.
    uint64_t BytesBefore(uint64_t number) const;
    // Number of the first kept batch with records above `scl`.
    uint64_t FirstAbove(Lsn scl) const;
  };
  Group& GroupOf(MemberAddress member) { return groups_[member.pg.value()]; }
  Member& At(MemberAddress member) { return GroupOf(member).members[member.slot]; }
  const Member& At(MemberAddress member) const {
    return groups_[member.pg.value()].members[member.slot];
  }
  Share& ShareOf(MemberAddress member) { return GroupOf(member).shares[member.slot]; }
  const Share& ShareOf(MemberAddress member) const {
    return groups_[member.pg.value()].shares[member.slot];
  }
  const Node& NodeOf(MemberAddress member) const { return nodes_[ShareOf(member).node]; }
  bool HasBatchToSend(MemberAddress member) const;
  void Pump(MemberAddress member);
  void SendNext(MemberAddress member);
  void RetireOldest(Share* share, bool is_answered);
  void DropFront(Group* group);
  void DropHeldByAll(Group* group);
  void DropExcess(Group* group);

  Options options_;
  std::vector<Group> groups_;
  std::vector<Node> nodes_;
  std::map<std::string, size_t> node_numbers_;
  uint64_t retained_bytes_ = 0;
  std::vector<BatchSend> sends_;
};

}  // namespace sextant::compute
