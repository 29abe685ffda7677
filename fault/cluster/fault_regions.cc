// See fault_regions.h.
#include "fault/cluster/fault_regions.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/time/clock.h"
#include "client/admin/region_promotion.h"
#include "client/admin/status_client.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "fault/cluster/digests.h"
#include "fault/cluster/inflict.h"
#include "local-cluster/region_links.h"
#include "local-cluster/regions.h"

namespace sextant::fault {
namespace {

constexpr char kFirst[] = "eu";
constexpr char kSecond[] = "us";
constexpr absl::Duration kThereAndBack = absl::Milliseconds(10);
constexpr absl::Duration kNear = absl::Milliseconds(1);
constexpr absl::Duration kFurther = absl::Milliseconds(3);
constexpr absl::Duration kTimeout = absl::Seconds(120);

// Those of `names` that begin with the region's, without it.
Names Within(const std::string& region, const Names& names) {
  Names within;
  for (const std::string& name : names) {
    if (name.starts_with(region + "/")) within.push_back(name.substr(region.size() + 1));
  }
  return within;
}

}  // namespace

absl::StatusOr<std::unique_ptr<FaultRegions>> FaultRegions::Make(
    const FaultClusterOptions& options) {
  std::unique_ptr<FaultRegions> regions(new FaultRegions(options.directory));
  for (const char* const name : {kFirst, kSecond}) {
    FaultClusterOptions own = options;
    own.directory = Text(options.directory, "/", name);
    own.region = name;
    own.makes_volume = regions->regions_.empty();
    ASSIGN_OR_RETURN(std::unique_ptr<FaultCluster> cluster, FaultCluster::Make(std::move(own)));
    regions->regions_.push_back(std::move(cluster));
  }
  regions->writing_ = regions->regions_.front().get();
  if (options.has_edge) {
    ASSIGN_OR_RETURN(regions->edge_,
                     FaultEdge::Make(options.directory + "/" + kEdge, options.reads_near));
  }
  RETURN_IF_ERROR(regions->MakeLinks());
  return regions;
}

absl::Status FaultRegions::MakeLinks() {
  ASSIGN_OR_RETURN(relay_, Relay::Start());
  ASSIGN_OR_RETURN(places_, cli::LoadRegions(directory_));
  latencies_.round_trips[{kFirst, kSecond}] = kThereAndBack;
  if (edge_ != nullptr) {
    for (cli::Region& place : edge_->places()) places_.push_back(std::move(place));
    // Short ways, for a transaction that writes goes there and back with each of its statements.
    latencies_.round_trips[{kEdge, kFirst}] = kFurther;
    latencies_.round_trips[{kEdge, kSecond}] = latencies_.round_trips[{kEdge, kEtcd}] = kNear;
  }
  const std::optional<cli::ProcessStat> self = cli::ReadProcessStat(getpid());
  latencies_.relay = {getpid(), self ? self->start_time : 0};
  RETURN_IF_ERROR(cli::LinkRegions(places_, relay_.get(), &latencies_));
  return cli::SaveLatencies(directory_, latencies_);  // each node is told of the others' by it
}

absl::Status FaultRegions::StartAll(absl::Duration patience) {
  for (const auto& region : regions_) RETURN_IF_ERROR(region->StartAll(patience));
  if (edge_ == nullptr) return absl::OkStatus();
  // The nearest region is first, and the other one writes.
  return edge_->Start({places_[1], places_[0]}, [this](const auto& place, const auto& node) {
    return Reach(kEdge, place, node);
  });
}

size_t FaultRegions::EndAll() {
  size_t count = edge_ == nullptr ? 0 : edge_->EndServers();
  for (const auto& region : regions_) count += region->EndAll();
  return count;
}

Topology FaultRegions::topology() const {
  const auto with_full_names = [](const FaultCluster& region) {
    Topology topology = region.topology();
    topology.region = region.options().region;
    for (Topology::Zone& zone : topology.zones) {
      for (std::string& node : zone.nodes) node = region.FullName(node);
    }
    for (std::string& node : topology.readers) node = region.FullName(node);
    topology.writer = region.FullName(topology.writer);
    return topology;
  };
  Topology topology = with_full_names(*writing_);
  for (const auto& region : regions_) {
    if (region.get() != writing_) topology.others.push_back(with_full_names(*region));
  }
  return topology;
}

std::vector<cli::ClusterState> FaultRegions::states() const {
  std::vector<cli::ClusterState> states;
  for (const auto& region : regions_) states.push_back(region->state());
  return states;
}

FaultCluster* FaultRegions::Find(const std::string& region) const {
  for (const auto& each : regions_) {
    if (each->options().region == region) return each.get();
  }
  return nullptr;
}

const cli::Region* FaultRegions::FindPlace(const std::string& name) const {
  const auto found = std::ranges::find(places_, name, &cli::Region::name);
  return found == places_.end() ? nullptr : &*found;
}

absl::Status FaultRegions::SetLinks(const Step& step, const LinkFault& fault) {
  const auto set = [&](const std::string& from, const std::string& to, LinkFault link) {
    const absl::Duration one_way = latencies_.Between(from, to) / 2;
    link.there.delay += one_way;
    link.back.delay += one_way;
    for (const cli::NodeState& node : FindPlace(to)->state.nodes) {
      RETURN_IF_ERROR(relay_->Set(from, cli::EndOfLink(to, node.name), link));
    }
    return absl::OkStatus();
  };
  for (const std::string& from : step.targets) {
    for (const std::string& to : step.others) {
      RETURN_IF_ERROR(set(from, to, fault));
      RETURN_IF_ERROR(set(to, from, {fault.back, fault.there, fault.is_cut}));
    }
  }
  return absl::OkStatus();
}

absl::Status FaultRegions::ForEach(const Step& step, absl::Status (Stage::*act)(const Step&)) {
  for (const auto& region : regions_) {
    Step own = step;
    own.targets = Within(region->options().region, step.targets);
    own.others = Within(region->options().region, step.others);
    if (!own.targets.empty()) RETURN_IF_ERROR((region.get()->*act)(own));
  }
  return absl::OkStatus();
}

absl::Status FaultRegions::Promote(const std::string& region, bool is_forced) {
  Names before_it;  // wherever clients may have asked them
  for (const cli::NodeState& node : writing_->state().nodes) {
    if (node.is_compute()) before_it.insert(before_it.end(), {node.listen, node.http, node.mysql});
  }
  // Through an edge clients learn neither node nor LSN.
  if (edge_ != nullptr) {
    before_it.clear();
    for (const auto& edge : edge_->edges())
      before_it.insert(before_it.end(), {edge.mysql, edge.http});
  }
  const absl::Time deadline = absl::Now() + kTimeout;
  absl::StatusOr<admin::RegionView> promoted;
  // It is refused while the region still copies the volume.
  for (run::Poll poll(deadline, absl::Milliseconds(100)); poll.Next();) {
    promoted = admin::PromoteRegion(
        ComputeEndpoints(), {.region = region, .is_forced = is_forced, .deadline = deadline});
    if (!absl::IsFailedPrecondition(promoted.status())) break;
  }
  RETURN_IF_ERROR(promoted.status());
  if (is_forced) cut_ = HistoryCut{.nodes = before_it, .kept = Lsn(promoted->status.vdl())};
  writing_ = Find(region);
  for (const auto& each : regions_) each->FindLeader();
  return absl::OkStatus();
}

absl::Status FaultRegions::Inflict(const Step& step) {
  switch (step.fault) {
    case Fault::kMoveWriting:
    case Fault::kForceWriting:
      return Promote(step.targets.front(), step.fault == Fault::kForceWriting);
    case Fault::kFillAnew:
      return Find(step.targets.front())->FillAnew(kTimeout);
    case Fault::kSetRoute:
      return edge_->Inflict(step);
    default:
      break;
  }
  const bool is_of_places = FindPlace(step.targets.front()) != nullptr;
  if (!is_of_places) return ForEach(step, &Stage::Inflict);
  const std::optional<LinkFault> of_links = LinkFaultOf(step);
  if (!of_links.has_value()) return edge_->Inflict(step);
  RETURN_IF_ERROR(SetLinks(step, *of_links));
  if (step.fault != Fault::kSlowLinks) return absl::OkStatus();
  const std::string &one = step.targets.front(), &other = step.others.front();
  if (one == kEdge) return edge_->AwaitFurther(other);
  return other == kEdge ? edge_->AwaitFurther(one) : absl::OkStatus();
}

absl::Status FaultRegions::Mend(const Step& step) {
  if (FindPlace(step.targets.front()) == nullptr) return ForEach(step, &Stage::Mend);
  if (LinkFaultOf(step).has_value()) return SetLinks(step, {});
  return step.targets.front() == kEtcd ? edge_->Mend(step) : absl::OkStatus();
}

std::string FaultRegions::WhatIsMissing() const {
  const auto answers = admin::AskComputeNodes({LeaderEndpoint()});
  if (!answers[0].ok()) return "the primary region does not answer";
  for (const auto& region : regions_) {
    if (region.get() == writing_) continue;
    region->FindLeader();
    const std::string& name = region->options().region;
    const auto mirror = admin::AskComputeNodes({region->LeaderEndpoint()})[0];
    if (!mirror.ok()) return Text("the mirror of ", name, " does not answer");
    if (rpc::RoleOf(*mirror) != RoleKind::kMirror || !mirror->mirror().trouble().empty()) {
      return Text(name, " keeps no log: ", mirror->role(), ", ", mirror->mirror().trouble());
    }
    if (mirror->vdl() == answers[0]->vdl() && mirror->epoch() == answers[0]->epoch()) continue;
    return Text(name, " has VDL ", mirror->vdl(), " of ", answers[0]->vdl(), " in epoch ",
                mirror->epoch(), " of ", answers[0]->epoch());
  }
  return "";
}

absl::Status FaultRegions::AwaitWhole(absl::Duration timeout, bool idle) {
  const absl::Time deadline = absl::Now() + timeout;
  RETURN_IF_ERROR(writing_->AwaitWhole(timeout, idle));
  RETURN_IF_ERROR(writing_->Await(deadline - absl::Now(), absl::Milliseconds(100), [&] {
    const std::string missing = idle ? WhatIsMissing() : "";
    return missing.empty() ? absl::OkStatus() : absl::UnavailableError(missing);
  }));
  for (const auto& region : regions_) {
    const absl::Status whole = region->AwaitWhole(deadline - absl::Now(), idle);
    RETURN_IF_ERROR(ErrorAbout("region " + region->options().region, whole));
  }
  return edge_ == nullptr ? absl::OkStatus() : edge_->AwaitWhole(deadline - absl::Now());
}

Names FaultRegions::UnexpectedEnds() {
  Names ends;
  for (const auto& region : regions_) {
    for (const std::string& end : region->UnexpectedEnds()) ends.push_back(region->FullName(end));
  }
  if (edge_ == nullptr) return ends;
  for (std::string& end : edge_->TakeUnexpectedEnds()) ends.push_back(std::move(end));
  return ends;
}

absl::StatusOr<Names> FaultRegions::CompareCopies() const {
  std::vector<const FaultCluster*> clusters;
  for (const auto& region : regions_) clusters.push_back(region.get());
  return CompareMembers(clusters);
}

}  // namespace sextant::fault
