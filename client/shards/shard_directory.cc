// See shard_link.h: ShardDirectory.
#include <utility>

#include "client/shards/listed_directory.h"
#include "client/shards/shard_link.h"
#include "common/base/status.h"
#include "sql/shard/step_statement.h"

namespace sextant::client {
namespace {

// Each is a session on its shard, and counts against --sql-max-sessions there.
constexpr size_t kMaxIdleLinks = 32;
constexpr absl::Duration kAskTimeout = absl::Seconds(1);
constexpr int kKeeperThreads = 4;  // the pool starts more when all are busy for long

}  // namespace

ShardDirectory::MakeFinder ShardDirectory::OverNetwork(FindNodes find_nodes) {
  return [find = std::move(find_nodes)](
             VolumeId volume) -> absl::StatusOr<std::shared_ptr<NodeFinder>> {
    ASSIGN_OR_RETURN(std::vector<std::string> nodes, find(volume));
    return std::make_shared<ListedDirectory>(std::move(nodes),
                                             [find, volume] { return find(volume); });
  };
}

std::unique_ptr<ShardLink> ShardDirectory::TakeIdle(VolumeId volume) {
  const std::lock_guard lock(mutex_);
  std::vector<std::unique_ptr<ShardLink>>& idle = volumes_[volume].idle;
  if (idle.empty()) return nullptr;
  std::unique_ptr<ShardLink> link = std::move(idle.back());
  idle.pop_back();
  return link;
}

absl::StatusOr<std::unique_ptr<ShardLink>> ShardDirectory::Take(VolumeId volume) {
  if (std::unique_ptr<ShardLink> link = TakeIdle(volume)) return link;
  std::unique_lock lock(mutex_);
  Known& known = volumes_[volume];
  if (known.finder == nullptr) {
    lock.unlock();
    ASSIGN_OR_RETURN(std::shared_ptr<NodeFinder> finder, make_finder_(volume));
    lock.lock();
    if (known.finder == nullptr) known.finder = std::move(finder);
  }
  return std::make_unique<ShardLink>(volume, known.finder, before_connect_);
}

void ShardDirectory::GiveBack(std::unique_ptr<ShardLink> link) {
  if (link->is_broken() || link->in_transaction()) return;
  link->NoteIdle();
  const std::lock_guard lock(mutex_);
  std::vector<std::unique_ptr<ShardLink>>& idle = volumes_[link->volume()].idle;
  if (idle.size() < kMaxIdleLinks) idle.push_back(std::move(link));
}

absl::StatusOr<shard::Decisions> ShardDirectory::AskHome(VolumeId volume) {
  ASSIGN_OR_RETURN(std::unique_ptr<ShardLink> link, Take(volume));
  link->Start(
      {.statements = {shard::ToStatement({{.kind = shard::Step::kAsk}})}, .timeout = kAskTimeout},
      kAskTimeout);
  const shard::Reply reply = link->Receive();
  GiveBack(std::move(link));
  if (reply.error.has_value()) return absl::Status(reply.error->code, reply.error->message);
  const std::optional<shard::Answer> answer =
      reply.results.empty() ? std::nullopt : shard::ParseAnswer(reply.results[0].rows);
  if (!answer.has_value()) return absl::InternalError("the home's answer is malformed");
  return answer->decisions;
}

run::WorkerPool* ShardDirectory::keepers() {
  const std::lock_guard lock(mutex_);
  if (keepers_ == nullptr) keepers_ = std::make_unique<run::WorkerPool>("keeper", kKeeperThreads);
  return keepers_.get();
}

}  // namespace sextant::client
