// ReaderFeed: the writer's end of the redo streams that readers follow. redo/followers.h decides
// what each reader gets next.
//
// The feed has a thread of its own, so a commit pays only a wake-up for the readers. A round on
// that thread plans the messages with the volume's mutex, encodes them without, and takes the mutex
// again to record what is sent.
//
// Thread-safety: the volume's mutex guards its state, except the encoder, which only the feed's
// thread uses. Streams are called without the mutex.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/run/periodic_task.h"
#include "compute-node/redo/followers.h"
#include "compute-node/redo/redo_ring.h"
#include "compute-node/volume/commit_history.h"
#include "compute-node/volume/mtr_encoder.h"
#include "compute-node/volume/read_holds.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

// One reader's stream, as a transport has it. Calls come from one thread at a time and must not
// block, nor call the volume.
class RedoFollower {
 public:
  virtual ~RedoFollower() = default;
  // The next one comes only after ReaderFeed::FollowerSent.
  virtual void Send(protocol::FollowMessage message) = 0;
  // The last call.
  virtual void End(absl::Status why) = 0;
};

class ReaderFeed {
 public:
  ReaderFeed(WriterState* state, Followers* followers, const RedoRing* ring,
             const CommitHistory* history, ReadHolds* holds, const PageCache* cache);

  // --- For transports, without the mutex.
  // `follower` is given messages until it is ended. Errors are those of CheckOpen and
  // Followers::Add.
  absl::StatusOr<FollowerId> Follow(const protocol::FollowHello& hello,
                                    std::shared_ptr<RedoFollower> follower);
  void FollowerProgressed(FollowerId id, const protocol::FollowProgress& progress);
  // The last message has left, and the stream can take another.
  void FollowerSent(FollowerId id);
  // The reader is gone. Only a call that has already begun still reaches its stream.
  void StopFollowing(FollowerId id);

  // --- For the volume, without the mutex.
  void Start();
  void Wake() { task_.WakeNow(); }
  // Stops the thread and ends all streams.
  void Shutdown();

  // --- With the mutex.
  // Whether there are readers, and VDL has moved since the last call that returned true.
  // Other news, such as a change of members, goes out with the next idle round.
  bool HasNews();
  std::vector<FollowerStatus> Status() const;

 private:
  struct Outgoing;

  // Returns the pause before the next round; zero if it sent nothing.
  absl::Duration RunRound();
  void EndAllStreams(const absl::Status& why);
  void Encode(Outgoing* out);
  // With the mutex.
  RedoFeedState FeedState() const;
  void AdvanceShape(Instant now);
  std::vector<Outgoing> PlanMessages();
  void AddHeaders(Outgoing* out) const;
  void RecordMessage(Outgoing* out);

  WriterState& state_;
  Followers& followers_;
  const RedoRing& ring_;
  const CommitHistory& history_;
  ReadHolds& holds_;
  const PageCache& cache_;

  std::map<FollowerId, std::shared_ptr<RedoFollower>> streams_;
  std::vector<std::shared_ptr<RedoFollower>> replaced_;  // the feed's thread ends them
  uint64_t next_id_ = 1;
  // Of the last shape that was news to readers.
  uint64_t shape_version_ = 0;
  uint32_t shape_groups_ = 0;
  Instant next_shape_at_;
  Lsn woken_at_;  // VDL
  MtrEncoder encoder_;
  run::PeriodicTask task_;
};

}  // namespace sextant::compute
