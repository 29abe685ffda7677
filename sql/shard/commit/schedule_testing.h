// A model of shards for the schedule test: logs that become durable late, write locks, sessions and
// failovers. The rules are those of the product: its Participant, and its table of steps.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/instant.h"
#include "sql/shard/commit/participant.h"
#include "sql/shard/commit/step.h"

namespace sextant::shard::model {

using ClientId = int;
// The data of a shard: the clients whose transactions have appended to it.
using List = std::vector<ClientId>;

struct Commit {
  List list;
  Decisions decisions;
  std::optional<Promise> promise;  // it is a prepare
  std::optional<ClientId> prepared_append;
};

// Actions that wait for their turn, and for a condition. The test picks among those that are ready.
struct Action {
  std::function<bool()> is_ready;
  std::function<void()> run;
};
using Actions = std::deque<Action>;

class Shard {
 public:
  using Reply = std::function<void(Answer)>;
  // An SQL statement of a transaction: it reads the list, appends to it, or both.
  struct Use {
    bool reads = false, appends = false;
    bool is_replayable = true;
  };

  Shard(Actions* actions, const Instant* now) : actions_(*actions), now_(*now) { Open(); }

  const Commit& head() const { return log_.back(); }
  const Commit& at(Lsn lsn) const { return log_.at(lsn.value()); }
  bool is_settled() const {
    return vdl_ == head_lsn() && !participant_.keeps_write_lock() && !owner_;
  }
  bool holds_write_lock(ClientId client) const { return owner_ == client; }
  std::optional<Promise> promise() const { return participant_.promise(); }
  uint64_t epoch() const { return epoch_; }
  bool is_behind() const { return vdl_ < head_lsn(); }

  void MakeDurable() { vdl_ = Lsn(vdl_.value() + 1); }
  void Tick() { participant_.Expire(now_); }

  // A new writer finds `kept` of the commits that were not durable.
  void FailOver(uint64_t kept) {
    log_.resize(std::min<uint64_t>(log_.size(), vdl_.value() + 1 + kept));
    vdl_ = head_lsn();
    ++epoch_;
    sessions_.clear();
    owner_.reset();
    participant_ = {};
    Open();
  }

  // The session ends, as when its router dies or it is idle for too long.
  void Close(ClientId client) {
    sessions_.erase(client);
    if (owner_ == client) owner_.reset();
  }

  void Learn(CommitId id, bool is_committed) {
    participant_.Learn(id, is_committed);
    Later([this] { return participant_.verdict().has_value() || !promise(); },
          [this] {
            if (!participant_.verdict().has_value()) return;
            Commit outcome{head().list, head().decisions};
            const std::optional<ClientId> append = head().prepared_append;
            if (*participant_.verdict() && append) outcome.list.push_back(*append);
            log_.push_back(outcome);
            participant_.NoteFinished(head_lsn(), vdl_);
          });
  }

  // Runs a statement of a transaction. The answer's LSN is what it has read at.
  void Run(ClientId client, Use use, bool is_concurrent, const Reply& reply) {
    if (is_concurrent) sessions_.try_emplace(client);
    if (!sessions_.contains(client)) return reply({Answer::kFailed});
    Session& session = sessions_[client];
    session.appends |= use.appends;
    session.is_replayable &= use.is_replayable;
    if (use.reads && !session.read.has_value()) session.read = head_lsn();
    const Lsn read = session.read.value_or(head_lsn());
    WhenShown(read, reply, {.lsn = read});
  }

  // A statement that only reads, outside a transaction.
  void Read(const Reply& reply) {
    const auto read = [this, reply](Lsn floor) {
      Later([] { return true; },
            [this, reply, floor] {
              const Lsn lsn = std::max(vdl_, floor);
              WhenShown(lsn, reply, {.lsn = lsn});
            },
            reply);
    };
    if (!participant_.BlocksReads(vdl_)) return read(participant_.read_floor());
    // A new writer may find a prepare, and the read then waits for its outcome too.
    if (!participant_.is_open()) {
      return Later([this] { return participant_.is_open(); }, [this, reply] { Read(reply); },
                   reply);
    }
    Later([this, id = promise()->id] { return !promise().has_value() || promise()->id != id; },
          [this, read] { read(participant_.read_floor()); }, reply);
  }

  // `is_new`: the client does not think that it has a transaction here.
  void Do(ClientId client, const Step& step, bool is_new, const Reply& reply) {
    const bool stands_alone = step.kind == Step::kApply || step.kind == Step::kDiscard ||
                              step.kind == Step::kAsk || step.kind == Step::kPin ||
                              step.kind == Step::kRollback;
    if (stands_alone) Close(client);
    if (is_new || step.kind == Step::kPin) sessions_.try_emplace(client);
    if (!stands_alone && !sessions_.contains(client)) return reply({Answer::kFailed});
    const bool takes_write_lock =
        TakesWriteLock(step.kind) || (step.kind == Step::kCommit && sessions_[client].appends);
    if (!takes_write_lock || owner_ == client) {
      return Later([this] { return participant_.is_open(); },
                   [=, this] { Perform(client, step, reply); }, reply);
    }
    Later([this, step] { return is_free() || step.time != absl::InfiniteDuration(); },
          [=, this] {
            if (!is_free()) return reply({Answer::kRefused});
            if (step.kind != Step::kAsk && !sessions_.contains(client))
              return reply({Answer::kFailed});
            owner_ = client;
            Perform(client, step, reply);
          },
          reply);
  }

