// RandomSession: a SQL client that does what careless clients do, drawn from a seed, and writes
// down what it was told, for fault/history to judge.
//
// It works on the lists of fault/load: single statements, atomic requests, transactions with
// nested savepoints. It gives calls up, leaves them little time, is silent for longer than it may
// be, goes away, and says the next statement after an error as if there had been none.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/session.h"
#include "common/base/prng.h"
#include "fault/history/history.h"

namespace sextant::testing {

// What the sessions of one seed share.
struct Stage {
  static constexpr int64_t kLists = 4;
  std::vector<std::string> endpoints;  // of all compute nodes
  absl::Duration idle_limit;           // after which the server ends a transaction that may write
  // Its LSNs are no snapshots, and a node that was replaced shows readers for a moment what is
  // lost.
  bool is_binlog = false;
  int64_t first_key = 0;  // of kLists
  std::atomic<int64_t> last_value = 0;
  std::atomic<int64_t> commits = 0;
  std::atomic<bool> is_over = false;
};

class RandomSession {
 public:
  RandomSession(Stage* stage, int number, uint64_t seed);
  // Plays until the stage is over.
  void Start();
  void Join() { thread_.join(); }

  // After Join().
  const std::vector<fault::ListTransaction>& history() const { return history_; }
  // Every request and its answer, for people.
  const std::string& log() const { return log_; }

 private:
  struct Step {
    enum Kind { kAppend, kRead, kSavepoint, kRollBackTo, kRelease };
    Kind kind = kRead;
    int64_t key = 0, value = 0;
    size_t savepoint = 0;  // its number, from the outermost on
    std::string Sql() const;
  };
  // As its client knows it.
  struct Transaction {
    fault::Nanos invoked = 0;
    std::vector<fault::ListOp> ops;
    std::vector<size_t> savepoints;  // how many ops there were at each
    bool is_by_savepoint = false;    // the outermost one began it, and its release commits
    // The step was done. Without a result nobody was told what it read.
    void Apply(const Step& step, const client::Result* result);
  };

  void Renew();
  void PlayOutside();
  void PlayInside();
  void PlayStatements();
  void PlayAtomic();
  void Begin();
  void Commit();
  Step DrawWork();
  Step Draw(const Transaction& transaction);
  absl::StatusOr<client::Reply> Ask(const std::vector<std::string>& statements,
                                    bool is_atomic = false);
  void Note(Transaction transaction, fault::Outcome outcome, uint64_t lsn = 0);

  Stage& stage_;
  const int number_;
  Prng prng_;
  client::Client client_;
  client::SessionOptions options_;
  std::unique_ptr<client::Session> session_;
  std::optional<Transaction> open_;
  std::vector<fault::ListTransaction> history_;
  std::string log_;
  std::thread thread_;
};

}  // namespace sextant::testing
