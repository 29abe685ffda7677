// See set_up.h.
#include "cli/operations/cluster/set_up.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "agent/client/authority.h"
#include "agent/client/held_lock.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "agent/server/agent_flags.h"
#include "agent/status/machines.h"
#include "cli/command/engine_option.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/cluster/remote_adoption.h"
#include "cli/operations/cluster/rolling_restart.h"
#include "cli/operations/databases/database_changes.h"
#include "cli/operations/regions/remote_regions.h"
#include "common/auth/certificate.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "common/run/deadline.h"
#include "common/volume/new_volume.h"

namespace sextant::cli {
namespace {

using fleet::RemoteCluster;

// One run of a verb.
class SetUp {
 public:
  SetUp(GlobalOptions options, SetUpFlags flags)
      : options_(std::move(options)),
        flags_(std::move(flags)),
        deadline_(absl::Now() + absl::Milliseconds(flags_.timeout_ms)) {}

  absl::StatusOr<SetUpCluster> Connect() {
    RETURN_IF_ERROR(Reach());
    RETURN_IF_ERROR(cluster().OpenStore().status());
    RETURN_IF_ERROR(cluster().Save());
    return Finish("connected");
  }

  absl::StatusOr<SetUpCluster> Init() {
    RETURN_IF_ERROR(CheckInitFlags());
    ASSIGN_OR_RETURN(const bool had_main, FoundWith(flags_.main));
    RETURN_IF_ERROR(ApplyEngine(options_, flags_.engine, deadline_));
    if (!flags_.preset.empty()) RETURN_IF_ERROR(ApplyPreset(options_, flags_.preset));
    RETURN_IF_ERROR(AwaitMachines());
    return Finish(had_main ? "was set up already" : "is set up");
  }

  absl::StatusOr<SetUpCluster> Restore() {
    ASSIGN_OR_RETURN(const ClusterRestore restore, ClusterRestore::Prepare(flags_.restore));
    const absl::Duration timeout = absl::Milliseconds(flags_.timeout_ms);
    deadline_ = absl::Now() + timeout;  // a large archive takes long to list
    RETURN_IF_ERROR(FoundWith(restore.main()).status());
    RETURN_IF_ERROR(AwaitMachines());
    RETURN_IF_ERROR(restore.Run(options_, timeout));
    NoteUse(restore.original());  // an earlier release has left no note of it
    return Finish("is restored");
  }

  absl::StatusOr<SetUpCluster> Adopt() {
    RETURN_IF_ERROR(Reach());
    RETURN_IF_ERROR(CheckSavedCluster());
    std::vector<fleet::DatabaseRecord> records;
    RETURN_IF_ERROR(Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(records, FindUnrecordedVolumes(cluster(), flags_.volumes));
      return absl::OkStatus();
    }));
    if (fleet::FindDatabase(cluster().catalog(), kMainDatabase) == nullptr &&
        std::ranges::count(records, kMainDatabase, &fleet::DatabaseRecord::name) == 0) {
      return absl::NotFoundError("the storage nodes hold no database: run `sextant cluster init`");
    }
    RETURN_IF_ERROR(Found(/*renews=*/false));
    ASSIGN_OR_RETURN(const auto lock, fleet::HeldLock::Take(cluster(), "cluster adopt"));
    const auto record = [&records](fleet::Catalog* catalog) -> absl::Status {
      for (const fleet::DatabaseRecord& database : records) {
        RETURN_IF_ERROR(fleet::AddDatabase(database, catalog));
      }
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(cluster().Update(record, lock->id()));
    RETURN_IF_ERROR(AwaitMachines());
    const absl::Duration timeout = absl::Milliseconds(flags_.timeout_ms);
    const std::unique_ptr<Cluster> adopted = ClusterOf(options_);
    RETURN_IF_ERROR(adopted->AwaitAllHealthy(timeout));
    RETURN_IF_ERROR(RestartServersInTurn(*adopted, {.timeout = timeout, .only_outdated = true}));
    return Finish("is adopted");
  }

  absl::StatusOr<std::string> StaticLists() {
    RETURN_IF_ERROR(Reach());
    RETURN_IF_ERROR(cluster().OpenStore().status());
    return StaticListsOf(cluster().state());
  }

