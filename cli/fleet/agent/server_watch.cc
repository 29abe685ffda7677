// See server_watch.h.
#include "cli/fleet/agent/server_watch.h"

#include <functional>
#include <utility>
#include <vector>

#include "client/admin/status_client.h"
#include "common/base/printable.h"
#include "common/rpc/status_wire.h"

namespace sextant::fleet {
namespace {

constexpr int kServing = 1;  // in gRPC's health service

// Questions that are under way at once. Their answers are used on the caller's thread.
class Questions {
 public:
  explicit Questions(rpc::StatusPoller* poller) : poller_(*poller) {}

  template <typename Request, typename Response, typename Use>
  void Ask(const std::string& address, const rpc::StatusQuery<Request, Response>& query, Use use) {
    const run::Outcome<absl::StatusOr<Response>> outcome;
    poller_.Start(address, query, [outcome](rpc::Answer<Response> answer) {
      outcome.Set(std::move(answer.status));
    });
    waits_.emplace_back([this, address, outcome, use] {
      const absl::StatusOr<Response> answer = outcome.Take();
      if (answer.ok()) return use(*answer);
      // A server that is starting would otherwise be found only after gRPC's back-off.
      if (absl::IsUnavailable(answer.status())) poller_.Forget(address);
    });
  }
  void Finish() const {
    for (const std::function<void()>& wait : waits_) wait();
  }

 private:
  rpc::StatusPoller& poller_;
  std::vector<std::function<void()>> waits_;
};

void NoteStorageStatus(const v1::NodeStatus& status, ServerReport* server) {
  if (status.node() != server->name()) return;
  server->set_state(ServerReport::SERVING);
  server->set_directory(status.directory());
  *server->mutable_volumes() = status.named_volumes();
}

void NoteComputeStatus(const v1::ComputeStatus& status, ServerReport* server) {
  server->set_role(status.role());
  server->set_is_open(rpc::HasOpenVolume(status));
  server->set_could_lead(rpc::PhaseOf(status) == NodePhase::kFollowing &&
                         status.reader().failover().may_lead());
  if (server->is_static()) server->set_volume(status.volume());
  if (server->state() == ServerReport::SERVING || rpc::IsOpen(status)) return;
  server->set_trouble(Printable(status.detail().empty() ? status.phase() : status.detail()));
}

}  // namespace

void ObserveServers(rpc::StatusPoller* poller, MachineReport* machine) {
  rpc::StorageQuery storage{.method = rpc::kStorageStatusMethod};
  storage.request.set_pg(0);
  Questions questions(poller);
  for (ServerReport& server : *machine->mutable_servers()) {
    if (server.state() == ServerReport::STOPPED) continue;
    if (server.kind() == ServerReport::STORAGE) {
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
