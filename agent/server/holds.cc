// See holds.h.
#include "agent/server/holds.h"

#include <algorithm>

#include "agent/core/records.h"
#include "agent/server/node_folders.h"
#include "common/base/printable.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

// As MachineState.stopped_servers has it.
std::string StoppedNameOf(const ServerReport& server) {
  return server.database().empty() ? server.name() : Text(server.database(), "/", server.name());
}

}  // namespace

absl::Status Holds::CheckStorageNode(const std::string& name, const MachineRecord& record) {
  const MachineRecord::Disk* const disk = FindNamed(record.disks(), name);
  absl::Status mounted = disk == nullptr ? absl::OkStatus() : CheckDiskIsMounted(setup_, *disk);
  const std::lock_guard lock(mutex_);
  if (mounted.ok()) without_disk_.erase(name);
  return without_disk_.contains(name) ? absl::OkStatus() : mounted;
}

absl::Status Holds::Apply(const MachineNow& now, ServerPlan* plan) {
  const v1::MachineState machine = folder_.state();
  const MachineRecord* const record = FindMachine(now.catalog, machine.name());
  const bool is_moving =
      record != nullptr && record->id() == machine.id() && record->zone() != machine.zone();
  bool has_running_storage = false;
  std::set<std::string> planned;
  for (ServerSpec& spec : plan->servers) {
    ServerReport& server = spec.server;
    absl::Status hold;
    planned.insert(StoppedNameOf(server));
    if (std::ranges::count(machine.stopped_servers(), StoppedNameOf(server)) > 0) {
      hold =
          absl::AbortedError(Text("it is stopped until `sextant node start ", server.name(), "`"));
    }
    if (server.kind() == ServerReport::STORAGE && record != nullptr) {
      has_running_storage |= std::ranges::count(now.running, spec.key) > 0;
      if (is_moving) hold.Update(absl::AbortedError("its machine is changing its zone"));
      hold.Update(CheckStorageNode(server.name(), *record));
    }
    server.set_is_held(!hold.ok());
    server.set_trouble(Printable(View(hold.message())));
  }
  return folder_.Change([&](v1::MachineState* next) {
    // A database that is created again has compute nodes of the same names.
    EraseIf(next->mutable_stopped_servers(),
            [&](const std::string& name) { return now.owns_name && !planned.contains(name); });
    if (!is_moving || has_running_storage) return;
    next->add_former_zones(machine.zone());
    next->set_zone(record->zone());
  });
}

absl::Status Holds::SetRunning(const v1::SetRunningRequest& request, const MachineReport& own) {
  const auto server = std::ranges::find_if(own.servers(), [&request](const ServerReport& each) {
    return each.name() == request.server() && each.database() == request.database();
  });
  if (server == own.servers().end()) {
    return absl::NotFoundError(Text("this machine has no server ", request.server()));
  }
  if (request.accepts_folder()) {
    const std::lock_guard lock(mutex_);
    without_disk_.insert(server->name());
  }
  return folder_.Change([&, name = StoppedNameOf(*server)](v1::MachineState* next) {
    EraseIf(next->mutable_stopped_servers(), [&name](const auto& each) { return each == name; });
    if (!request.runs()) next->add_stopped_servers(name);
  });
}

}  // namespace sextant::fleet