  absl::StatusOr<SetUpCluster> Recover() {
    RETURN_IF_ERROR(Reach());
    const fleet::CatalogStamp stamp = cluster().catalog().stamp();
    if (stamp.cluster() == 0) {
      return absl::FailedPreconditionError(
          "no agent has a copy of a catalog: `sextant cluster adopt` records what the storage "
          "nodes hold");
    }
    if (stamp.version() > 0) {
      std::cerr << "checking that the catalog is down\n";
      if (cluster().Update([](fleet::Catalog*) { return absl::OkStatus(); }).ok()) {
        return absl::FailedPreconditionError("the catalog works, so there is nothing to recover");
      }
    }
    RETURN_IF_ERROR(AskWithNewestCatalog());
    RETURN_IF_ERROR(Found(/*renews=*/true));
    if (rpc::IsTlsOn()) {
      std::cerr << "warning: the catalog is made from a copy, which may lack the last revocations. "
                   "Run `sextant token revoke --dir "
                << options_.dir
                << "`, and remove each machine of this list that is lost or was removed before\n";
    }
    WarnOfUnknownVolumes(cluster());
    return Finish("has a new catalog");
  }

 private:
  RemoteCluster& cluster() const { return *options_.remote; }
  absl::Status Await(const std::function<absl::Status()>& check) {
    return cluster().Await(deadline_, check, ReportLastingWaits());
  }

  // The flags come first, then what an earlier command has saved, and then ./tls.
  absl::StatusOr<v1::KnownCluster> WayToAgents() const {
    const auto absolute = [](const std::string& path) {
      return std::filesystem::absolute(path).lexically_normal().string();
    };
    v1::KnownCluster known;
    for (const std::string& text : flags_.join) {
      ASSIGN_OR_RETURN(const std::string address, fleet::AgentAddress(text));
      known.add_join(address);
      if (!fleet::LookUp(HostOf(address)).empty()) continue;
      std::cerr << "warning: the name " << HostOf(address) << " of --join has no address\n";
    }
    if (flags_.join.empty()) {
      if (!saved_.has_value()) return absl::InvalidArgumentError("name some agents with --join");
      *known.mutable_join() = saved_->join();
      for (const fleet::MachineReport& machine : saved_->state().machines()) {
        known.add_join(machine.address());
      }
    }
    if (flags_.is_insecure) return known;
    if (options_.tls_ca.empty() != options_.tls_cert.empty()) {
      return absl::InvalidArgumentError("give both --tls-ca and --tls-cert, or --folder");
    }
    if (!options_.tls_ca.empty()) {
      known.set_tls_ca(absolute(options_.tls_ca));
      known.set_tls_cert(absolute(options_.tls_cert));
    } else if (flags_.folder.empty() && saved_.has_value()) {
      known.set_tls_ca(saved_->tls_ca());
      known.set_tls_cert(saved_->tls_cert());
    } else {
      const std::string folder = flags_.folder.empty() ? "./tls" : flags_.folder;
      known.set_tls_ca(absolute(folder + "/ca.pem"));
      known.set_tls_cert(absolute(folder + "/operator.pem"));
      if (access(known.tls_cert().c_str(), R_OK) != 0) {
        return absl::InvalidArgumentError(Text(
            "cannot read ", folder, "/operator.pem: give --folder as for `sextant token create`"));
      }
    }
    return known;
  }

  absl::Status Reach() {
    if (access(StatePath(options_.dir).c_str(), F_OK) == 0) {
      return absl::InvalidArgumentError(
          Text(options_.dir, " holds a local cluster: name another folder with --dir"));
    }
    if (auto saved = fleet::ReadKnownCluster(options_.dir); saved.ok()) saved_ = *std::move(saved);
    ASSIGN_OR_RETURN(v1::KnownCluster known, WayToAgents());
    RETURN_IF_ERROR(
        rpc::UseTls({.cert = known.tls_cert(), .key = known.tls_cert(), .ca = known.tls_ca()}));
    return AskAgents(std::move(known));
  }

  // The agents that are left may have missed a revocation that --dir has. The reports are gathered
  // again, because an agent that has not joined tells none to a caller with a catalog.
  absl::Status AskWithNewestCatalog() {
    v1::KnownCluster known = cluster().known();
    const fleet::CatalogStamp& heard = cluster().catalog().stamp();
    if (saved_.has_value() && saved_->state().stamp().cluster() == heard.cluster() &&
        fleet::IsNewer(saved_->state().stamp(), heard)) {
      *known.mutable_state() = saved_->state();
    }
    known.mutable_state()->clear_machines();
    return AskAgents(std::move(known));
  }

  absl::Status AskAgents(v1::KnownCluster known) {
    const bool is_of_agent = saved_.has_value() && !saved_->state().sender().empty();
    options_.remote =
        std::make_shared<RemoteCluster>(std::move(known), is_of_agent ? "" : options_.dir);
    return Await([this] { return cluster().Refresh(RemoteCluster::Wait::kAll); });
  }

