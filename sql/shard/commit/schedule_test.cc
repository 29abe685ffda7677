// Transactions, reads and cuts on model shards, in seeded random schedules with failovers and dying
// routers. Every history must be that of one database. mutants.json plants a bug for each rule.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <set>
#include <string>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/shard/commit/coordinator.h"
#include "sql/shard/commit/cut.h"
#include "sql/shard/commit/lock_order.h"
#include "sql/shard/commit/schedule_testing.h"

namespace sextant::shard::model {
namespace {

constexpr int kClients = 10;
constexpr int kMaxTurns = 50'000;
constexpr int kNever = 1 << 30;

struct Client {
  int began = 0, ended = kNever;  // turns; ended: when it was told of its success
  bool is_over = false, is_dead = false, is_refused = false;
  std::map<ShardNumber, List> seen;
  std::set<ShardNumber> appends;
  std::set<ShardNumber> begun;  // where it thinks that it has a transaction
  std::vector<std::pair<ShardNumber, Shard::Use>> plan;
  bool is_concurrent = false;
  LockOrder order;
};

struct Counts {
  int commits_across = 0, resolved = 0, yields = 0, cuts = 0, advances = 0;
};

class World {
 public:
  World(uint64_t seed, Counts* counts) : random_(seed), counts_(*counts) {
    for (uint64_t i = random_.Between(2, 4); i > 0; --i) shards_.emplace_back(&actions_, &now_);
    is_asking_.resize(shards_.size());
    faults_ = static_cast<int>(random_.Below(4));
    slowness_ = random_.Between(1, 6);
    for (ClientId id = 0; id < kClients; ++id) {
      const int turn = static_cast<int>(random_.Below(random_.OneIn(2) ? 200 : 600));
      // Some begin as soon as another has ended, and must see what that one did or saw.
      const ClientId after =
          id > 0 && random_.OneIn(2) ? static_cast<ClientId>(random_.Below(id)) : id;
      const auto is_due = [=, this] {
        return after == id ? turn_ >= turn : clients_[after].is_over;
      };
      actions_.push_back({is_due, [=, this] { Begin(id); }});
    }
  }

  // What is wrong with the history; empty: nothing.
  std::string Run() {
    while (violation_.empty() && !IsOver()) {
      if (++turn_ > kMaxTurns) return "somebody waits for ever";
      now_ = now_ + absl::Microseconds(100);
      Shard& shard = shards_[random_.Below(shards_.size())];
      shard.Tick();
      if (shard.is_behind() && random_.OneIn(slowness_)) shard.MakeDurable();
      if (faults_ > 0 && random_.OneIn(shard.promise().has_value() ? 15 : 150)) Fault(shard);
      if (random_.OneIn(8)) Resolve(ShardNumber(random_.Below(shards_.size())));
      if (actions_.empty()) continue;
      const auto action = actions_.begin() + static_cast<ptrdiff_t>(random_.Below(actions_.size()));
      if (!action->is_ready()) continue;
      const std::function<void()> run = std::move(action->run);
      actions_.erase(action);
      run();
    }
    return violation_.empty() ? Judge() : violation_;
  }

 private:
  using Then = std::function<void()>;

  bool IsOver() const {
    return actions_.empty() && std::ranges::all_of(shards_, &Shard::is_settled);
  }

  // A message, which is now and then much delayed.
  void Post(Then run) {
    const int due = turn_ + (random_.OneIn(12) ? static_cast<int>(random_.Below(150)) : 0);
    actions_.push_back({[this, due] { return turn_ >= due; }, std::move(run)});
  }

  void Fault(Shard& shard) {
    --faults_;
    const auto id = static_cast<ClientId>(random_.Below(kClients));
    if (random_.OneIn(5)) return shard.Close(id);
    if (!random_.OneIn(4)) return shard.FailOver(random_.Below(3));
    if (clients_[id].is_over) return;
    clients_[id].is_dead = true;
    End(id, /*is_done=*/false);
  }

