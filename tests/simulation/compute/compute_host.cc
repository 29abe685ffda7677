// See compute_host.h.
#include "tests/simulation/compute/compute_host.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "tests/simulation/compute/left_cache.h"

namespace sextant::simulation {

using compute::Opening;
using compute::Recovery;
using compute::Writer;

ComputeHost::ComputeHost(World world, ComputeNo compute)
    : sim_(*world.links.sim),
      world_(std::move(world)),
      compute_(compute),
      process_(sim_.AddProcess()) {}

// --- life

void ComputeHost::Start(bool takes_region) {
  SEXTANT_CHECK(!is_up());
  takes_region_ = takes_region;
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  running_ = std::make_unique<Running>();
  life_->Run([this] { Open(); });
}

void ComputeHost::StartRepair(Repair repair) {
  repair_ = std::move(repair);
  Start();
}

compute::WriterVolumeOptions ComputeHost::Options() {
  const ComputePlan& plan = *world_.links.plan;
  std::vector<volume::Member> nodes;
  for (const StorageHost* node : world_.nodes) nodes.push_back(node->member());
  compute::WriterVolumeOptions options = VolumeOptions(plan, std::move(nodes));
  options.waiting_writers = [this] { return write_lock().waiting_or_expected(); };
  options.commit_delay = plan.tick / 2;
  options.former_cache = TakeLeftCache(&sim_);
  options.create = world_.fresh;
  options.id = world_.named_volume;
  options.recovery.lal = plan.lals.at(compute_);
  options.recovery.takes_region = takes_region_;
  options.recovery.candidacy = std::exchange(candidacy_, std::nullopt);
  const Repair repair = std::exchange(repair_, {});
  options.recovery.lost = repair.lost;
  options.recovery.lease_of_lost = repair.lease;
  if (repair.moves_at_ticks) options.recovery.max_eager_groups = 0;
  options.on_step = [this](const Opening& opening, const Writer* writer) {
    if (!Life::IsOver()) Stepped(opening, writer);
  };
  return options;
}

std::unique_ptr<compute::StoragePeer> ComputeHost::MakePeer(NodeNo node) {
  const auto on_refused = [this, node](const protocol::ReadPagesRequest& request,
                                       const absl::Status& why) {
    // What nobody reads any more may be gone.
    if (!running_->views.contains(request.read_point)) return;
    observer().ReadRefused(compute_, node, request, why);
  };
  return std::make_unique<NodeLink>(
      world_.links, life_.get(), process_, world_.nodes[node],
      NodeLink::Events{[this](const log::EncodedBatch& batch) { BatchSent(batch); }, on_refused});
}

// As compute-node/server does it with --fleet-file.
std::vector<std::unique_ptr<compute::StoragePeer>> ComputeHost::UseFleetFile(
    compute::WriterVolumeOptions* options) {
  const FleetListing& file = *world_.fleet_file;
  options->node_source = std::make_shared<FleetFileSource>(
      &file, world_.nodes, std::bind_front(&ComputeHost::MakePeer, this));
  auto first = options->node_source->TakeChange().value_or(compute::NodeSource::Change());
  options->id = kVolumeOfFleet;
  options->is_pinned = true;
  options->picks_spares = false;
  options->holders = first.holders;
  options->has_founders = file.ListsFounders();
  if (file.is_founded) options->create.reset();
  options->nodes.clear();
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (compute::NodeSource::NewNode& node : first.added) {
    options->nodes.push_back(node.member);
    peers.push_back(std::move(node.peer));
  }
  return peers;
}

void ComputeHost::Open() {
  compute::WriterVolumeOptions options = Options();
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  if (world_.fleet_file != nullptr) {
    peers = UseFleetFile(&options);
  } else {
    for (NodeNo node = 0; node < std::ssize(world_.nodes); ++node) peers.push_back(MakePeer(node));
  }
  if (world_.make_parent) options.parent = world_.make_parent();
  compute::ParentVolume* const parent = options.parent.get();
  auto volume = compute::WriterVolume::Make(std::move(options), std::move(peers));
  SEXTANT_CHECK(volume.ok()) << volume.status().ToString();
  running_->volume = *std::move(volume);
  running_->write_lock = std::make_unique<compute::WriteLock>();
  running_->pages = std::make_unique<ObservedVolume>(&sim_, this, running_->volume.get());
  running_->sql =
      std::make_unique<SqlDoor>(&sim_, life_.get(), process_, *world_.sql, running_->pages.get(),
                                running_->write_lock.get(), /*is_read_only=*/false);
  running_->volume->Start();
  if (parent == nullptr) return;
  running_->copied_pages = std::make_unique<ObservedVolume>(&sim_, this, &this->volume());
  running_->copied_pages->before_append = world_.on_copy;
  running_->copier = std::make_unique<compute::BranchCopier>(
      &this->volume(), running_->copied_pages.get(), &write_lock(), parent);
}

void ComputeHost::Kill() {
  SEXTANT_CHECK(is_up());
  sim_.Tell("writer ", compute_, " dies, ", Describe());
  CountInterrupted();
  kill_in_.reset();
  sim_.loop.Kill(process_);
  life_->End([this] {
    // In the order of a node that stops (WriterRole::Stop).
    running_->write_lock->Shutdown();
    running_->sql->Close(absl::UnavailableError("the node stops"));
    running_->volume->Shutdown();
    LeaveCache(&sim_, running_->volume->HandOverCache());
    running_->copier = nullptr;
    running_->errands.AwaitAll();
    running_->sql->Stop();
    running_->sql = nullptr;
    running_->pages = nullptr;
    running_->write_lock = nullptr;
    running_->volume = nullptr;
  });
  running_ = nullptr;
  life_ = nullptr;
  world_.links.streams->ProcessDied(process_);
}

// What a death leaves half done.
void ComputeHost::CountInterrupted() {
  if (!is_open()) return;
  const compute::WriterProgress progress = writer()->Progress();
  if (progress.growth.starts_with("adding")) sim_.Count(Rare::kWriterDiedGrowing);
  for (const compute::PgProgress& pg : progress.pgs) {
    if (pg.membership.changes.empty() && pg.is_in_effect) continue;
    sim_.Count(Rare::kWriterDiedInChange);
    break;
  }
}

absl::Status ComputeHost::CanCommit() const {
  if (!is_open()) return absl::FailedPreconditionError("the volume is not open");
  return writer()->CanCommit(sim_.loop.LocalNow(process_));
}

bool ComputeHost::is_over() const {
  if (!is_up()) return false;
  return running_->writer ? running_->writer->is_fenced() : running_->has_failed;
}

std::string ComputeHost::Describe() const {
  if (!is_up()) return "down";
  if (!running_->writer) return running_->opening ? running_->opening->Describe() : "begins";
  return Text(running_->writer->is_fenced() ? "fenced" : "open", " at epoch ", epoch(), ", VDL ",
              running_->writer->vdl(), ", head ", running_->writer->head());
}

void ComputeHost::ViewClosed(Lsn lsn) {
  const auto view = running_->views.find(lsn);
  if (--view->second == 0) running_->views.erase(view);
}

void ComputeHost::BatchSent(const log::EncodedBatch& batch) {
  if (!running_->writer) return sim_.Count(Rare::kTailWrittenBack);
  running_->pages->ReportExpected();
  const Lsn vdl = running_->writer->vdl();
  const auto& views = running_->views;
  observer().BatchSent(compute_, batch, views.empty() ? vdl : std::min(views.begin()->first, vdl));
}

// --- its machines

void ComputeHost::Stepped(const Opening& opening, const Writer* writer) {
  if (running_->pages != nullptr) running_->pages->ReportExpected();
  if (writer != nullptr) return WriterStepped(opening, *writer);
  FollowRecovery(opening);
  running_->opening = &opening;
  if (opening.phase() == Opening::Phase::kFailed && !std::exchange(running_->has_failed, true)) {
    observer().OpeningFailed(compute_, opening.error());
  }
}

// Tells of phases, and dies where it was told to.
void ComputeHost::FollowRecovery(const Opening& opening) {
  const Recovery* recovery = opening.recovery();
  if (recovery == nullptr) return;
  const Recovery::Phase phase = recovery->phase();
  if (phase != running_->phase) {
    sim_.Tell("writer ", compute_, ": ", recovery->Describe());
    observer().RecoveryMoved(compute_, recovery->epoch(), running_->phase, phase);
    running_->phase = phase;
  }
  if (!kill_in_.has_value() || kill_in_->first != phase || --kill_in_->second > 0) return;
  kill_in_.reset();
  sim_.Count(Fault::kWriterKilledInRecovery);
  sim_.Count(
      static_cast<Rare>(static_cast<int>(Rare::kKilledInDiscovery) + static_cast<int>(phase)));
  sim_.loop.After(absl::ZeroDuration(), kWorld, [this, life = sim_.loop.life(process_)] {
    if (sim_.loop.life(process_) == life) Kill();
  });
}

void ComputeHost::WriterStepped(const Opening& opening, const Writer& writer) {
  if (running_->writer == nullptr) {
    FollowRecovery(opening);
    running_->recovered = opening.result();
    running_->pg_count = writer.geometry().pg_count;
    observer().Opened(compute_, running_->recovered);
    running_->writer = &writer;
  }
  for (; running_->pg_count < writer.geometry().pg_count; ++running_->pg_count) {
    sim_.Tell("writer ", compute_, " has added pg ", running_->pg_count);
    sim_.Count(Rare::kVolumeGrew);
  }
  CountBehind(writer);
  observer().VdlMoved(compute_, epoch(), writer.vdl());
  observer().WriterStepped(compute_, writer);
}

// Once in a writer's life.
void ComputeHost::CountBehind(const Writer& writer) {
  if (running_->was_behind) return;
  for (PgId pg(0); pg.value() < writer.memberships().size(); pg = pg.Next()) {
    for (const quorum::Slot slot : writer.MembershipOf(pg).ActiveSlots()) {
      if (writer.Member({pg, slot}).state != compute::MemberState::kBehind) continue;
      running_->was_behind = true;
      return sim_.Count(Rare::kMemberBehind);
    }
  }
}

// --- SQL

void ComputeHost::ServeSql(const SqlTurn& turn, const SqlAnswer& answer) {
  if (!is_open()) return answer(SqlReply{absl::UnavailableError("this node is not the writer")});
  Do([this, turn, answer] { running_->sql->Serve(turn, answer); });
}

client::NodeReport ComputeHost::Report() const {
  client::NodeReport report{
      .answers = true, .node = Text("writer-", compute_), .role = RoleKind::kWriter};
  if (!is_open()) return report;
  report.phase = compute::IsBlocked(CanCommit()) ? NodePhase::kBlocked : NodePhase::kOpen;
  report.epoch = epoch().value();
  return report;
}

// As WordOf of compute-node/server/failover_watch.h.
compute::ComputeNodeWord ComputeHost::Word() const {
  using Standing = compute::ComputeNodeWord::Standing;
  compute::ComputeNodeWord word{.node = Text("writer-", compute_)};
  if (is_open()) {
    const std::optional<compute::PgProgress> blocked = writer()->Progress(0).silent_group;
    word.standing =
        blocked || compute::IsBlocked(CanCommit()) ? Standing::kBlocked : Standing::kLeads;
  } else if (!is_over()) {
    word.standing = Standing::kOpens;
  }
  return word;
}

// --- readers

// One reader's stream, as the volume has it: gives each message to the question that waits for it.
class ComputeHost::Follower final : public compute::RedoFollower {
 public:
  void Ask(RedoAnswer answer) {
    if (!end_.ok()) return answer(end_);
    answer_ = std::move(answer);
  }
  void Send(protocol::FollowMessage message) override { Answer(std::move(message)); }
  void End(absl::Status why) override {
    end_ = why;
    Answer(std::move(why));
  }

