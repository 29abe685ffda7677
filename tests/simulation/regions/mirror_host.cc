// See mirror_host.h.
#include "tests/simulation/regions/mirror_host.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "tests/simulation/network/await_call.h"

namespace sextant::simulation {

using compute::Recovery;
using server::RegionCopy;

// The region's volume under one claim, with what the checkers hear of it.
class MirrorHost::Copy final : public RegionCopy {
 public:
  Copy(MirrorHost* host, const compute::Adoption& adoption)
      : RegionCopy(adoption),
        host_(*host),
        begins_there_(adoption.begins_there),
        is_handover_(adoption.is_handover) {}
  ~Copy() override { volume_ = nullptr; }  // its steps are told to `this`

  absl::Status Begin() {
    if (begins_there_) host_.sim_.Count(Rare::kRegionCopiedPages);
    const NodeLink::World& links = host_.world_.links;
    std::vector<volume::Member> nodes;
    std::vector<std::unique_ptr<compute::StoragePeer>> peers;
    for (StorageHost* node : host_.world_.nodes) {
      nodes.push_back(node->member());
      peers.push_back(std::make_unique<NodeLink>(
          links, host_.life_.get(), host_.process_, node,
          NodeLink::Events{[this](const log::EncodedBatch& batch) {
                             host_.observer().BatchSent(host_.number_, batch, batch.header.vdl);
                           },
                           nullptr}));
    }
    compute::WriterVolumeOptions options = VolumeOptions(*links.plan, std::move(nodes));
    options.on_step = [this](const compute::Opening& opening, const compute::Writer* writer) {
      if (!Life::IsOver()) Stepped(opening, writer);
    };
    return Open(std::move(options), std::move(peers));
  }
  void End(const absl::Status&) override {
    StopLooking();
    volume_->Shutdown();
  }

 private:
  void ServeNow() override {
    if (Life::IsOver()) return;
    host_.observer().Published(host_.number_, volume_->epoch(), volume_->vdl());
  }

  void Stepped(const compute::Opening& opening, const compute::Writer* writer) {
    Observer& observer = host_.observer();
    if (writer != nullptr && is_handover_) {
      // What its own writer left counts as far as it is found.
      observer.VdlMoved(host_.number_, writer->epoch(), writer->vdl());
    }
    if (writer != nullptr) {
      if (is_serving()) observer.Published(host_.number_, writer->epoch(), writer->vdl());
      return;
    }
    if (const Recovery* recovery = opening.recovery(); recovery != nullptr) {
      const Recovery::Phase phase = recovery->phase();
      if (phase != phase_) {
        host_.sim_.Tell("mirror ", host_.number_, ": ", recovery->Describe());
        observer.RecoveryMoved(host_.number_, recovery->epoch(), phase_, phase);
        phase_ = phase;
      }
    }
    if (opening.phase() == compute::Opening::Phase::kFailed && !std::exchange(has_failed_, true)) {
      observer.OpeningFailed(host_.number_, opening.error());
    }
  }

