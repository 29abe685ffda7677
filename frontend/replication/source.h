// Source: what MySQL's replication protocol needs of a compute node.
//
// Calls may block. UNAVAILABLE, DEADLINE_EXCEEDED and RESOURCE_EXHAUSTED pass, and make a replica
// reconnect. Any other error stops it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/protocol/redo_messages.h"
#include "sql/changes/page_view.h"
#include "sql/session/client_session.h"

namespace sextant::replication {

struct Commit {
  std::shared_ptr<const protocol::RedoMtr> redo;
  absl::Time time;
};

// Of the history that a node has.
struct Extent {
  VolumeId volume;
  uint32_t page_bytes = 0;
  Lsn oldest, newest;             // read points
  bool may_lag = false;           // another node may have newer commits
  bool has_32_bit_files = false;  // --binlog-file-numbers
};

// For the status and the metrics, and for the node that keeps the consumer's position.
struct Progress {
  Lsn sent;
  Lsn file;         // with the last events that were sent; the consumer may resume in it
  Lsn unconfirmed;  // the same for the first events that it may not have processed yet
  std::optional<absl::Time> unsent_since;  // of the oldest commit that is not sent yet
  uint64_t sent_bytes = 0, misfits = 0;
};

// The pages and the durable commits from one read point on. It keeps them until it is destroyed.
// For one thread at a time.
class Feed : public changes::PageSource {
 public:
  // The next commits, or none after `wait`. The first may lie at or before the LSN that was asked
  // for. UNAVAILABLE: also if there are none and the node has lost touch with the writer.
  virtual absl::StatusOr<std::vector<Commit>> Next(absl::Duration wait) = 0;
  // Lets go of what lies before this commit, unless the last report needs it.
  virtual absl::Status Hold(Lsn commit) = 0;
  virtual void Report(const Progress& progress) = 0;
};

struct FeedRequest {
  Lsn after;
  sql::SessionClient client;
  std::string consumer;  // its name in the status; empty: it only reads pages, and is not listed
  // Makes the owner destroy the feed soon. Called on any thread, and must not block.
  std::function<void()> disconnect;
};

// Thread-safe.
class Source {
 public:
  virtual ~Source() = default;
  // Never blocks. {0}: it is not known yet, or there is none.
  virtual VolumeId volume() = 0;
  // Never blocks. False: with shards, and in binlog mode.
  virtual bool has_binlog() const = 0;
  virtual const std::string& database() const = 0;
  virtual bool makes_misfits_null() const = 0;
  virtual absl::StatusOr<Extent> GetExtent() = 0;
  virtual absl::StatusOr<std::unique_ptr<Feed>> Open(FeedRequest request) = 0;
};

}  // namespace sextant::replication
