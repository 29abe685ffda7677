// LockWatch checks the order in which the router sessions of one process wait for write locks. A
// wrong order breaks no history, because timeouts end its deadlocks. It reads only what is sent
// and answered.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>

#include "client/sql_stream.h"
#include "sql/shard/commit/step.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

struct SentStep {
  shard::Step::Kind kind = shard::Step::kLock;
  shard::ShardNumber shard = {};
  bool has_time_limit = false;
  uint64_t index = 0;  // of its statement
};
std::optional<SentStep> FindStep(const v1::SqlRequest& request);

class LockWatch {
 public:
  explicit LockWatch(Sim* sim) : sim_(*sim) {}

  // The watch outlives the result.
  std::unique_ptr<client::SqlStream> Watch(std::unique_ptr<client::SqlStream> stream);

 private:
  class Stream;
  // What one stream was told.
  struct Held {
    uint64_t client = 0;
    std::optional<shard::ShardNumber> lock;
  };

  void CheckWait(uint64_t client, const SentStep& step);

  Sim& sim_;
  std::list<Held> held_;
};

}  // namespace sextant::simulation
