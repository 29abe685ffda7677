// See region_node.h.
#include "tests/simulation/fencing/region_node.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/release_wire.h"
#include "tests/simulation/compute/left_cache.h"
#include "tests/simulation/network/await_call.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kWatchInterval = absl::Milliseconds(60);
constexpr absl::Duration kQueryTimeout = absl::Milliseconds(300);

absl::Duration PatienceOf(const Plan& plan) {
  return plan.compute.call_timeout + 4 * plan.region.distance;
}

}  // namespace

class RegionNode::Copy final : public server::RegionCopy {
 public:
  explicit Copy(compute::Adoption adoption) : RegionCopy(std::move(adoption)) {}
  using RegionCopy::Open;
  void End(const absl::Status&) override {
    StopLooking();
    volume_->Shutdown();
  }

 private:
  void ServeNow() override {}
};

RegionNode::RegionNode(World world, size_t region)
    : sim_(*world.links.sim), world_(world), region_(region), process_(sim_.AddProcess()) {}

// --- life

void RegionNode::Begin(std::function<void()> role) {
  SEXTANT_CHECK(!is_up());
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  running_ = std::make_unique<Running>();
  life_->Run(std::move(role));
}

void RegionNode::StartWriter(const Writing& how) {
  sim_.Tell("node ", process_, " in ", kRegionNames[region_], " starts as a writer");
  Begin([this, how] { OpenVolume(how); });
}

void RegionNode::StartMirror(volume::NewestClaims heard) {
  sim_.Tell("node ", process_, " in ", kRegionNames[region_], " starts as a mirror");
  Begin([this, heard = std::move(heard)] { OpenMirror(heard); });
}

void RegionNode::Kill() {
  if (!is_up()) return;
  sim_.loop.Kill(process_);
  life_->End([this] {
    if (running_->mirror != nullptr) running_->mirror->Stop(absl::UnavailableError("it stops"));
    if (running_->volume != nullptr) {
      running_->write_lock->Shutdown();
      running_->watch->Stop();
      running_->volume->Shutdown();
      LeaveCache(&sim_, running_->volume->HandOverCache());
    }
    running_->errands.AwaitAll();
    running_->watch = nullptr;
    running_->write_lock = nullptr;
    running_->volume = nullptr;
    running_->mirror = nullptr;
    running_->copies.clear();
  });
  running_ = nullptr;
  life_ = nullptr;
  world_.links.streams->ProcessDied(process_);
}

void RegionNode::ChangeRole(std::function<void()> start) {
  if (Life::IsOver()) return;
  sim_.loop.After(sim_.Between(absl::ZeroDuration(), absl::Milliseconds(30)), kWorld,
                  [this, life = sim_.loop.life(process_), start = std::move(start)] {
                    if (!is_up() || sim_.loop.life(process_) != life) return;
                    Kill();
                    start();
                  });
}

void RegionNode::Promote(VolumeEpoch above) {
  if (!is_up() || running_->mirror == nullptr) return;
  if (!running_->mirror->CheckPromotion(/*is_forced=*/true).ok()) return;
  above = std::max(above, running_->mirror->EpochToOverrule());
  sim_.Tell(kRegionNames[region_], " is promoted by force, above epoch ", above);
  sim_.Count(Rare::kRegionPromotedByForce);
  Kill();
  world_.checker->Promoted(region_);
  StartWriter({.takes_region = true, .above = above});
}

compute::WriterVolumeOptions RegionNode::Options() const {
  std::vector<volume::Member> members;
  for (const auto& node : *world_.storage) members.push_back(node->member());
  compute::WriterVolumeOptions options = VolumeOptions(world_.plan->compute, std::move(members));
  options.recovery.region =
      volume::NumberOfRegion(kRegionNames[region_], {kRegionNames.begin(), kRegionNames.end()});
  return options;
}

std::vector<std::unique_ptr<compute::StoragePeer>> RegionNode::Peers() {
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (const auto& node : *world_.storage) {
    peers.push_back(std::make_unique<NodeLink>(world_.links, life_.get(), process_, node.get(),
                                               NodeLink::Events{}));
  }
  return peers;
}

// --- as a writer

