// See access.h.
#include "agent/core/access.h"

#include <algorithm>
#include <set>

namespace sextant::fleet {
namespace {

void AddRevoked(const std::string& holder, Catalog* catalog) {
  if (std::ranges::count(catalog->revoked().holders(), holder) > 0) return;
  catalog->mutable_revoked()->add_holders(holder);
}

}  // namespace

auth::Revocations RevocationsOf(const Catalog& catalog,
                                const std::vector<FleetState>& other_regions) {
  std::vector<const Catalog*> catalogs = {&catalog};
  for (const FleetState& region : other_regions) catalogs.push_back(&region.catalog());
  std::set<std::string> holders;
  for (const Catalog* each : catalogs) {
    holders.insert(each->revoked().holders().begin(), each->revoked().holders().end());
  }
  // A name may be used again, and a certificate of the operator's own authority be shared.
  for (const Catalog* each : catalogs) {
    for (const MachineRecord& machine : each->machines()) {
      holders.erase(auth::IdOfName(machine.name()));
      holders.erase(machine.certificate());
    }
  }
  const v1::Revoked& own = catalog.revoked();
  return {{holders.begin(), holders.end()},
          own.tokens_before(),
          {own.kept_holders().begin(), own.kept_holders().end()}};
}

void RevokeMachine(const MachineRecord& machine, Catalog* catalog) {
  // The certificate of commands has the same form as that of a machine of release 0.4.0.
  if (machine.name() != "operator") AddRevoked(auth::IdOfName(machine.name()), catalog);
  const std::string& id = machine.certificate();
  const auto may_have_it = [&id](const MachineRecord& each) {
    return each.certificate().empty() || each.certificate() == id;
  };
  const bool is_own = id.starts_with(auth::kHolderPrefix) ||
                      std::ranges::count_if(catalog->machines(), may_have_it) == 1;
  if (is_own && !id.empty() && id != auth::kTokenName) AddRevoked(id, catalog);
}

void RevokeTokens(int64_t time, const std::vector<FleetState>& regions, Catalog* catalog) {
  std::set<std::string> kept;
  for (const FleetState& region : regions) {
    for (const MachineRecord& record : region.catalog().machines()) {
      const MachineReport* const report =
          ReportOf(region.catalog(), region.machines(), record.name());
      kept.insert(record.certificate());
      if (report != nullptr && report->id() == record.id()) kept.insert(report->certificate());
    }
  }
  std::erase_if(kept, [](const std::string& id) { return !id.starts_with(auth::kHolderPrefix); });
  v1::Revoked& revoked = *catalog->mutable_revoked();
  revoked.set_tokens_before(std::max(time, revoked.tokens_before()));
  revoked.mutable_kept_holders()->Assign(kept.begin(), kept.end());
}

void RestoreRevocations(const v1::Revoked& archived, const FleetState& state, Catalog* catalog) {
  for (const std::string& holder : archived.holders()) AddRevoked(holder, catalog);
  if (archived.tokens_before() > 0) RevokeTokens(archived.tokens_before(), {state}, catalog);
}

std::vector<const MachineReport*> SignersOf(const FleetState& state) {
  std::vector<const MachineReport*> signers;
  for (const MachineReport& machine : state.machines()) {
    if (machine.can_sign()) signers.push_back(&machine);
  }
  return signers;
}

std::vector<const MachineReport*> SignersToAdd(const FleetState& state) {
  std::set<std::string> zones;
  for (const MachineReport* signer : SignersOf(state)) {
    if (IsLive(*signer)) zones.insert(signer->zone());
  }
  std::vector<const MachineReport*> added;
  for (const MachineReport& machine : state.machines()) {
    const MachineRecord* const record = FindMachine(state.catalog(), machine.name());
    const bool is_member =
        state.stamp().cluster() == 0 || (record != nullptr && record->id() == machine.id());
    const bool is_fit =
        is_member && IsLive(machine) && machine.authorities() != 0 &&
        std::ranges::count(machine.servers(), ServerReport::STORAGE, &ServerReport::kind) > 0 &&
        !IsDraining(state.catalog(), machine.name());
    if (is_fit && zones.insert(machine.zone()).second) added.push_back(&machine);
  }
  return added;
}

bool NeedsKeyInCatalog(const FleetState& state) {
  return std::ranges::any_of(state.machines(), [&state](const MachineReport& machine) {
    const bool counts = IsLive(machine) || FindMachine(state.catalog(), machine.name()) != nullptr;
    return counts && !machine.has_certificate();
  });
}

}  // namespace sextant::fleet
