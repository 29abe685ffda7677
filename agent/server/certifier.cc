// See certifier.h.
#include "agent/server/certifier.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "agent/client/agent_calls.h"
#include "agent/client/authority.h"
#include "agent/client/catalog_store.h"
#include "agent/client/token.h"
#include "agent/core/access.h"
#include "agent/server/credentials.h"
#include "common/auth/certificate.h"
#include "common/auth/member_name.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/run/clock.h"

namespace sextant::fleet {

uint32_t Certifier::authorities() const {
  return is_used() ? ChecksumOfAuthorities(file::Read(setup_.tls.ca).value_or("")) : 0;
}

void Certifier::Describe(MachineReport* machine) const {
  const auth::Holder holder = HolderOfFile(setup_.tls.cert);
  machine->set_certificate(holder.id);
  machine->set_certificate_names_cluster(!holder.cluster.empty());
  machine->set_can_sign(!Signer().empty());
}

bool Certifier::FitsAuthority(const std::string& signer) const {
  const std::vector<std::string> own = PemBlocksOf(signer);
  const std::vector<std::string> trusted = PemBlocksOf(file::Read(setup_.tls.ca).value_or(""));
  return !own.empty() && !trusted.empty() && own.front() == trusted.front();
}

std::string Certifier::Signer() const {
  const std::string signer = is_used() ? file::Read(signer_path()).value_or("") : "";
  return !signer.empty() && FitsAuthority(signer) ? signer : "";
}

absl::StatusOr<v1::SignResponse> Certifier::Sign(const CatalogStamp& stamp,
                                                 const auth::Holder& caller,
                                                 const v1::SignRequest& request) const {
  const std::string signer = Signer();
  if (signer.empty()) return absl::FailedPreconditionError("it lacks the authority's key");
  const bool renews = caller.kind == auth::Holder::Kind::kMachine;
  RETURN_IF_ERROR(CheckLabel("--name", request.machine()));
  if (renews && caller.name != request.machine()) {
    return absl::PermissionDeniedError(
        Text(request.machine(), " has the certificate of ", caller.name));
  }
  // The caller chooses none of the names by which it can be revoked.
  std::vector<std::string> hosts(request.hosts().begin(), request.hosts().end());
  std::erase_if(hosts,
                [](const auto& host) { return absl::EndsWithIgnoreCase(host, auth::kMarkSuffix); });
  const std::string id =
      renews ? caller.id : absl::StrFormat("%s%016x", auth::kHolderPrefix, run::Random64());
  hosts.insert(hosts.end(), {auth::kMemberName, id + auth::kMarkSuffix});
  if (caller.token_time.has_value()) hosts.push_back(TokenMark(*caller.token_time));
  // A signer without a cluster has not checked the caller's id, and must not free the caller of it.
  std::string cluster = SettledClusterIdOf(stamp);
  if (cluster.empty()) cluster = caller.cluster;
  if (!cluster.empty()) hosts.push_back(ClusterMark(cluster));
  v1::SignResponse response;
  ASSIGN_OR_RETURN(
      *response.mutable_certificate(),
      auth::IssueCertificate(signer, request.machine(), hosts, kMachineCertificateLife));
  return response;
}

absl::Status Certifier::UseAuthority(const v1::UseAuthorityRequest& request) {
  if (!is_used()) {
    return absl::FailedPreconditionError("this machine does not get certificates from the cluster");
  }
  const std::lock_guard lock(mutex_);
  if (!request.trusted().empty()) {
    RETURN_IF_ERROR(StoreAuthorities(setup_.dir, request.trusted()));
    if (Signer().empty()) DeleteKey();
  }
  if (request.signer().empty()) return absl::OkStatus();
  if (FitsAuthority(request.signer()))
    return file::WriteAtomically(signer_path(), request.signer());
  return absl::FailedPreconditionError("the key is not of the authority that this machine uses");
}

void Certifier::DeleteKey() const { std::remove(signer_path().c_str()); }

// It reports no error, because another machine may sign.
void Certifier::TakeKeyFromCatalog(const FleetState& state) {
  const auto is_own = [&state](const MachineReport* each) {
    return each->name() == state.sender();
  };
  const bool is_wanted =
      SignersOf(state).empty() || std::ranges::any_of(SignersToAdd(state), is_own);
  if (!is_used() || !is_wanted || state.stamp().version() == 0 || !Signer().empty()) return;
  const std::vector<std::string> endpoints = AddressesOf(
      ComputeNodesOf(*FindDatabase(state.catalog(), kCatalogDatabase), state.machines()));
  if (endpoints.empty()) return;
  CatalogStore store(state.stamp(), endpoints,
                     {.connect_patience = absl::Seconds(2), .patience = absl::Seconds(2)});
  v1::UseAuthorityRequest request;
  request.set_signer(store.ReadAuthority().value_or(""));
  UseAuthority(request).IgnoreError();
}

absl::StatusOr<v1::SignResponse> Certifier::AskSigner(const FleetState& state,
                                                      const v1::SignRequest& request) const {
  if (!Signer().empty()) return Sign(state.stamp(), HolderOfFile(setup_.tls.cert), request);
  absl::StatusOr<v1::SignResponse> answer = absl::UnavailableError(
      "no machine that has the authority's key is heard: start one, or run `sextant cluster init` "
      "with your tls folder");
  for (const MachineReport* signer : SignersOf(state)) {
    if (!answer.ok() && IsLive(*signer)) answer = fleet::Sign(signer->address(), request);
  }
  return answer;
}

std::vector<std::string> Certifier::Hosts(const std::string& host) const {
  std::set<std::string> hosts = {host, "localhost", "127.0.0.1"};
  if (CheckLabel("", HostName()).ok()) hosts.insert(HostName());
  hosts.insert(setup_.flags.tls_hosts.begin(), setup_.flags.tls_hosts.end());
  for (const AdoptedServer& adopted : setup_.adopted) {
    hosts.insert(adopted.hosts.begin(), adopted.hosts.end());
  }
  // Clients know a machine by the same names as other agents do, also while the DNS is down.
  for (const std::string& address : setup_.flags.join) {
    const std::vector<std::string> found = LookUp(HostOf(address));
    if (found.empty() ? auth::IsCertificateFor(setup_.tls.cert, HostOf(address))
                      : std::ranges::count(found, host) > 0) {
      hosts.insert(HostOf(address));
    }
  }
  return {hosts.begin(), hosts.end()};
}

bool Certifier::IsDue(const std::string& host) const {
  return is_used() && IsRenewalDue(setup_.dir, Hosts(host));
}

absl::Status Certifier::Renew(const FleetState& state, const std::string& machine,
                              const std::string& host) {
  v1::SignRequest request;
  request.set_machine(machine);
  for (const std::string& name : Hosts(host)) request.add_hosts(name);
  ASSIGN_OR_RETURN(const v1::SignResponse answer, AskSigner(state, request));
  const std::lock_guard lock(mutex_);
  RETURN_IF_ERROR(StoreCertificate(setup_.dir, answer.certificate()));
  spdlog::info("the machine has a new certificate");
  return absl::OkStatus();
}

}  // namespace sextant::fleet
