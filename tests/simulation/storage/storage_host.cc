// See storage_host.h.
#include "tests/simulation/storage/storage_host.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "storage-node/segment/epoch_fence.h"
#include "storage-node/store/journal/journaled_store.h"
#include "tests/simulation/network/await_call.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kRestart = absl::Milliseconds(50);
constexpr int kStorePageAfterRecords = 4;

bool IsDoubted(const protocol::SegmentStatus& status) {
  return status.may_have_had > status.scl && !status.is_damaged;
}

}  // namespace

// Another node, as gossip asks it.
class StorageHost::Peer final : public storage::PeerNode {
 public:
  Peer(StorageHost* self, StorageHost* peer) : self_(*self), peer_(*peer) {}

  absl::StatusOr<protocol::ReadLogReply> ReadLog(const protocol::ReadLogRequest& request) override {
    protocol::ReadLogRequest smaller = request;
    smaller.max_bytes = std::min(request.max_bytes, self_.world_.plan->max_log_read_bytes);
    return Call(&StorageHost::ReadLog, smaller);
  }
  absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const protocol::CopyPagesRequest& request) override {
    self_.sim_.Count(Rare::kRebuildBegun);
    protocol::CopyPagesRequest smaller = request;
    smaller.max_bytes = std::min(request.max_bytes, self_.world_.plan->max_copy_bytes);
    return Call(&StorageHost::CopyPages, smaller);
  }
  absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const protocol::ReadPagesRequest& request) override {
    return Call(&StorageHost::ReadPages, request);
  }

 private:
  template <typename Request, typename Reply>
  absl::StatusOr<Reply> Call(void (StorageHost::*serve)(const Request&, Network::Answer<Reply>),
                             const Request& request) {
    return AwaitCall<Reply>(self_.world_.network, self_.process_, peer_.process_,
                            self_.world_.plan->patience,
                            [peer = &peer_, serve, request](auto answer) {
                              (peer->*serve)(request, std::move(answer));
                            });
  }

  StorageHost& self_;
  StorageHost& peer_;
};

StorageHost::StorageHost(World world, NodeNo node, volume::Member member)
    : sim_(*world.sim),
      world_(std::move(world)),
      node_(node),
      member_(std::move(member)),
      process_(sim_.AddProcess()),
      disk_(&sim_, world_.observer, node) {
  world_.streams->AddServer(process_, this);
}

// --- life

void StorageHost::Start() {
  SEXTANT_CHECK(!is_up());
  if (switched_off_ > 0) return;
  disk_.Boot();
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  running_ = std::make_unique<Running>();
  life_->Run([this] { Open(); });
}

void StorageHost::SwitchOff() {
  ++switched_off_;
  if (is_up()) Kill(/*power_lost=*/true);
}

void StorageHost::SwitchOn() {
  --switched_off_;
  Start();
}

std::unique_ptr<storage::SegmentStore> StorageHost::OpenStore() {
  auto store = std::make_unique<Store>(&sim_, &disk_);
  running_->store = store.get();
  std::optional<storage::JournalOptions> journal = world_.plan->journal;
  if (!journal.has_value()) return store;
  journal->scheduler = running_->scheduler;
  std::unique_ptr<storage::JournalFiles> files = store->JournalFiles();
  const storage::JournalContents contents = storage::ReadJournal(files.get()).value();
  found_unreadable_end_ = contents.IsEndUnreadable();
  return storage::OpenJournaledStore(*journal, std::move(files), contents, std::move(store))
      .value();
}

void StorageHost::Restore(const Snapshot& snapshot, bool is_noticed) {
  SwitchOff();
  disk_.Restore(snapshot.disk);
  lineage_ = {.content = snapshot.lineage, .is_copy = is_noticed};
  SwitchOn();
}

storage::LineageFile StorageHost::OpenLineage() {
  storage::LineageFile file = lineage_;
  if (!world_.plan->keeps_lineage) return file;
  file.write = [this](std::string_view bytes) {
    const bool is_full = lineage_.content && disk_.plan.fill_one_in > 0 && sim_.rng.OneIn(10);
    if (Life::IsOver() || is_full) return absl::ResourceExhaustedError("simulated disk: no room");
    lineage_ = {.content = std::string(bytes)};
    return absl::OkStatus();
  };
  return file;
}

