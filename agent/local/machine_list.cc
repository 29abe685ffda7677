// See machine_list.h.
#include "agent/local/machine_list.h"

#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/client/message_file.h"
#include "agent/client/remote_cluster.h"
#include "agent/server/ports.h"
#include "common/base/exception_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/json/json_text.h"
#include "common/quorum/quorum.h"
#include "local-cluster/addresses.h"
#include "local-cluster/local_cluster.h"

namespace sextant::cli {
namespace {

constexpr int kMachineListFormat = 1;

std::string MachineListPath(const std::string& dir) { return dir + "/machines.json"; }

LocalMachine NthMachine(size_t index) {
  return {.name = Text("m", index + 1), .zone = Text("az", index % quorum::kZones + 1)};
}

absl::Status ParseMachineList(const std::string& text, MachineList* list) {
  try {
    const nlohmann::json json = ParseJson(text);
    if (json.at("format") != kMachineListFormat) {
      return absl::InvalidArgumentError("a newer release has written it");
    }
    json.at("segment_bytes").get_to(list->settings.segment_bytes);
    json.at("page_bytes").get_to(list->settings.page_bytes);
    json.at("protection_groups").get_to(list->settings.protection_groups);
    json.at("readers").get_to(list->settings.readers);
    list->settings.read_only_readers = json.value("read_only_readers", 0U);
    json.at("is_secure").get_to(list->is_secure);
    json.at("has_edges").get_to(list->has_edges);
    for (const nlohmann::json& entry : json.at("machines")) {
      LocalMachine& machine = list->machines.emplace_back(NthMachine(list->machines.size()));
      entry.at("listen").get_to(machine.listen);
      entry.at("http").get_to(machine.http);
      entry.at("mysql").get_to(machine.mysql);
      entry.at("id").get_to(machine.id);
    }
    return absl::OkStatus();
  } catch (const nlohmann::json::exception& error) {
    return absl::InvalidArgumentError(
        Text("it is damaged (", ExceptionText(error.what()),
             "): restore it from a copy. The cluster's data is not affected"));
  }
}

// No agent need run. A removal is final, so any copy of the catalog that has it is right.
void NoteRemovals(MachineList* list) {
  std::set<uint64_t> removed;
  const auto read_catalog_in = [&removed](const std::string& folder) {
    const absl::StatusOr<v1::KnownCluster> known = fleet::ReadKnownCluster(folder);
    if (!known.ok()) return;
    const auto& ids = known->state().catalog().removed_machines();
    removed.insert(ids.begin(), ids.end());
  };
  read_catalog_in(list->dir);
  for (LocalMachine& machine : list->machines) {
    read_catalog_in(list->FolderOf(machine));
    v1::MachineState state;
    if (fleet::ReadMessageFile(list->FolderOf(machine) + "/machine.json", &state).ok()) {
      machine.id = state.id();
    }
  }
  for (LocalMachine& machine : list->machines) machine.is_removed = removed.contains(machine.id);
}

}  // namespace

LocalMachines MachineList::members() const {
  LocalMachines kept = machines;
  std::erase_if(kept, [](const LocalMachine& machine) { return machine.is_removed; });
  return kept;
}

bool HasMachineList(const std::string& dir) {
  return access(MachineListPath(dir).c_str(), F_OK) == 0;
}

absl::StatusOr<MachineList> LoadMachineList(const std::string& dir) {
  ASSIGN_OR_RETURN(const std::string text, file::Read(MachineListPath(dir)));
  MachineList list{.dir = AbsoluteFolderPath(dir).string()};
  if (const absl::Status parsed = ParseMachineList(text, &list); !parsed.ok()) {
    return absl::InvalidArgumentError(
        Text("cannot read ", MachineListPath(dir), ": ", parsed.message()));
  }
  NoteRemovals(&list);
  return list;
}

absl::Status SaveMachineList(const MachineList& list) {
  nlohmann::ordered_json machines = nlohmann::ordered_json::array();
  for (const LocalMachine& machine : list.machines) {
    machines.push_back({{"listen", machine.listen},
                        {"http", machine.http},
                        {"mysql", machine.mysql},
                        {"id", machine.id}});
  }
  const nlohmann::ordered_json json = {{"format", kMachineListFormat},
                                       {"segment_bytes", list.settings.segment_bytes},
                                       {"page_bytes", list.settings.page_bytes},
                                       {"protection_groups", list.settings.protection_groups},
                                       {"readers", list.settings.readers},
                                       {"read_only_readers", list.settings.read_only_readers},
                                       {"is_secure", list.is_secure},
                                       {"has_edges", list.has_edges},
                                       {"machines", machines}};
  return fleet::UpdateFile(MachineListPath(list.dir), JsonText(json, 2) + "\n");
}

absl::Status AddMachines(size_t count, MachineList* list) {
  while (list->machines.size() < count) {
    ASSIGN_OR_RETURN(const HostPort first, PickPortRange(fleet::kPortsOfMachine + 2));
    LocalMachine& machine = list->machines.emplace_back(NthMachine(list->machines.size()));
    machine.listen = Text(first.host, ":", first.port);
    machine.http = WithPort(machine.listen, first.port + fleet::kPortsOfMachine);
    machine.mysql = WithPort(machine.listen, first.port + fleet::kPortsOfMachine + 1);
  }
  return absl::OkStatus();
}

absl::StatusOr<LocalMachines> ResolveMachines(const MachineList& list,
                                              const std::vector<std::string>& targets) {
  const auto names = [](const std::string& target, const LocalMachine& machine) {
    return target == "all" || target == machine.name || target == machine.zone;
  };
  LocalMachines machines = list.members();
  for (const std::string& target : targets) {
    if (std::ranges::any_of(machines, [&](const auto& each) { return names(target, each); })) {
      continue;
    }
    if (std::ranges::count(list.machines, target, &LocalMachine::name) > 0) {
      return absl::InvalidArgumentError(
          Text(target, " was removed from the cluster: `sextant cluster up --machines ",
               list.machines.size() + 1, "` adds another machine"));
    }
    std::string known;
    for (const LocalMachine& machine : machines) known += machine.name + " ";
    return absl::InvalidArgumentError(Text("no machine or zone called '", target, "': there are ",
                                           known, "and the zones az1 az2 az3, and all"));
  }
  std::erase_if(machines, [&](const LocalMachine& machine) {
    return std::ranges::none_of(targets, [&](const auto& each) { return names(each, machine); });
  });
  return machines;
}

std::vector<std::string> AgentAddressesOf(const LocalMachines& machines) {
  std::vector<std::string> addresses;
  for (const LocalMachine& machine : machines) addresses.push_back(machine.listen);
  return addresses;
}

}  // namespace sextant::cli