  MirrorHost& host_;
  const bool begins_there_, is_handover_;
  Recovery::Phase phase_ = Recovery::Phase::kDiscover;
  bool has_failed_ = false;
};

MirrorHost::MirrorHost(World world, int number)
    : sim_(*world.links.sim),
      world_(std::move(world)),
      number_(number),
      process_(sim_.AddProcess()) {}

// --- life

void MirrorHost::Start(std::optional<protocol::VolumeClaim> left) {
  SEXTANT_CHECK(!is_up());
  sim_.Tell("mirror ", number_, " starts");
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  running_ = std::make_unique<Running>();
  life_->Run([this, left = std::move(left)] {
    server::MirrorOptions options{.pause = world_.pause,
                                  .long_pause = 2 * world_.pause,
                                  .growth_timeout = 10 * world_.patience,
                                  .opening_timeout = 10 * world_.patience,
                                  .append_timeout = 10 * world_.patience,
                                  .watch_interval = absl::ZeroDuration()};
    std::vector<server::ComputeNodeAddress> others;
    for (size_t i = 0; i < origins_.size(); ++i) others.push_back({"other", Text(i)});
    options.others = [others] { return others; };
    running_->mirror = std::make_unique<server::RegionMirror>(std::move(options), Ways());
    running_->mirror->Start(left);
  });
}

void MirrorHost::Kill() {
  SEXTANT_CHECK(is_up());
  sim_.Tell("mirror ", number_, " dies, ", Describe());
  observer().ReaderDied(number_);
  sim_.loop.Kill(process_);
  life_->End([this] {
    running_->mirror->Stop(absl::UnavailableError("the node stops"));
    running_->errands.AwaitAll();
    running_->mirror = nullptr;
    running_->copies.clear();
  });
  running_ = nullptr;
  life_ = nullptr;
  world_.links.streams->ProcessDied(process_);
}

std::shared_ptr<RegionCopy> MirrorHost::copy() const {
  if (!is_up() || running_->mirror == nullptr) return nullptr;
  std::shared_ptr<RegionCopy> copy = running_->mirror->view().copy;
  const bool is_open = copy != nullptr && copy->is_serving() && copy->volume().CheckOpen().ok();
  return is_open ? copy : nullptr;
}

std::shared_ptr<compute::ServedVolume> MirrorHost::served() {
  const std::shared_ptr<RegionCopy> open = copy();
  if (open == nullptr) return nullptr;
  return std::shared_ptr<compute::ServedVolume>(open, &open->volume());
}

std::string MirrorHost::Describe() const {
  if (!is_up()) return "down";
  const server::RegionMirror::View view = running_->mirror->view();
  if (view.copy == nullptr) return Text("without a volume: ", view.trouble);
  const compute::WriterVolume& volume = view.copy->volume();
  if (!volume.CheckOpen().ok()) return Text("opens: ", volume.status().detail, ", ", view.trouble);
  return Text(view.copy->is_serving() ? "serves" : "opens", " epoch ", volume.epoch(), ", VDL ",
              volume.vdl(), ", ", view.trouble.empty() ? "follows" : view.trouble);
}

// --- the other region

server::RegionMirror::Ways MirrorHost::Ways() {
  return {
      .ask = [this](const auto&) { return Ask(); },
      .connect =
          [this](const std::string& address) {
            return std::make_shared<OriginLink>(world_.links.network, process_,
                                                origins_.at(std::stoul(address)), world_.patience,
                                                &misses_);
          },
      .open =
          [this](const compute::Adoption& adoption) -> absl::StatusOr<std::shared_ptr<RegionCopy>> {
        auto copy = std::make_shared<Copy>(this, adoption);
        RETURN_IF_ERROR(copy->Begin());
        running_->copies.push_back(copy);
        return copy;
      },
      .write = [this] { sim_.Tell("mirror ", number_, ": this region is to write"); }};
}

std::vector<absl::StatusOr<v1::ComputeStatus>> MirrorHost::Ask() {
  std::vector<absl::StatusOr<v1::ComputeStatus>> answers;
  for (const OriginEndpoint& origin : origins_) {
    answers.push_back(AwaitCall<v1::ComputeStatus>(
        world_.links.network, process_, origin.process, world_.patience,
        [describe = origin.describe](const auto& answer) { answer(describe()); }));
  }
  return answers;
}

// As MirrorRole of compute-node/server.
v1::ComputeStatus MirrorHost::Status() const {
  v1::ComputeStatus status;
  status.set_role("mirror");
  const server::RegionMirror::View view = running_->mirror->view();
  if (view.copy == nullptr || !view.copy->volume().CheckOpen().ok()) {
    status.set_phase("waiting");
    return status;
  }
  status.set_phase(view.copy->is_serving() ? "open" : "copying");
  status.set_epoch(view.copy->volume().epoch().value());
  status.set_vdl(view.copy->volume().vdl().value());
  return status;
}

OriginEndpoint MirrorHost::endpoint() {
  return {.process = process_,
          .describe = [this] { return Status(); },
          .claim =
              [this](const auto& answer) {
                Do([this, answer] {
                  const std::shared_ptr<RegionCopy> open = copy();
                  if (open == nullptr) return answer(absl::UnavailableError("not open yet"));
                  answer(open->volume().Claim());
                });
              },
          .tail =
              [this](Lsn after, const auto& answer) {
                Do([this, after, answer] {
                  const std::shared_ptr<RegionCopy> open = copy();
                  if (open == nullptr) return answer(absl::UnavailableError("not open yet"));
                  auto log = ReadTail(&open->volume(), after);
                  if (!Life::IsOver()) answer(std::move(log));
                });
              }};
}

void MirrorHost::CheckPromotion(std::function<void(const absl::Status&)> done) {
  Do([this, done = std::move(done)] {
    const absl::Status status = running_->mirror->CheckPromotion(/*is_forced=*/false);
    if (!Life::IsOver()) done(status);
  });
}

}  // namespace sextant::simulation