// Nothing of it waits: the node is up when this returns.
void StorageHost::Open() {
  running_->scheduler = std::make_shared<storage::Scheduler>(world_.plan->pace);
  auto node = storage::StorageNode::Open({.node = member_.node,
                                          .zone = member_.zone,
                                          .store_page_after_records = kStorePageAfterRecords,
                                          .upkeep = world_.plan->upkeep,
                                          .read_lease = world_.plan->read_lease,
                                          .copies_keep_history = world_.plan->copies_keep_history,
                                          .lineage = OpenLineage(),
                                          .scheduler = running_->scheduler},
                                         OpenStore(), [this](const absl::Status&) { EndItself(); });
  SEXTANT_CHECK(node.ok()) << node.status().ToString();
  running_->node = *std::move(node);
  running_->store->EndStart();
  running_->store->WatchCollection(
      [node = running_->node.get()] { return node->counters().collect_failures; });
  running_->store->WatchDamage([node = running_->node.get()] {
    return std::ranges::any_of(node->Status().segments, &protocol::SegmentStatus::is_damaged);
  });
  const std::vector<protocol::SegmentStatus> segments = Statuses();
  for (const protocol::SegmentStatus& segment : segments) {
    if (segment.is_damaged) sim_.Count(Rare::kDamageFoundAtStart);
  }
  world_.observer->NodeStarted(node_, segments);
  storage::GossipRunnerOptions gossip = world_.plan->gossip;
  gossip.remote_peers = Peers(remote_);
  running_->gossip =
      std::make_unique<storage::GossipRunner>(running_->node.get(), Peers(world_.nodes), gossip);
}

storage::PeerNodes StorageHost::Peers(const StorageHosts* nodes) {
  storage::PeerNodes peers;
  if (nodes == nullptr) return peers;
  for (const auto& host : *nodes) {
    peers[host->member().node] = std::make_shared<Peer>(this, host.get());
  }
  return peers;
}

void StorageHost::EndItself() {
  if (Life::IsOver()) return;
  sim_.loop.After(absl::ZeroDuration(), kWorld, [this, life = sim_.loop.life(process_)] {
    if (is_up() && sim_.loop.life(process_) == life) Kill(/*power_lost=*/false);
  });
  sim_.loop.After(kRestart, kWorld, [this] {
    if (!is_up()) Start();
  });
  // A process answers nobody once it has ended itself. What was asked of it is given up after this,
  // so all that it still does must have been asked by then.
  run::Pause(absl::Seconds(10));
}

void StorageHost::Kill(bool power_lost) {
  SEXTANT_CHECK(is_up());
  CountWhatItDid();
  was_in_doubt_ = std::ranges::any_of(Statuses(), IsDoubted) || disk_.IsEndUnreadable();
  sim_.loop.Kill(process_);
  life_->End([this] {
    running_->gossip = nullptr;
    running_->streams.clear();
    running_->errands.AwaitAll();
    running_->node = nullptr;
  });
  running_ = nullptr;
  life_ = nullptr;
  disk_.ProcessDied();
  if (power_lost) disk_.PowerLost();
  world_.streams->ProcessDied(process_);
}

// The frame of a doubt without a bound may be found again at the next start.
bool StorageHost::IsInDoubt() const {
  if (!is_up()) return was_in_doubt_ && !disk_.IsEmpty();
  return found_unreadable_end_ || std::ranges::any_of(Statuses(), IsDoubted);
}

void StorageHost::CountWhatItDid() {
  running_->store->CountInterrupted();
  const storage::GossipCounters gossip = running_->gossip->counters();
  const storage::StorageNodeCounters node = running_->node->counters();
  if (gossip.records > 0) sim_.Count(Rare::kGossipFilledHole);
  if (gossip.rebuilds > 0) sim_.Count(Rare::kRebuildFinished);
  if (gossip.repaired_pages > 0) sim_.Count(Rare::kPageRepaired);
  if (node.damaged_batches > 0) sim_.Count(Rare::kDamageFoundAtWork);
  if (running_->scheduler->delayed() > absl::ZeroDuration()) sim_.Count(Rare::kWritersSlowed);
  if (node.collect_failures > 0) sim_.Count(Rare::kCollectMetDamage);
}

// --- calls

void StorageHost::GetStatus(Network::Answer<protocol::NodeStatus> answer) {
  Do([this, answer] {
    protocol::NodeStatus status = running_->node->Status();
    if (disk_.HungFor() >= world_.plan->stuck_after) status.stuck = {"disk"};
    answer(std::move(status));
  });
}

void StorageHost::RaiseEpoch(const protocol::RaiseEpochRequest& request,
                             Network::Answer<protocol::SegmentStatus> answer) {
  const auto done = [this, request, answer](absl::StatusOr<protocol::SegmentStatus> reply) {
    if (Life::IsOver()) return;
    if (absl::IsResourceExhausted(reply.status())) sim_.Count(Rare::kRaiseRefusedForRoom);
    if (reply.ok() && reply->is_damaged) sim_.Count(Rare::kRecoveryMetDamage);
    if (!absl::IsNotFound(reply.status())) world_.observer->RaiseAnswered(node_, request, reply);
    answer(std::move(reply));
  };
  Do([this, request, done] { running_->node->RaiseEpoch(request, done); });
}

