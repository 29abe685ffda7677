// See shard_writer.h.
#include "tests/simulation/shards/shard_writer.h"

#include <optional>
#include <utility>

#include "client/shards/shard_link.h"
#include "common/base/check.h"
#include "compute-node/sql/shard/shard_engine.h"
#include "tests/simulation/compute/left_cache.h"
#include "tests/simulation/compute/node_link.h"
#include "tests/simulation/engine/errands.h"
#include "tests/simulation/shards/shard_reach.h"
#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {

// A process's memory. Each part uses only those above it.
struct ShardWriter::Running {
  std::unique_ptr<compute::WriterVolume> volume;
  std::vector<std::unique_ptr<compute::ReadView>> views;
  compute::WriteLock write_lock;
  std::optional<ShardReach> reach;
  std::optional<client::ShardDirectory> directory;
  std::optional<sql::ShardEngine> engine;
  std::optional<SqlDoor> sql;
  Errands errands;
  compute::VolumePhase phase = compute::VolumePhase::kWaiting;
};

ShardWriter::ShardWriter(ShardWorld* world, ShardVolume* owner, std::string address)
    : world_(*world),
      sim_(world->sim),
      owner_(*owner),
      address_(std::move(address)),
      process_(sim_.AddProcess()) {
  sim_.loop.Start(process_);
}

ShardWriter::~ShardWriter() = default;

// --- life

void ShardWriter::Start() {
  SEXTANT_CHECK(!is_up());
  sim_.Tell(address_, " starts as the writer of shard ", owner_.number());
  life_ = std::make_unique<Life>(&sim_, process_);
  life_->Run([this] { Open(); });
}

void ShardWriter::Open() {
  const ShardPlan& plan = world_.plan;
  const NodeLink::World links{&sim_, &world_.unobserved, &world_.network, &world_.streams,
                              &plan.compute};
  std::vector<volume::Member> members;
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (const auto& node : owner_.storage()) {
    members.push_back(node->member());
    peers.push_back(
        std::make_unique<NodeLink>(links, life_.get(), process_, node.get(), NodeLink::Events{}));
  }
  running_ = std::make_unique<Running>();
  Running& own = *running_;
  compute::WriterVolumeOptions options = VolumeOptions(plan.compute, std::move(members));
  if (owner_.id() == VolumeId()) options.create = plan.geometry;
  options.former_cache = TakeLeftCache(&sim_);
  options.waiting_writers = [&own] { return own.write_lock.waiting_or_expected(); };
  own.volume = compute::WriterVolume::Make(std::move(options), std::move(peers)).value();
  own.reach.emplace(&world_, ShardCaller{.process = process_,
                                         .kill = [this] { owner_.Kill(this); },
                                         .chances = plan.of_clients});
  own.directory.emplace(own.reach->Finders());
  own.engine.emplace(
      own.volume.get(), &own.write_lock,
      sql::ShardEngine::Options{.ask_home = std::bind_front(&ShardWriter::AskHome, this),
                                .patience = plan.patience});
  own.sql.emplace(&sim_, life_.get(), process_, plan.sql, own.volume.get(), &own.write_lock,
                  /*is_read_only=*/false);
  own.sql->UseShardEngine(&*own.engine);
  own.volume->Start(std::bind_front(&ShardWriter::PhaseChanged, this));
}

void ShardWriter::PhaseChanged(compute::VolumePhase phase) {
  if (Life::IsOver()) return;
  running_->phase = phase;
  if (phase != compute::VolumePhase::kOpen) return;
  sim_.Tell(address_, " is open at LSN ", volume().vdl());
  ++sim_.report.recoveries;
  owner_.NoteOpened(this, volume().volume());
  running_->engine->Open(volume().volume());
}

void ShardWriter::Kill() {
  if (!is_up()) return;
  sim_.Tell(address_, " dies");
  sim_.loop.Kill(process_);
  life_->End([this] {
    running_->write_lock.Shutdown();
    running_->sql->Close(absl::UnavailableError("the node stops"));
    running_->volume->Shutdown();
    LeaveCache(&sim_, running_->volume->HandOverCache());
    running_->engine->Stop();
    running_->errands.AwaitAll();
    running_->sql->Stop();
    running_ = nullptr;
  });
  life_ = nullptr;
  world_.streams.ProcessDied(process_);
  world_.faults.ProcessDied(process_);
  sim_.loop.Start(process_);
}

bool ShardWriter::is_open() const {
  return is_up() && running_->phase == compute::VolumePhase::kOpen;
}

bool ShardWriter::is_over() const {
  return is_up() && (running_->phase == compute::VolumePhase::kFenced ||
                     running_->phase == compute::VolumePhase::kFailed);
}

// --- as a participant

absl::StatusOr<shard::Decisions> ShardWriter::AskHome(VolumeId home) {
  if (const ShardVolume* const asked = world_.Find(home); asked != nullptr && !Life::IsOver()) {
    world_.checker.NoteAsk(owner_.number(), asked->number());
    if (running_->engine->stats().prepared == 0) sim_.Count(Rare::kPrepareInherited);
  }
  return running_->directory->AskHome(home);
}

// --- served

client::NodeReport ShardWriter::Report() const {
  client::NodeReport report{.answers = true, .node = address_, .role = RoleKind::kWriter};
  if (!is_open()) return report;
  report.phase = NodePhase::kOpen;
  report.epoch = volume().epoch().value();
  return report;
}

void ShardWriter::ServeSql(const SqlTurn& turn, const SqlAnswer& answer) {
  if (!is_open()) return answer(SqlReply{absl::UnavailableError("this node is not the writer")});
  Do([this, turn, answer] { running_->sql->Serve(turn, answer); });
}

void ShardWriter::ResetSession(SqlSessionId session) {
  if (is_up()) Do([this, session] { running_->sql->Reset(session); });
}

void ShardWriter::Do(std::function<void()> errand) {
  running_->errands.Run(life_.get(), std::move(errand));
}

compute::WriterVolume& ShardWriter::volume() const { return *running_->volume; }
compute::WriteLock& ShardWriter::write_lock() const { return running_->write_lock; }

void ShardWriter::Keep(std::unique_ptr<compute::ReadView> view) {
  running_->views.push_back(std::move(view));
}

}  // namespace sextant::simulation