 private:
  void Answer(absl::StatusOr<protocol::FollowMessage> message) {
    if (answer_) std::exchange(answer_, nullptr)(std::move(message));
  }

  RedoAnswer answer_;
  absl::Status end_;
};

void ComputeHost::ServeRedo(const RedoRequest& request, RedoAnswer answer) {
  Do([this, request, answer] {
    RedoStream& redo = running_->redo[request.stream];
    if (request.turn != redo.turn + 1) return;  // it came twice, or its stream is unknown
    redo.turn = request.turn;
    if (request.hello) {
      redo.follower = std::make_shared<Follower>();
      redo.follower->Ask(answer);
      const auto id = volume().readers().Follow(*request.hello, redo.follower);
      if (!id.ok()) return redo.follower->End(id.status());
      redo.id = *id;
    } else {
      redo.follower->Ask(answer);
      volume().readers().FollowerProgressed(redo.id, request.progress);
      volume().readers().FollowerSent(redo.id);
    }
    // A reader that asks for nothing more has gone.
    const ComputePlan& plan = *world_.links.plan;
    sim_.loop.After(4 * (plan.call_timeout + plan.followers.heartbeat), process_,
                    [this, stream = request.stream, turn = request.turn] {
                      const auto found = running_->redo.find(stream);
                      if (found != running_->redo.end() && found->second.turn == turn) {
                        StopFollowing(stream);
                      }
                    });
  });
}

void ComputeHost::StopFollowing(RedoStreamId stream) {
  Do([this, stream] {
    volume().readers().StopFollowing(running_->redo[stream].id);
    running_->redo.erase(stream);
  });
}

// --- members

void ComputeHost::ReplaceSegment(PgId pg, const std::string& from, const std::string& to, bool hold,
                                 Done done, std::optional<MembershipEpoch> expected) {
  observer().ReplacementRequested(pg, from, to, expected);
  ++running_->replacements;
  const auto answered = [this, done = std::move(done)](const absl::Status& status) {
    if (Life::IsOver()) return;
    --running_->replacements;
    done(status);
  };
  Do([=, this] { volume().members().ReplaceSegment(pg, from, to, hold, answered, expected); });
}

absl::Status ComputeHost::UndoReplacement(PgId pg, const std::string& from,
                                          std::optional<MembershipEpoch> expected) {
  absl::Status status;
  // It waits for nothing.
  Do([&] { status = volume().members().UndoReplacement(pg, from, expected); });
  return status;
}

}  // namespace sextant::simulation