  // Agents whose disks are all empty look like new ones. Only this folder remembers otherwise.
  absl::Status CheckSavedCluster() const {
    const uint64_t before = saved_.has_value() ? saved_->state().stamp().cluster() : 0;
    const fleet::CatalogStamp& now = cluster().catalog().stamp();
    if (before == 0 || before == now.cluster() || flags_.is_new) return absl::OkStatus();
    return absl::FailedPreconditionError(
        now.version() > 0
            ? Text(options_.dir,
                   " names another cluster than that of these agents: give another "
                   "--dir, or change to theirs with `sextant cluster connect`")
            : Text(options_.dir,
                   " names a cluster that these agents do not know. Check that their "
                   "disks are mounted. If that cluster is lost, or to begin again, give --new"));
  }

  absl::Status CheckInitFlags() const {
    const fleet::NewDatabase& main = flags_.main;
    RETURN_IF_ERROR(RefuseWithRaw(flags_.engine, "--preset", !flags_.preset.empty()));
    if (!flags_.region.empty()) RETURN_IF_ERROR(fleet::CheckLabel("--region", flags_.region));
    return volume::ValidateNewVolume(main.page_bytes, main.segment_bytes, main.protection_groups);
  }

  absl::Status Found(bool renews) {
    const bool has_folder = rpc::IsTlsOn() && options_.tls_ca.empty();
    if (has_folder && cluster().catalog().stamp().cluster() == 0) {
      RETURN_IF_ERROR(Await([this] { return ReplaceTokens(); }));
    }
    RETURN_IF_ERROR(fleet::FoundCatalog(&cluster(), renews, deadline_, ReportLastingWaits()));
    RETURN_IF_ERROR(cluster().Save());
    return has_folder ? Await([this] { return ShareKey(); }) : absl::OkStatus();
  }

  // A machine restarts its nodes with its first certificate, which is best done before the plan.
  absl::Status ReplaceTokens() const {
    if (!Authority().ok()) return absl::OkStatus();
    RETURN_IF_ERROR(fleet::ShareAuthority(cluster()));
    const bool has_signer = !fleet::SignersOf(cluster().state()).empty() ||
                            !fleet::SignersToAdd(cluster().state()).empty();
    for (const fleet::MachineReport& machine : cluster().machines()) {
      if (!has_signer || !fleet::IsLive(machine) || machine.authorities() == 0) continue;
      const auto is_starting = [](const fleet::ServerReport& server) {
        return server.kind() == fleet::ServerReport::STORAGE && server.trouble().empty() &&
               server.state() != fleet::ServerReport::SERVING;
      };
      if (!machine.is_renewal_due() && std::ranges::none_of(machine.servers(), is_starting))
        continue;
      return absl::UnavailableError(
          Text("waiting for the agent of ", machine.name(),
               machine.troubles().empty() ? "" : ": " + machine.troubles(0)));
    }
    return absl::OkStatus();
  }

  absl::Status ShareKey() const {
    const absl::StatusOr<std::string> authority = Authority();
    if (!authority.ok()) return absl::OkStatus();  // a machine that needs it says so
    return fleet::ShareAuthority(cluster());
  }

  void NoteUse(uint64_t id) const {
    if (options_.tls_ca.empty()) fleet::NoteUseOfAuthority(cluster(), id);
  }

  absl::StatusOr<std::string> Authority() const {
    return auth::ExportAuthority(fleet::AuthorityFolderOf(cluster()));
  }

  // Returns whether the cluster already had a database main.
  absl::StatusOr<bool> FoundWith(const fleet::NewDatabase& main) {
    RETURN_IF_ERROR(Reach());
    RETURN_IF_ERROR(CheckSavedCluster());
    const bool had_main = fleet::FindDatabase(cluster().catalog(), kMainDatabase) != nullptr;
    if (!had_main) RETURN_IF_ERROR(Await([this] { return CheckNothingToAdopt(cluster()); }));
    RETURN_IF_ERROR(Found(/*renews=*/false));
    RETURN_IF_ERROR(Await([&] { return AddMain(main); }));
    RETURN_IF_ERROR(AwaitDatabase(&cluster(), kMainDatabase, deadline_));
    RETURN_IF_ERROR(SelectRemoteDatabase(&options_));
    return had_main;
  }

