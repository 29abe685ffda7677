// ChangeStream: the row changes of a cluster's SQL database, commit by commit.
//
//   client::ChangeStream stream({"10.0.0.1:7200"}, {.from_position = stored_position});
//   absl::Status status = stream.Run(listener);
//
// It derives them from the log in this process, and follows failovers. It needs an admin's login,
// and a program that uses it links SQLite. docs/guides/changes.md is the manual.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/volume_types.h"
#include "sql/changes/change.h"

namespace sextant::client {

struct ChangeOptions {
  // Begins after this commit; by default after the newest. An LSN must be a commit's, or 0.
  Moment from = {};
  // Ends with the last commit at or before this; by default never.
  Moment to = {};
  // First tells all tables and rows as of `from`, as one commit.
  bool copy = false;
  std::set<std::string> tables = {};  // empty: all
  std::string name = "client";        // in the cluster's status
  // How long it may look for a node.
  absl::Duration patience = absl::Seconds(30);
  // In place of an LSN in `from` or `to`: what OnPositionText or OnShardPosition has given.
  std::string from_position = {}, to_position = {};
  // In place of `to`: ends with the commit that is the newest at the start.
  bool ends_with_newest = false;
};

// Each commit that changes something is OnBegin, its changes, and OnCommit. An error of any method
// ends the stream with that error. With several shards, `lsn` is the sum of their LSNs, and
// RowChange::keys is null.
class ChangeListener : public changes::ChangeSink {
 public:
  virtual absl::Status OnBegin(uint64_t /*lsn*/) { return absl::OkStatus(); }
  // A stream from `lsn` continues behind this commit. No time: the log does not record it.
  virtual absl::Status OnCommit(uint64_t lsn, std::optional<absl::Time> time) = 0;
  // Nothing more is to be told through `lsn`, so a stream may begin there too. Comes at the start,
  // and about once a second while commits pass that tell nothing.
  virtual absl::Status OnPosition(uint64_t /*lsn*/) { return absl::OkStatus(); }
  // The stream may now wait for the cluster: the time to flush. Also comes while it is idle.
  virtual absl::Status OnPause() { return absl::OkStatus(); }
  // With several shards, it precedes each OnCommit and OnPosition. A stream continues there from
  // `position`, and not from their `lsn`.
  virtual absl::Status OnShardPosition(const std::string& /*position*/) { return absl::OkStatus(); }
  // It precedes each OnCommit and OnPosition, with or without shards. Unlike an LSN, `position`
  // names its volume, so a stream of another volume refuses it.
  virtual absl::Status OnPositionText(const std::string& /*position*/) { return absl::OkStatus(); }
};

class ChangeTeller;

class ChangeStream {
 public:
  // `endpoints`, HOST:PORT of at least one compute node, of any shard.
  ChangeStream(const std::vector<std::string>& endpoints, ChangeOptions options);
  ~ChangeStream();

  // For `sextant changes --archive`: tells commits that the cluster no longer keeps. Each shard
  // calls it on a thread of its own.
  using TellPast = std::function<absl::Status(uint64_t volume, ChangeTeller& teller)>;

  // Calls the listener on this thread, and returns OK at options.to. After an error, a commit
  // without OnCommit is incomplete and must be dropped.
  //   OUT_OF_RANGE         the cluster no longer keeps the position
  //   FAILED_PRECONDITION  the position is not in the volume's history, or there is no database
  //   UNAVAILABLE          no writer was found in time
  //   DATA_LOSS            the database is damaged
  absl::Status Run(ChangeListener& listener, const TellPast& tell_past = {});
  // From any thread: ends Run with CANCELLED, at the latest when a call to a node has returned.
  void Cancel();

 private:
  class Live;
  const ChangeOptions options_;
  const std::unique_ptr<Live> live_;
};

}  // namespace sextant::client