void RegionNode::OpenVolume(const Writing& how) {
  compute::WriterVolumeOptions options = Options();
  if (how.creates) options.create = world_.plan->geometry;
  options.recovery.takes_region = how.takes_region;
  options.former_cache = TakeLeftCache(&sim_);
  options.recovery.above = how.above;
  options.on_step = [this](const compute::Opening& opening, const compute::Writer* writer) {
    if (Life::IsOver() || writer == nullptr || std::exchange(running_->has_opened, true)) return;
    world_.checker->Opened(region_, opening.result());
  };
  auto volume = compute::WriterVolume::Make(std::move(options), Peers());
  SEXTANT_CHECK(volume.ok()) << volume.status().ToString();
  running_->volume = *std::move(volume);
  running_->write_lock = std::make_unique<compute::WriteLock>();
  Watch(how.takes_region);
  running_->volume->Start([this](compute::VolumePhase phase) { PhaseChanged(phase); });
}

void RegionNode::Watch(bool takes_region) {
  server::RegionWatch::Options options{
      .region = kRegionNames[region_], .takes_region = takes_region, .interval = kWatchInterval};
  options.ask = [this] {
    auto answers = Ask();
    for (const auto& answer : answers) {
      if (!answer.ok()) continue;
      running_->heard = std::max(
          {running_->heard, VolumeEpoch(answer->epoch()), VolumeEpoch(answer->replaced_by())});
    }
    return answers;
  };
  options.replaced = [this](const volume::RegionClaim& newer) {
    volume::NewestClaims heard;
    heard.Learn(running_->volume->volume(), newer);
    ChangeRole([this, heard] { StartMirror(heard); });
  };
  running_->watch = std::make_unique<server::RegionWatch>(
      running_->volume.get(), running_->write_lock.get(), std::move(options));
}

// A fenced writer would become a reader, which these runs do without.
void RegionNode::PhaseChanged(compute::VolumePhase phase) {
  if (phase != compute::VolumePhase::kFailed && phase != compute::VolumePhase::kFenced) return;
  const bool mirrors = compute::DutyOf(running_->volume->CheckOpen()) != compute::RegionDuty::kNone;
  ChangeRole([this, mirrors] {
    if (mirrors) StartMirror();
  });
}

absl::StatusOr<VolumeEpoch> RegionNode::Commit() {
  compute::WriterVolume& volume = *running_->volume;
  FencingChecker::Commit commit{.region = region_,
                                .epoch = volume.epoch(),
                                .was_replaced = world_.checker->IsReplaced(region_),
                                .heard = running_->heard};
  {
    ASSIGN_OR_RETURN(const auto guard, running_->write_lock->AcquireBlocking(kQueryTimeout));
    const PageNo page(sim_.rng.Below(world_.plan->geometry.PageCount()));
    ASSIGN_OR_RETURN(const auto view, volume.OpenView(volume.head()));
    ASSIGN_OR_RETURN(compute::PageRef base, volume.ReadPage(*view, page));
    std::string after = base->bytes;
    ++after[sim_.rng.Below(after.size())];
    RETURN_IF_ERROR(volume.CheckAppend(after.size(), {page}));
    ASSIGN_OR_RETURN(commit.lsn, volume.Append({{page, std::move(base), std::move(after)}}));
  }
  const run::Outcome<absl::Status> durable;
  volume.WhenDurable(commit.lsn, kQueryTimeout,
                     [durable](absl::Status status) { durable.Set(std::move(status)); });
  RETURN_IF_ERROR(durable.Take());
  if (!Life::IsOver()) world_.checker->Acked(commit);
  return commit.epoch;
}

// --- as a mirror

void RegionNode::OpenMirror(volume::NewestClaims heard) {
  const absl::Duration pause = world_.plan->region.pause, patience = PatienceOf(*world_.plan);
  server::MirrorOptions options{.region = kRegionNames[region_],
                                .pause = pause,
                                .long_pause = 4 * pause + kWatchInterval,
                                .growth_timeout = 10 * patience,
                                .opening_timeout = 10 * patience,
                                .append_timeout = 10 * patience,
                                .watch_interval = kWatchInterval};
  std::vector<server::ComputeNodeAddress> others;
  for (size_t i = 0; i < others_.size(); ++i) {
    others.push_back({kRegionNames[others_[i]->region()], Text(i)});
  }
  options.others = [others] { return others; };
  server::RegionMirror::Ways ways;
  ways.ask = [this](const auto&) { return Ask(); };
  ways.connect = [this, patience](const std::string& address) {
    return std::make_shared<OriginLink>(world_.links.network, process_,
                                        others_.at(std::stoul(address))->endpoint(), patience,
                                        &misses_);
  };
  ways.open =
      [this](compute::Adoption adoption) -> absl::StatusOr<std::shared_ptr<server::RegionCopy>> {
    auto copy = std::make_shared<Copy>(std::move(adoption));
    RETURN_IF_ERROR(copy->Open(Options(), Peers()));
    running_->copies.push_back(copy);
    return copy;
  };
  ways.write = [this] { ChangeRole([this] { StartWriter({}); }); };
  running_->mirror = std::make_unique<server::RegionMirror>(std::move(options), std::move(ways));
  running_->mirror->Start(std::nullopt, std::move(heard));
  ReportReplacement();
}