  absl::Status AddMain(fleet::NewDatabase wanted) {
    // Machines may have come since the first check.
    if (fleet::FindDatabase(cluster().catalog(), kMainDatabase) == nullptr) {
      RETURN_IF_ERROR(CheckNothingToAdopt(cluster()));
    }
    wanted.volume = VolumeId(run::Random64() | 1);
    if (IsNamedVolume(wanted.volume)) return absl::UnavailableError("drawing another volume id");
    FollowedRegions followed;
    if (!flags_.follow.empty()) {
      ASSIGN_OR_RETURN(followed, Follow());
      wanted.volume = VolumeId(followed.main.volume());
      wanted.page_bytes = followed.main.page_bytes();
      wanted.segment_bytes = followed.main.segment_bytes();
    }
    return cluster().Update([&](fleet::Catalog* catalog) -> absl::Status {
      if (!flags_.region.empty()) RETURN_IF_ERROR(NameRegion(flags_.region, catalog));
      for (const v1::RegionRecord& region : followed.regions) {
        fleet::PutNamed(region, catalog->mutable_other_regions());
      }
      if (fleet::FindDatabase(*catalog, kMainDatabase) != nullptr) return absl::OkStatus();
      ASSIGN_OR_RETURN(fleet::DatabaseRecord main,
                       fleet::PlaceDatabase(wanted, *catalog, cluster().machines()));
      // The mirror of a following region creates its copy itself.
      if (!flags_.follow.empty()) main.set_state(fleet::DatabaseRecord::OPENING);
      return fleet::AddDatabase(std::move(main), catalog);
    });
  }

  absl::StatusOr<FollowedRegions> Follow() const {
    const fleet::Catalog& catalog = cluster().catalog();
    if (fleet::FindDatabase(catalog, kMainDatabase) != nullptr && catalog.other_regions().empty()) {
      return absl::FailedPreconditionError(
          "this cluster has a database of its own, so it cannot follow another region");
    }
    v1::RegionRecord own;
    own.set_name(flags_.region);
    own.set_cluster(catalog.stamp().cluster());
    *own.mutable_join() = cluster().known().join();
    std::vector<std::string> follow;
    for (const std::string& text : flags_.follow) {
      ASSIGN_OR_RETURN(follow.emplace_back(), fleet::AgentAddress(text));
    }
    return AnnounceRegion(own, follow);
  }

  // Until each machine has this catalog and a certificate of its own, and its edge serves.
  absl::Status AwaitMachines() {
    const fleet::CatalogStamp stamp = cluster().catalog().stamp();
    return Await([&]() -> absl::Status {
      for (const fleet::MachineReport& machine : cluster().Members()) {
        if (!fleet::IsLive(machine)) continue;
        std::string why = machine.troubles().empty() ? "" : ": " + machine.troubles(0);
        if (machine.is_renewal_due() || fleet::IsNewer(stamp, machine.stamp()) ||
            fleet::AwaitsClusterId(cluster().state(), machine)) {
          return absl::UnavailableError(Text("waiting for the agent of ", machine.name(), why));
        }
        for (const fleet::ServerReport& server : machine.servers()) {
          if (server.state() == fleet::ServerReport::SERVING || server.is_held()) continue;
          return NotServingYet(server.name(), server);
        }
      }
      return absl::OkStatus();
    });
  }

  absl::StatusOr<SetUpCluster> Finish(const char* outcome) const {
    RETURN_IF_ERROR(cluster().Save());
    NoteUse(cluster().catalog().stamp().cluster());
    return SetUpCluster{options_.remote, outcome};
  }

  GlobalOptions options_;
  const SetUpFlags flags_;
  run::Deadline deadline_;
  std::optional<v1::KnownCluster> saved_;
};

}  // namespace

absl::StatusOr<SetUpCluster> InitAgents(const GlobalOptions& options, const SetUpFlags& flags) {
  return SetUp(options, flags).Init();
}

absl::StatusOr<SetUpCluster> ConnectToAgents(const GlobalOptions& options,
                                             const SetUpFlags& flags) {
  return SetUp(options, flags).Connect();
}

absl::StatusOr<SetUpCluster> AdoptAtAgents(const GlobalOptions& options, const SetUpFlags& flags) {
  return SetUp(options, flags).Adopt();
}

absl::StatusOr<SetUpCluster> RestoreAtAgents(const GlobalOptions& options,
                                             const SetUpFlags& flags) {
  return SetUp(options, flags).Restore();
}

absl::StatusOr<SetUpCluster> RecoverAtAgents(const GlobalOptions& options,
                                             const SetUpFlags& flags) {
  return SetUp(options, flags).Recover();
}

absl::StatusOr<std::string> StaticListsOfAgents(const GlobalOptions& options,
                                                const SetUpFlags& flags) {
  return SetUp(options, flags).StaticLists();
}

}  // namespace sextant::cli
