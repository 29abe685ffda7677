// See deployment.h.
#include "fault/operations/deployment.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "client/access.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/programs.h"
#include "local-cluster/security.h"

namespace sextant::fault {

Words Joined(Words words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

Deployment::Deployment(const std::string& folder, const std::string& programs, OperationsPlan plan,
                       absl::Duration timeout)
    : folder_(folder),
      plan_(std::move(plan)),
      timeout_(timeout),
      sextant_(programs + "/sextant", folder, 2 * timeout),
      primary_(regions().front()) {
  // The log is collected early, so that repairs and archives cannot rely on it.
  for (const char* setting :
       {"SEXTANT_COLLECT_LOG=64KiB", "SEXTANT_RETAIN_S=2", "SEXTANT_READER_HOLD_S=5"}) {
    sextant_.Export(setting);
  }
  if (plan_.spill_bytes == 0) return;
  sextant_.Export(Text("SEXTANT_SQL_SPILL_BYTES=", plan_.spill_bytes));
  sextant_.Export("SEXTANT_MAX_MTR=2MiB");  // The rewrite of staging_trial.cc must not fit.
}

Words Deployment::regions() const {
  return plan_.has_regions ? Words{"world/eu", "world/us"} : Words{"cluster"};
}

Words Deployment::ShardsOf(const std::string& region) const {
  const std::lock_guard lock(mutex_);
  return Joined({region}, shards_);
}

Words Deployment::VolumesOf(const std::string& region) const {
  return Joined(ShardsOf(region), plan_.has_records ? Words{raw_volume()} : Words());
}

std::string Deployment::raw_volume() const { return cli::DatabasePath(root(), kRawDatabase); }

void Deployment::SetShards(Words shards) {
  const std::lock_guard lock(mutex_);
  shards_ = std::move(shards);
}

cli::ClusterState Deployment::state(const std::string& region) const {
  const std::lock_guard lock(mutex_);
  return states_.at(region);
}

void Deployment::SetState(const std::string& volume, cli::ClusterState state) {
  const std::lock_guard lock(mutex_);
  states_[volume] = std::move(state);
}

std::string Deployment::secondary() const {
  return primary_ == regions().front() ? regions().back() : regions().front();
}

absl::Status Deployment::Create(const std::string& programs) {
  if (plan_.has_partial_failures || plan_.has_links) {
    ASSIGN_OR_RETURN(preloaded_, PreloadedFaults::Make(Path("preload")));
    for (const std::string& variable : preloaded_->environment()) sextant_.Export(variable);
  }
  if (plan_.has_links) {
    RETURN_IF_ERROR(MakeLinks(/*by_host=*/plan_.has_agents()));
    ASSIGN_OR_RETURN(std::string variable, links_->ServeRedirects());
    sextant_.Export(std::move(variable));
  }
  if (plan_.has_disk) {
    constexpr uint64_t kSparseBytes = 16ULL << 30;
    disks_ = std::make_unique<Disks>(Path("disks"));
    RETURN_IF_ERROR(disks_->Add(root(), Path(root()), kSparseBytes));
  }
  Words up = {"cluster",   "up", "--dir",          root(),
              "--readers", "1",  "--segment-size", Text(plan_.segment_bytes)};
  up = Joined(
      up, plan_.has_agents() ? Words{"--machines", Text(plan_.machines)} : Words{"--spares", "1"});
  if (plan_.has_regions) up = Joined(up, {"--regions", "eu,us"});
  if (plan_.has_shards()) up = Joined(up, {"--shards", Text(plan_.shards)});
  if (plan_.protection == Protection::kTls) up.emplace_back("--secure");
  // An agent is the program that has started it, so the servers alone would not make it an old one.
  const std::string own = sextant_.UseProgram(programs + "/sextant");
  has_two_releases_ = own != programs + "/sextant";
  const Words environment = {"SEXTANT_BIN_DIR=" + programs};
  RETURN_IF_ERROR(sextant_.Output(up, environment).status());
  client::Access access;
  if (plan_.protection == Protection::kTls) {
    access.tls_ca = cli::AuthorityPath(Path(primary_));
    access.tls_cert = cli::OperatorPath(Path(primary_));
  } else if (plan_.protection == Protection::kUsers) {
    ASSIGN_OR_RETURN(const std::string login,
                     sextant_.Output({"user", "add", "ada", "--role", "admin", "--dir", primary_}));
    std::ofstream(Path("ada.login")) << login;
    if (plan_.has_agents()) std::ofstream(Path(root() + "/logins/main")) << login;
    sextant_.Export("SEXTANT_LOGIN_FILE=ada.login");
    access.login = std::string(absl::StripAsciiWhitespace(login));
  }
  if (plan_.has_records) {
    const Words create = {"database", "create", kRawDatabase, "--engine", "raw", "--dir", root()};
    RETURN_IF_ERROR(sextant_.Output(create, environment).status());
  }
  sextant_.UseProgram(own);
  RETURN_IF_ERROR(client::UseAccess(access));
  RETURN_IF_ERROR(FindNodes());
  return AwaitPrograms(programs);
}

absl::Status Deployment::ChangePrograms(const std::string& programs) {
  RETURN_IF_ERROR(sextant_.Run({"cluster", "upgrade", "--to", programs, "--dir", root()}));
  return AwaitPrograms(programs);
}

absl::Status Deployment::AwaitPrograms(const std::string& programs) const {
  if (!has_two_releases_) return absl::OkStatus();
  return Await([&]() -> absl::Status {
    for (const Server& server : Servers()) {
      if (cli::StateOf(server.process) == cli::ProcessState::kStopped) continue;
      std::error_code error;
      const std::filesystem::path runs =
          std::filesystem::read_symlink(cli::ProgramOf(server.process), error);
      if (error || std::filesystem::equivalent(runs, programs / runs.filename(), error)) continue;
      return absl::InternalError(
          Text(server.name, " runs ", runs.string(), ", and not the programs in ", programs));
    }
    return absl::OkStatus();
  });
}

void Deployment::KillAll() {
  sextant_.End();
  EndServers();
}

std::vector<cli::ClusterState> Deployment::states() const {
  std::vector<cli::ClusterState> all;
  for (const std::string& region : regions()) all.push_back(state(region));
  return all;
}

Words Deployment::Nodes(const std::string& region,
                        const std::function<bool(const cli::NodeState&)>& is_meant) const {
  Words names;
  for (const cli::NodeState& node : state(region).nodes) {
    if (is_meant(node)) names.push_back(node.name);
  }
  return names;
}

Words Deployment::Endpoints() const {
  Words all;
  for (const std::string& region : regions()) {
    for (const std::string& volume : ShardsOf(region)) {
      all = Joined(all, state(volume).ComputeAddresses());
    }
  }
  const std::lock_guard lock(mutex_);
  Words reached = all;
  for (const std::string& address : cut_off_) std::erase(reached, address);
  return reached.empty() ? all : reached;
}

std::string Deployment::EndpointOf(const std::string& region, const std::string& node) const {
  for (const cli::NodeState& each : state(region).nodes) {
    if (each.name == node) return each.listen;
  }
  return "";
}

Names Deployment::NamesIn(const std::string& region, Words nodes) {
  for (std::string& node : nodes) node = NameIn(region, node);
  return nodes;
}

absl::Status Deployment::Kill(const std::string& region, const Words& nodes) {
  sextant_.Note(Text(region, ": kill ", absl::StrJoin(nodes, " ")));
  return Harness::Kill(NamesIn(region, nodes));
}

absl::Status Deployment::Start(const std::string& region, const Words& nodes) {
  RETURN_IF_ERROR(sextant_.Run(Joined({"cluster", "start", "--no-wait", "--dir", region}, nodes)));
  for (const std::string& node : nodes) ExpectRunning(NameIn(region, node));
  return absl::OkStatus();
}

absl::Status Deployment::SetLinksOf(const std::string& region, const Words& nodes,
                                    const LinkFault& fault) {
  const Names names = NamesIn(region, nodes);
  Names others = Running();
  for (const std::string& name : names) std::erase(others, name);
  RETURN_IF_ERROR(SetLinks(names, others, fault));
  Words cut_off;
  for (const Server& server : Named(fault.there.is_stalled ? names : Names())) {
    cut_off.push_back(server.listen);
  }
  const std::lock_guard lock(mutex_);
  cut_off_ = std::move(cut_off);
  return absl::OkStatus();
}

absl::Status Deployment::Wipe(const std::string& region, const Words& nodes) {
  for (const std::string& node : nodes) {
    RETURN_IF_ERROR(file::RemoveDirectory(DataFolderOf(region, node)));
  }
  return absl::OkStatus();
}

absl::Status Deployment::CyclePower() {
  sextant_.Note("all servers lose power");
  const Names names = Running();
  RETURN_IF_ERROR(CutPower(names, {root()}));
  RETURN_IF_ERROR(RestorePower({root()}, /*seed=*/0));
  RETURN_IF_ERROR(sextant_.Run({"cluster", "up", "--dir", root()}));
  for (const std::string& name : names) ExpectRunning(name);
  return absl::OkStatus();
}

absl::StatusOr<v1::ComputeStatus> Deployment::Leader(const std::string& region) {
  const RoleKind role =
      region == primary_ || !plan_.has_regions ? RoleKind::kWriter : RoleKind::kMirror;
  absl::StatusOr<v1::ComputeStatus> leader;
  std::string seen;
  for (auto& answer : admin::AskComputeNodes(state(region).ComputeAddresses())) {
    if (!answer.ok()) continue;
    seen += Text("; ", answer->node(), " is ", answer->role(), ", ", answer->phase(), " ",
                 answer->detail());
    if (!rpc::IsOpenAs(*answer, role)) continue;
    if (!leader.ok() || answer->epoch() > leader->epoch()) leader = std::move(answer);
  }
  if (leader.ok()) return leader;
  return absl::UnavailableError(Text(region, " has no open ", NameOf(role), seen));
}

absl::StatusOr<v1::ComputeStatus> Deployment::AwaitLeader(const std::string& region) {
  absl::StatusOr<v1::ComputeStatus> leader;
  RETURN_IF_ERROR(Await([&] { return (leader = Leader(region)).status(); }));
  return leader;
}

absl::Status Deployment::Await(const std::function<absl::Status()>& check) const {
  return Harness::Await(timeout_, absl::Milliseconds(200), check);
}

std::string RegionName(const std::string& region) {
  return std::filesystem::path(region).filename().string();
}

}  // namespace sextant::fault
