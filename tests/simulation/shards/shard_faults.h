// ShardFaults stands between the writers and their callers. It strikes when a request arrives or
// an answer leaves, and most often at the steps of a commit. Faults at random times would seldom
// meet the short moments in which the rules matter.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "tests/simulation/shards/shard_plan.h"
#include "tests/simulation/shards/shard_writer.h"

namespace sextant::simulation {

// A process that calls writers.
struct ShardCaller {
  ProcessId process;
  std::function<void()> kill;  // something starts it again
  StrikeChances chances;
};

class ShardFaults {
 public:
  ShardFaults(Sim* sim, const ShardPlan* plan) : sim_(*sim), plan_(*plan) {}

  void Switch(bool is_on) { is_on_ = is_on; }
  // Strikes only at the calls of this process; kWorld: at all.
  void AimAt(ProcessId caller) { aim_ = caller; }
  bool is_on() const { return is_on_; }
  // How long a fault lasts. About half outlast the patience of a prepared shard.
  absl::Duration DrawTime();

  // A request or an answer, at the writer.
  struct Message {
    ShardCaller caller;
    ShardWriter* writer = nullptr;
    std::string name;     // for the story
    uint64_t one_in = 0;  // the chance of a strike
    bool is_answer = false;
    std::function<void()> reset;  // breaks its connection
  };
  // Calls `deliver` now, later or never.
  void Pass(const Message& message, const std::function<void()>& deliver);
  // Passes a turn of a SQL session and its answer.
  void ServeSql(const ShardCaller& caller, ShardWriter* writer, const SqlTurn& turn,
                const SqlAnswer& answer);
  // Resets the connection that this session of a router has used last, which frees its locks.
  void ResetLastOf(uint32_t router_session);
  // Usually, the other ends of its connections notice.
  void ProcessDied(ProcessId process);

 private:
  struct Connection {
    ProcessId caller;
    ShardWriter* writer = nullptr;
    SqlAnswer answer;  // to its last turn
  };

  void Inflict(Strike strike, const Message& message);
  void Reset(SqlSessionId session);

  Sim& sim_;
  const ShardPlan& plan_;
  bool is_on_ = false;
  ProcessId aim_ = kWorld;
  std::map<SqlSessionId, Connection> connections_;
  std::map<uint32_t, SqlSessionId> last_used_;  // by the session of a router
};

}  // namespace sextant::simulation
