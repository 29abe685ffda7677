// RouterHost: a process with the product's router and some clients of it, as an edge has them. It
// is started again when it dies.
#pragma once

#include <memory>
#include <string>

#include "tests/simulation/engine/life.h"

namespace sextant::simulation {

class ShardClient;
struct ShardWorld;

class RouterHost {
 public:
  RouterHost(ShardWorld* world, std::string name);

  // `creates`: the process only makes the tables.
  void Start(bool creates = false);
  // Once the faults have ended, each client reads all lists, and stops.
  bool is_done() const { return is_done_; }
  void End();

 private:
  void Run(bool creates);
  void Work(ShardClient* client);
  void Kill();

  ShardWorld& world_;
  Sim& sim_;
  const std::string name_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  bool is_done_ = false;
};

}  // namespace sextant::simulation
