// See grpc_parent.h.
#include "compute-node/branch/grpc_parent.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "client/admin/branches.h"
#include "client/database_list.h"
#include "common/base/status.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status.h"
#include "common/rpc/unlimited_channel.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "common/run/worker_pool.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::compute {
namespace {

// Each call takes one of the 64 scans that a node serves at a time, and a parent may have many
// branches.
constexpr int kParentCalls = 4;
// A node that hangs must leave time to ask its successor.
constexpr absl::Duration kParentCallTimeout = absl::Seconds(4);
constexpr absl::Duration kParentRetryInterval = absl::Milliseconds(50);

class GrpcParent final : public ParentVolume {
 public:
  GrpcParent(std::string hold, volume::BranchOrigin origin, std::string databases_file)
      : hold_(std::move(hold)), origin_(std::move(origin)), file_(std::move(databases_file)) {}
  ~GrpcParent() override { Shutdown(); }

  void Read(ParentRead read, Done done) override {
    std::unique_lock lock(mutex_);
    if (is_shut_down_) {
      lock.unlock();
      return done(absl::UnavailableError("this node is shutting down"));
    }
    pool_.Post([this, read = std::move(read), done = std::move(done)] { done(AskAll(read)); });
  }

  absl::Status Release() override {
    const absl::StatusOr<std::vector<std::string>> nodes = ListNodes();
    return absl::IsNotFound(nodes.status()) ? absl::OkStatus()
           : nodes.ok() ? admin::ReleaseParent(*nodes, hold_, absl::ZeroDuration())
                        : nodes.status();
  }

  void Shutdown() override {
    {
      const std::lock_guard lock(mutex_);
      is_shut_down_ = true;
      for (grpc::ClientContext* call : calls_) call->TryCancel();
    }
    pool_.Stop();
  }

 private:
  absl::StatusOr<std::vector<std::string>> ListNodes() const {
    ASSIGN_OR_RETURN(const std::vector<client::DatabaseEntry> list,
                     client::ReadDatabaseList(file_));
    const auto entry = std::ranges::find(list, origin_.parent, &client::DatabaseEntry::name);
    if (entry == list.end()) return absl::NotFoundError("the cluster does not list it");
    return entry->nodes;
  }

  absl::StatusOr<ParentPages> AskAll(const ParentRead& read) {
    absl::StatusOr<ParentPages> answer;
    do {
      answer = AskEachOnce(read);
      if (answer.ok()) return answer;
      if (absl::IsOutOfRange(answer.status()) || absl::IsDataLoss(answer.status())) {
        return absl::DataLossError(Text("this branch lacks pages that ", origin_.parent,
                                        " no longer has as of LSN ", origin_.lsn,
                                        ": drop the branch, and create it again"));
      }
      if (absl::IsCancelled(answer.status())) break;
      run::Pause(kParentRetryInterval);
    } while (run::Now() < read.deadline);
    return absl::UnavailableError(Text("this branch still needs its parent ", origin_.parent,
                                       ", which does not answer: ", answer.status().message()));
  }

  // The node that answered last comes first. A reader's refusal says the least.
  absl::StatusOr<ParentPages> AskEachOnce(const ParentRead& read) {
    std::unique_lock lock(mutex_);
    if (is_shut_down_) return absl::CancelledError("this node is shutting down");
    const std::string last = writer_;
    lock.unlock();
    absl::StatusOr<ParentPages> answer = absl::FailedPreconditionError("it has no writer");
    if (!last.empty()) answer = Ask(last, read);
    if (answer.ok()) return answer;
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ListNodes());
    for (const std::string& node : nodes) {
      if (node == last) continue;
      absl::StatusOr<ParentPages> other = Ask(node, read);
      if (other.ok() || absl::IsOutOfRange(other.status())) return other;
      if (absl::IsFailedPrecondition(answer.status())) answer = other.status();
    }
    return answer;
  }

  absl::StatusOr<ParentPages> Ask(const std::string& node, const ParentRead& read) {
    v1::ReadForBranchRequest request;
    request.set_volume(origin_.volume.value());
    request.set_read_point(origin_.lsn.value());
    request.set_first_page(read.first.value());
    for (const PageNo page : read.pages) request.add_pages(page.value());
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kParentCallTimeout));

    std::unique_lock lock(mutex_);
    if (is_shut_down_) return absl::CancelledError("this node is shutting down");
    std::shared_ptr<grpc::Channel>& known = channels_[node];
    if (known == nullptr) known = rpc::ChannelToNode(node, rpc::DialUnlimited);
    const auto stub = v1::VolumeService::NewStub(known);
    calls_.insert(&context);
    lock.unlock();
    v1::ReadForBranchResponse response;
    const auto stream = stub->ReadForBranch(&context, request);
    const bool has_response = stream->Read(&response);
    const absl::Status status = rpc::FromGrpc(stream->Finish(), node);
    lock.lock();
    calls_.erase(&context);
    if (status.ok()) writer_ = node;
    lock.unlock();

    RETURN_IF_ERROR(status);
    if (!has_response) return absl::UnavailableError("its answer is empty");
    ParentPages found{.next = PageNo(response.next_page()),
                      .database_pages = response.database_pages(),
                      .vdl = Lsn(response.vdl())};
    for (auto& [page, bytes] : *response.mutable_pages()) found.pages[PageNo(page)].swap(bytes);
    return found;
  }

  const std::string hold_;
  const volume::BranchOrigin origin_;
  const std::string file_;

  std::mutex mutex_;  // of what follows
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;
  std::string writer_;
  std::set<grpc::ClientContext*> calls_;
  bool is_shut_down_ = false;
  // With a limit on its queue, the pool starts no further threads.
  run::WorkerPool pool_{"parent-reads", kParentCalls, /*max_queued=*/1};
};

}  // namespace

std::shared_ptr<ParentVolume> MakeGrpcParent(const std::string& branch, volume::BranchOrigin origin,
                                             std::string databases_file) {
  std::string hold = origin.HoldOf(branch);
  return std::make_shared<GrpcParent>(std::move(hold), std::move(origin),
                                      std::move(databases_file));
}

}  // namespace sextant::compute