 private:
  struct Session {
    std::optional<Lsn> read;
    bool appends = false;
    bool is_replayable = true;
  };

  Lsn head_lsn() const { return Lsn(log_.size() - 1); }
  bool is_free() const { return !owner_.has_value() && !participant_.keeps_write_lock(); }

  // After a failover, the first page has to come from a storage node.
  void Open() {
    const Instant read = now_ + absl::Milliseconds(epoch_ == 0 ? 0 : 8);
    Later([this, read] { return now_ >= read; },
          [this] { participant_.Open(head().promise, head_lsn()); });
  }

  // An action of this writer. If it is replaced first, `reply` gets `lost`.
  void Later(std::function<bool()> is_ready, std::function<void()> run,
             const Reply& reply = nullptr, Answer::Result lost = Answer::kFailed) {
    const auto is_lost = [this, epoch = epoch_] { return epoch != epoch_; };
    actions_.push_back({[=] { return is_lost() || is_ready(); },
                        [=] {
                          if (!is_lost()) return run();
                          if (reply) reply({lost});
                        }});
  }

  void WhenShown(Lsn lsn, const Reply& reply, const Answer& answer,
                 Answer::Result lost = Answer::kFailed) {
    Later([this, lsn] { return participant_.Shown(vdl_) >= lsn; }, [=] { reply(answer); }, reply,
          lost);
  }

  void Perform(ClientId client, const Step& step, const Reply& reply) {
    const bool has_session = sessions_.contains(client);
    Session session = has_session ? sessions_[client] : Session();
    const bool is_valid = has_session && (!session.read || at(*session.read).list == head().list);
    const bool needs_write_lock = step.kind == Step::kPrepare || step.kind == Step::kDecide;
    if ((needs_write_lock && owner_ != client) || (step.kind == Step::kLock && !is_valid) ||
        (step.kind == Step::kCommit && (session.appends ? !is_valid : !has_session))) {
      Close(client);
      return reply({Answer::kFailed});
    }
    if (step.kind == Step::kYield && owner_ == client && !session.is_replayable) {
      return reply({Answer::kRefused});
    }
    if (step.kind == Step::kAdvance) return Advance(client, step, reply);
    Answer answer;
    const Lsn position = Apply(client, step, session, &answer);
    if (!AwaitsDurability(step.kind)) return reply(answer);
    const bool commits = step.kind == Step::kDecide || step.kind == Step::kCommit;
    WhenShown(position, reply, answer, commits ? Answer::kUnknown : Answer::kFailed);
  }

  // Returns the LSN that the step has read or written.
  Lsn Apply(ClientId client, const Step& step, const Session& session, Answer* answer) {
    Commit next{head().list, head().decisions};
    switch (step.kind) {
      case Step::kYield:
        if (owner_ == client) owner_.reset();
        break;
      case Step::kPrepare:
        participant_.NotePrepare(step.promise, head_lsn());
        next.promise = step.promise;
        if (session.appends) next.prepared_append = client;
        log_.push_back(next);
        Close(client);
        break;
      case Step::kDecide:
      case Step::kCommit:
        for (const ShardNumber other : step.others) next.decisions[other] = step.promise.id;
        if (session.appends) next.list.push_back(client);
        if (session.appends || !step.others.empty()) log_.push_back(next);
        Close(client);
        break;
      case Step::kApply:
      case Step::kDiscard:
        Learn(step.promise.id, step.kind == Step::kApply);
        break;
      case Step::kAsk:
        answer->decisions = head().decisions;
        Close(client);
        break;
      case Step::kPin:
        answer->hold = participant_.Hold(vdl_, now_, step.time);
        answer->lsn = participant_.Shown(vdl_);
        answer->promise = participant_.PromiseAt(answer->lsn);
        sessions_[client].read = answer->lsn;
        break;
      case Step::kConfirm:
        answer->lsn = participant_.Shown(vdl_);
        participant_.Release(step.hold);
        if (!step.others.empty()) answer->decisions = at(*session.read).decisions;
        return *session.read;
      default:
        break;
    }
    return head_lsn();
  }

  void Advance(ClientId client, const Step& step, const Reply& reply) {
    Later([this, step] { return !promise() || promise()->id != step.promise.id; },
          [=, this] {
            const std::optional<Lsn> outcome = participant_.OutcomeOf(step.promise.id);
            if (!outcome.has_value()) return reply({Answer::kFailed});
            sessions_[client].read = *outcome;
            WhenShown(AwaitsDurability(step.kind) ? *outcome : Lsn(), reply, {.lsn = *outcome});
          },
          reply);
  }

  Actions& actions_;
  const Instant& now_;
  std::vector<Commit> log_ = {Commit()};  // by LSN
  Lsn vdl_;
  uint64_t epoch_ = 0;
  Participant participant_;
  std::optional<ClientId> owner_;
  std::map<ClientId, Session> sessions_;
};

}  // namespace sextant::shard::model
