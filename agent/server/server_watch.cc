// See server_watch.h.
#include "agent/server/server_watch.h"

#include <sys/stat.h>

#include <filesystem>

#include "absl/strings/str_join.h"
#include "agent/client/survey.h"
#include "agent/server/node_folders.h"
#include "client/admin/status_client.h"
#include "common/base/printable.h"
#include "common/rpc/status_wire.h"

namespace sextant::fleet {
namespace {

constexpr int kServing = 1;  // in gRPC's health service

// Returns whether the server reports stuck parts.
template <typename Status>
bool NoteStuckParts(const Status& status, ServerReport* server) {
  if (status.stuck().empty()) return false;
  server->set_state(ServerReport::RUNNING);
  server->set_trouble("stuck: " + Printable(absl::StrJoin(status.stuck(), ", ")));
  return true;
}

void NoteStorageStatus(const v1::NodeStatus& status, ServerReport* server) {
  if (status.node() != server->name()) return;
  if (!NoteStuckParts(status, server)) server->set_state(ServerReport::SERVING);
  server->set_directory(status.directory());
}

void NoteArchive(const v1::ArchiveProgress& progress, v1::ArchiveReport* archive) {
  archive->set_to(progress.to());
  archive->set_request(progress.request());
  archive->set_is_admitted(!progress.timeline().empty() && progress.trouble().empty());
  archive->set_is_restorable(progress.lsn() != 0);
  archive->set_behind_seconds(static_cast<uint32_t>(progress.behind_seconds()));
  archive->set_trouble(Printable(progress.trouble()));
  archive->set_snapshot_trouble(Printable(progress.snapshot_trouble()));
}

void NoteComputeStatus(const v1::ComputeStatus& status, ServerReport* server) {
  server->set_role(status.role());
  server->set_is_open(rpc::HasOpenVolume(status));
  server->set_could_lead(rpc::PhaseOf(status) == NodePhase::kFollowing &&
                         status.reader().failover().may_lead());
  for (const v1::EndedHold& hold : status.ended_holds()) {
    // After this time, another end for the same holder is a new event.
    if (absl::Seconds(hold.seconds()) < absl::Minutes(5))
      server->add_ended_holds(Printable(hold.holder()));
  }
  if (status.has_archive()) NoteArchive(status.archive(), server->mutable_archive());
  if (server->is_static()) server->set_volume(status.volume());
  if (NoteStuckParts(status, server)) return;
  if (server->state() == ServerReport::SERVING || rpc::IsOpen(status)) return;
  server->set_trouble(Printable(status.detail().empty() ? status.phase() : status.detail()));
}

// Returns false if the folder does not exist yet.
template <typename Report>
bool NoteSpace(const std::string& folder, Report* report) {
  std::error_code error;
  const std::filesystem::space_info disk = std::filesystem::space(folder, error);
  if (error) return false;
  report->set_disk_bytes(disk.capacity);
  report->set_disk_free_bytes(disk.available);
  return true;
}

}  // namespace

void ObserveDisks(const MachineSetup& setup, MachineReport* machine) {
  for (ServerReport& server : *machine->mutable_servers()) {
    if (server.kind() != ServerReport::STORAGE) continue;
    const std::string folder = DataFolderOf(setup, server.name());
    struct stat status {};
    if (stat(folder.c_str(), &status) != 0 || !NoteSpace(folder, &server)) continue;
    server.set_disk(status.st_dev);
    server.set_mount(MountOf(setup, server.name()));
    if (machine->disk_bytes() > 0 && server.disk_free_bytes() >= machine->disk_free_bytes())
      continue;
    machine->set_disk_bytes(server.disk_bytes());
    machine->set_disk_free_bytes(server.disk_free_bytes());
  }
  if (machine->disk_bytes() == 0) NoteSpace(setup.dir, machine);
}

void ObserveServers(rpc::StatusPoller* poller, MachineReport* machine) {
  rpc::StorageQuery storage{.method = rpc::kStorageStatusMethod};
  storage.request.set_pg(0);
  Questions questions(poller);
  for (ServerReport& server : *machine->mutable_servers()) {
    if (server.state() == ServerReport::STOPPED) continue;
    if (server.kind() == ServerReport::STORAGE) {
      questions.Ask(server.listen(), UsageQuery{kUsageMethod}, [&server](const v1::Usage& usage) {
        for (const v1::Usage::Volume& volume : usage.volumes()) server.add_volumes(volume.id());
      });
      questions.Ask(server.listen(), storage, [&server](const v1::NodeStatus& status) {
        NoteStorageStatus(status, &server);
      });
      continue;
    }
    questions.Ask(server.listen(), admin::HealthQuery{admin::kHealthMethod},
                  [&server](const google::protobuf::Int32Value& health) {
                    if (health.value() == kServing) server.set_state(ServerReport::SERVING);
                  });
    if (server.kind() != ServerReport::COMPUTE) continue;
    // Without a certificate or a login, the agent gets only the public part.
    questions.Ask(
        server.listen(), rpc::BriefComputeQuery(),
        [&server](const v1::ComputeStatus& status) { NoteComputeStatus(status, &server); });
  }
  questions.Finish();
  for (ServerReport& server : *machine->mutable_servers()) {
    if (server.state() == ServerReport::SERVING) server.clear_trouble();
  }
}

}  // namespace sextant::fleet