void RegionNode::ReportReplacement() {
  const VolumeEpoch by = running_->mirror->view().replaced_by;
  if (by != VolumeEpoch()) return world_.checker->ReportedReplaced(region_, by);
  sim_.loop.After(absl::Milliseconds(5), process_, [this] { ReportReplacement(); });
}

// --- served

// One node after the other, but as in the product the answers count from the end of the round.
std::vector<absl::StatusOr<v1::ComputeStatus>> RegionNode::Ask() {
  std::vector<absl::StatusOr<v1::ComputeStatus>> answers;
  for (RegionNode* other : others_) {
    answers.push_back(AwaitCall<v1::ComputeStatus>(
        world_.links.network, process_, other->process(), PatienceOf(*world_.plan),
        [other](const auto& answer) { answer(other->Status()); }));
  }
  return answers;
}

compute::WriterVolume* RegionNode::served() const {
  if (!is_up()) return nullptr;
  compute::WriterVolume* volume = running_->volume.get();
  if (running_->mirror != nullptr) {
    const std::shared_ptr<server::RegionCopy> copy = running_->mirror->view().copy;
    if (copy != nullptr && copy->is_serving()) volume = &copy->volume();
  }
  return volume != nullptr && volume->phase() == compute::VolumePhase::kOpen ? volume : nullptr;
}

v1::ComputeStatus RegionNode::Status() const {
  v1::ComputeStatus status;
  if (!is_up()) return status;
  status.set_region(kRegionNames[region_]);
  status.set_role(running_->mirror != nullptr ? "mirror" : "writer");
  status.set_phase("waiting");
  rpc::TellRelease(&status);
  if (const compute::WriterVolume* volume = served(); volume != nullptr) {
    status.set_phase("open");
    status.set_volume(volume->volume().value());
    status.set_epoch(volume->epoch().value());
    status.set_vdl(volume->vdl().value());
  }
  if (running_->mirror == nullptr) return status;
  const server::RegionMirror::View view = running_->mirror->view();
  status.mutable_mirror()->set_trouble(view.trouble);
  if (view.replaced_by != VolumeEpoch()) {
    rpc::FillReplaced(view.volume, view.replaced_by, view.trouble, &status);
  }
  return status;
}

void RegionNode::Write(const Network::Answer<VolumeEpoch>& answer) {
  if (served() == nullptr || running_->volume == nullptr) {
    return answer(absl::UnavailableError("this node does not write"));
  }
  Do([this, answer] {
    absl::StatusOr<VolumeEpoch> epoch = Commit();
    if (!Life::IsOver()) answer(std::move(epoch));
  });
}

void RegionNode::Read(const Network::Answer<VolumeEpoch>& answer) {
  if (served() == nullptr) return answer(absl::UnavailableError("this node serves nothing"));
  ++sim_.report.reads;
  answer(served()->epoch());
}

OriginEndpoint RegionNode::endpoint() {
  const auto serve = [this](const auto& answer, const auto& ask) {
    Do([this, answer, ask] {
      if (served() == nullptr) return answer(absl::UnavailableError("not open yet"));
      auto reply = ask(served());
      if (!Life::IsOver()) answer(std::move(reply));
    });
  };
  return {.process = process_,
          .describe = [this] { return Status(); },
          .claim =
              [serve](const auto& answer) {
                serve(answer, [](compute::WriterVolume* volume) { return volume->Claim(); });
              },
          .tail =
              [serve](Lsn after, const auto& answer) {
                serve(answer,
                      [after](compute::WriterVolume* volume) { return ReadTail(volume, after); });
              }};
}

}  // namespace sextant::simulation
