// ShardWriter: a simulated compute node of one shard. It joins the product's WriterVolume,
// ShardEngine and SqlExecutor as compute-node/server/writer_role.cc does. While it is not the
// writer, it refuses all calls.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/node_book.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"
#include "sql/shard/commit/step.h"
#include "tests/simulation/engine/life.h"
#include "tests/simulation/sql/sql_turn.h"

namespace sextant::simulation {

class ShardVolume;
struct ShardWorld;

class ShardWriter {
 public:
  ShardWriter(ShardWorld* world, ShardVolume* owner, std::string address);
  ~ShardWriter();

  void Start();
  void Kill();
  bool is_up() const { return running_ != nullptr; }
  bool is_open() const;
  // Its recovery has failed, or another writer has taken over.
  bool is_over() const;
  ProcessId process() const { return process_; }
  const std::string& address() const { return address_; }
  ShardVolume& owner() const { return owner_; }

  // --- served; these are called at the node
  client::NodeReport Report() const;
  void ServeSql(const SqlTurn& turn, const SqlAnswer& answer);
  void ResetSession(SqlSessionId session);
  // Runs as a thread of the process, which is up.
  void Do(std::function<void()> errand);

  // --- for errands
  compute::WriterVolume& volume() const;
  compute::WriteLock& write_lock() const;
  // Keeps it open until the process ends.
  void Keep(std::unique_ptr<compute::ReadView> view);

 private:
  struct Running;

  void Open();
  void PhaseChanged(compute::VolumePhase phase);
  absl::StatusOr<shard::Decisions> AskHome(VolumeId home);

  ShardWorld& world_;
  Sim& sim_;
  ShardVolume& owner_;
  const std::string address_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
};

}  // namespace sextant::simulation