  // No timeout is trusted: a prepared shard may ask at any moment.
  void Resolve(ShardNumber number) {
    Shard& shard = shards_[number.value()];
    if (!shard.promise().has_value() || is_asking_[number.value()]) return;
    is_asking_[number.value()] = true;
    const Promise promise = *shard.promise();
    if (promise.home < number) violation_ = "a prepared shard waits for a lower write lock";
    const auto learn = [=, this, &shard, epoch = shard.epoch()](const Answer& answer) {
      Post([=, this, &shard] {
        is_asking_[number.value()] = false;
        if (answer.result != Answer::kDone || shard.epoch() != epoch) return;
        counts_.resolved += shard.promise().has_value() ? 1 : 0;
        shard.Learn(promise.id, IsDecided(answer.decisions, number, promise.id));
      });
    };
    Post([=, this] {
      shards_[promise.home.value()].Do(-1 - static_cast<int>(number.value()), {Step::kAsk},
                                       /*is_new=*/false, learn);
    });
  }

  // A reply to a client, which a dead one does not get.
  Shard::Reply To(ClientId id, const Shard::Reply& reply) {
    return [=, this](const Answer& answer) {
      Post([=, this] {
        if (clients_[id].is_dead) return CloseAll(id);
        reply(answer);
      });
    };
  }

  void Drive(ClientId id, Rounds* rounds, const std::vector<Answer>& last, const Then& then) {
    const std::vector<Step> steps = rounds->Next(last);
    if (steps.empty()) return then();
    const auto answers = std::make_shared<std::vector<Answer>>(steps.size());
    const auto missing = std::make_shared<size_t>(steps.size());
    for (size_t i = 0; i < steps.size(); ++i) {
      const Step& step = steps[i];
      Watch(id, step);
      const bool is_new = step.kind == Step::kLock && clients_[id].begun.insert(step.shard).second;
      const Shard::Reply reply = To(id, [=, this](const Answer& answer) {
        (*answers)[i] = answer;
        if (--*missing == 0) Drive(id, rounds, *answers, then);
      });
      Post([=, this] { shards_[step.shard.value()].Do(id, step, is_new, reply); });
    }
  }

  void Watch(ClientId id, const Step& step) {
    counts_.yields += step.kind == Step::kYield ? 1 : 0;
    counts_.advances += step.kind == Step::kAdvance ? 1 : 0;
    if (step.kind != Step::kLock || step.time != absl::InfiniteDuration()) return;
    for (size_t higher = step.shard.value() + 1; higher < shards_.size(); ++higher) {
      if (shards_[higher].holds_write_lock(id))
        violation_ = "a transaction waits for a lower write lock";
    }
  }

  void Begin(ClientId id) {
    Client& client = clients_[id];
    if (client.is_dead) return;
    client.began = turn_;
    const auto any_shard = [this] { return ShardNumber(random_.Below(shards_.size())); };
    const uint64_t kind = random_.Below(10);
    if (kind < 3) return Read(id, any_shard());
    if (kind < 5) return TakeCut(id);
    for (uint64_t uses = random_.Between(1, 3); uses > 0; --uses) {
      const bool appends = !random_.OneIn(3);
      client.plan.push_back(
          {any_shard(), {!appends || random_.OneIn(2), appends, !random_.OneIn(8)}});
    }
    client.is_concurrent = client.plan.back().second.appends && random_.OneIn(4);
    Continue(id);
  }

  void Read(ClientId id, ShardNumber number) {
    Post([=, this] {
      shards_[number.value()].Read([=, this](const Answer& answer) {
        if (answer.result == Answer::kDone)
          clients_[id].seen[number] = shards_[number.value()].at(answer.lsn).list;
        To(id, [=, this](const Answer&) { End(id, answer.result == Answer::kDone); })(answer);
      });
    });
  }

  void TakeCut(ClientId id) {
    const auto cut = std::make_shared<Cut>(shards_.size());
    Drive(id, cut.get(), {}, [=, this] {
      for (const ShardNumber number : NumbersOfShards(cut->lsns().size())) {
        clients_[id].seen[number] = shards_[number.value()].at(cut->lsns()[number.value()]).list;
      }
      counts_.cuts += cut->lsns().empty() ? 0 : 1;
      End(id, !cut->lsns().empty());
    });
  }

