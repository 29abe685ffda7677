// SqlClients: an application that works on the volume by SQL, in a process of its own: the load
// that fault runs play on real clusters, and its judges.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/transport.h"
#include "fault/load/load.h"
#include "tests/simulation/engine/life.h"
#include "tests/simulation/sql/sql_door.h"

namespace sextant::simulation {

class SqlClients {
 public:
  SqlClients(Sim* sim, Network* network, const SqlPlan& plan, SqlEndpoints writers,
             SqlEndpoints readers);

  void Start();
  // No more transactions: everything is read once more, and judged.
  void Finish() { is_finishing_ = true; }
  bool is_done() const { return is_done_; }
  uint64_t commits() const { return commits_; }
  // The process ends.
  void End();

 private:
  fault::OpenStream Opener(client::Transport* transport) const;
  void Run();
  void Judge(const fault::LoadRecord& record);

  Sim& sim_;
  Network& network_;
  const SqlPlan plan_;
  const SqlEndpoints writers_, readers_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  bool is_finishing_ = false;
  bool is_done_ = false;
  uint64_t commits_ = 0;
};

}  // namespace sextant::simulation