void StorageHost::CreateSegment(const protocol::CreateSegmentRequest& request,
                                Network::Answer<protocol::SegmentStatus> answer) {
  Do([this, request, answer] { answer(running_->node->CreateSegment(request)); });
}

void StorageHost::CreateSegments(const std::vector<protocol::CreateSegmentRequest>& requests,
                                 Network::Answer<protocol::SegmentReplies> answer) {
  Do([this, requests, answer] { answer(running_->node->CreateSegments(requests)); });
}

void StorageHost::DropSegment(const protocol::DropSegmentRequest& request,
                              Network::Answer<protocol::DropSegmentReply> answer) {
  Do([this, request, answer] {
    const absl::Status status = running_->node->DropSegment(request);
    if (!status.ok()) return answer(status);
    answer(protocol::DropSegmentReply());
  });
}

void StorageHost::ReadLog(const protocol::ReadLogRequest& request,
                          Network::Answer<protocol::ReadLogReply> answer) {
  Do([this, request, answer] {
    std::vector<volume::Truncation> known;
    for (const protocol::SegmentStatus& segment : running_->node->Status().segments) {
      if (segment.segment == request.segment) known = segment.truncations;
    }
    auto reply = running_->node->ReadLog(request);
    if (Life::IsOver()) return;
    if (absl::IsOutOfRange(reply.status())) sim_.Count(Rare::kLogAskedForIsCollected);
    if (reply.ok()) world_.observer->LogServed(node_, request, *reply, known);
    answer(std::move(reply));
  });
}

void StorageHost::ReadPages(const protocol::ReadPagesRequest& request,
                            Network::Answer<protocol::ReadPagesReply> answer) {
  Do([this, request, answer] {
    auto reply = running_->node->ReadPages(request);
    if (Life::IsOver()) return;
    if (absl::IsDataLoss(reply.status())) sim_.Count(Rare::kReadMetDamagedBase);
    answer(std::move(reply));
  });
}

void StorageHost::CopyPages(const protocol::CopyPagesRequest& request,
                            Network::Answer<protocol::CopyPagesReply> answer) {
  Do([this, request, answer] { answer(running_->node->CopyPages(request)); });
}

// --- streams

void StorageHost::StreamOpened(StreamId stream) {
  Do([this, stream] {
    running_->streams[stream] =
        running_->node->OpenStream([this, stream](std::vector<protocol::AppendAck> acks) {
          if (Life::IsOver()) return;
          // Checkers compare an acknowledgement with the disk of that moment. A delayed one tells
          // of an earlier moment, as one that is late in the network does.
          const bool may_be_delayed = running_->scheduler->delayed() > absl::ZeroDuration();
          for (const protocol::AppendAck& ack : acks) {
            if (!may_be_delayed) world_.observer->AckLeft(node_, ack);
            world_.streams->Ack(stream, ack);
          }
        });
  });
}

void StorageHost::StreamEnded(StreamId stream) {
  Do([this, stream] { running_->streams.erase(stream); });
}

void StorageHost::BatchArrived(StreamId stream, std::shared_ptr<const std::string> bytes) {
  const auto found = running_->streams.find(stream);
  if (found == running_->streams.end()) return;
  CountLate(*bytes);
  Do([&] { found->second->Append(std::move(bytes)); });
}

void StorageHost::ProbeArrived(StreamId stream, const protocol::EpochProbe& probe) {
  if (!running_->streams.contains(stream)) return;
  Do([&] { world_.streams->Answer(stream, running_->node->AnswerProbe(probe)); });
}

// Batches of writers that were succeeded.
void StorageHost::CountLate(const std::string& batch) {
  const absl::StatusOr<log::BatchView> view = log::DecodeBatch(batch);
  if (!view.ok()) return;
  const auto files = disk_.image().find({view->header.volume, view->header.pg});
  if (files == disk_.image().end() || !files->second.state) return;
  const storage::SegmentState& state = *files->second.state;
  if (view->header.epoch < state.epoch) sim_.Count(Rare::kLateWriteRefused);
  const bool is_annulled = std::ranges::any_of(view->entries, [&](const auto& entry) {
    const log::RecordHeader& header = entry.record.header;
    return storage::IsAnnulled(state.truncations, header.lsn, header.epoch);
  });
  if (is_annulled) sim_.Count(Rare::kLateRecordAnnulled);
}

}  // namespace sextant::simulation