  void Continue(ClientId id) {
    Client& client = clients_[id];
    if (client.plan.empty()) return CommitAll(id);
    const ShardNumber number = client.plan.back().first;
    const Shard::Use use = client.plan.back().second;
    client.plan.pop_back();
    const bool is_first = client.is_concurrent && client.begun.empty();
    const auto run = [=, this, &client] {
      if (use.appends) client.appends.insert(number);
      Post([=, this, &client] {
        shards_[number.value()].Run(id, use, is_first, [=, this, &client](const Answer& answer) {
          const bool is_done = answer.result == Answer::kDone;
          if (is_done && use.reads)
            client.seen[number] = shards_[number.value()].at(answer.lsn).list;
          To(id, [=, this](const Answer&) { is_done ? Continue(id) : Refuse(id); })(answer);
        });
      });
    };
    if (is_first) {
      client.begun.insert(number);
      return run();
    }
    if (std::exchange(client.is_concurrent, false))
      client.order.JoinConcurrent(*client.begun.begin());
    client.order.Join(number);
    Drive(id, &client.order, {},
          [=, this, &client] { client.order.holds_all() ? run() : Refuse(id); });
  }

  void CommitAll(ClientId id) {
    Client& client = clients_[id];
    const auto coordinator = std::make_shared<Coordinator>(id + 1, client.begun, client.appends);
    Drive(id, coordinator.get(), {}, [=, this, &client] {
      if (coordinator->result() == Answer::kFailed) return Refuse(id);
      const bool is_done = coordinator->result() == Answer::kDone;
      counts_.commits_across += is_done && client.appends.size() > 1 ? 1 : 0;
      End(id, is_done);
    });
  }

  void Refuse(ClientId id) {
    clients_[id].is_refused = true;
    End(id, /*is_done=*/false);
  }

  void End(ClientId id, bool is_done) {
    clients_[id].is_over = true;
    if (is_done) clients_[id].ended = turn_;
    CloseAll(id);
  }

  void CloseAll(ClientId id) {
    for (Shard& shard : shards_) Post([&shard, id] { shard.Close(id); });
  }

  std::string Judge() const {
    std::set<ClientId> counted;
    for (ClientId id = 0; id < kClients; ++id) {
      const Client& client = clients_[id];
      const auto there = static_cast<size_t>(std::ranges::count_if(
          shards_, [id](const Shard& shard) { return std::ranges::count(shard.head().list, id); }));
      if (there > 0 && there < client.appends.size()) return "half a transaction";
      if (there > 0 && client.is_refused) return "a refused transaction is committed";
      if (client.ended != kNever && there < client.appends.size()) return "a commit is lost";
      if (client.ended != kNever || there > 0) counted.insert(id);
    }
    return HasSerialOrder(counted) ? "" : "no single database gives this history";
  }

  // Takes next any client that all others allow to: by real time, by the order of the lists, and by
  // what they have seen.
  bool HasSerialOrder(std::set<ClientId> left) const {
    std::vector<List> lists(shards_.size());
    const auto may_be_next = [&](ClientId id) {
      const Client& client = clients_[id];
      for (const auto& [number, seen] : client.seen) {
        if (lists[number.value()] != seen) return false;
      }
      for (const ShardNumber number : client.appends) {
        if (shards_[number.value()].head().list[lists[number.value()].size()] != id) return false;
      }
      return std::ranges::none_of(left, [&](ClientId other) {
        const auto& seen = clients_[other].seen;
        const auto is_overwritten = [&](ShardNumber number) {
          return seen.contains(number) && seen.at(number) == lists[number.value()];
        };
        return other != id && (clients_[other].ended < client.began ||
                               std::ranges::any_of(client.appends, is_overwritten));
      });
    };
    while (!left.empty()) {
      const auto next = std::ranges::find_if(left, may_be_next);
      if (next == left.end()) return false;
      for (const ShardNumber number : clients_[*next].appends)
        lists[number.value()].push_back(*next);
      left.erase(next);
    }
    return true;
  }

  Prng random_;
  Counts& counts_;
  Actions actions_;
  Instant now_;
  int turn_ = 0, faults_ = 0;
  uint64_t slowness_ = 1;  // of disks
  std::deque<Shard> shards_;
  std::vector<bool> is_asking_;
  std::vector<Client> clients_{kClients};
  std::string violation_;
};

// SEXTANT_SEEDS in the environment sets the number of schedules.
TEST(ShardScheduleTest, EveryHistoryIsThatOfOneDatabase) {
  const char* const wanted = std::getenv("SEXTANT_SEEDS");
  const uint64_t seeds = wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : 20'000;
  Counts counts;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const std::string violation = World(seed, &counts).Run();
    ASSERT_TRUE(violation.empty()) << "violation with seed " << seed << ": " << violation;
  }
  EXPECT_GT(std::min({counts.commits_across, counts.resolved, counts.yields, counts.cuts,
                      counts.advances}),
            0);
}

}  // namespace
}  // namespace sextant::shard::model
