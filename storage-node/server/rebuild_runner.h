// RebuildRunner: the driver of Rebuild (storage-node/segment/rebuild.h). It fetches pages, stores
// them as finished tables, reads them back, and starts the log.
//
// It has one unfinished table, so it works best if one segment is served until it is whole.
// Internal to server/.
//
// Thread-safety: the gossip thread only.
#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/segment/catch_up_meter.h"
#include "storage-node/segment/gossip.h"
#include "storage-node/segment/rebuild.h"
#include "storage-node/server/page_prefetcher.h"
#include "storage-node/server/peer_calls.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

// The state of one segment that lacks something.
struct CatchUp {
  Gossip gossip;
  Rebuild rebuild;
  CatchUpMeter meter;
  PeerSearch search;
  // The budget covers only what was missing at first. The writer would have sent the rest anyway,
  // and a segment that paid for it could never overtake a load above the budget.
  Lsn missed_through;
};

// What one step of a catch-up has done.
struct CatchUpStep {
  bool has_advanced = false;
  uint64_t charged_bytes = 0;
  Lsn scl = {};  // if log was appended
};

struct TableSizes {
  // A smaller reply does not begin a table, and goes through the store's memtable.
  uint64_t least_bytes = 128 << 10;
  // Of pages. It is a little below the size at which the store would begin a second table.
  uint64_t most_bytes = 56 << 20;
};

class RebuildRunner {
 public:
  // All pointers outlive it.
  RebuildRunner(StorageNode* node, PeerCalls* peers, GossipCounters* counters, TableSizes sizes)
      : node_(*node), peers_(*peers), counters_(*counters), sizes_(sizes), prefetcher_(peers) {}

  // `catch_up` stays valid until its segment is forgotten.
  CatchUpStep Serve(const protocol::SegmentStatus& status, uint64_t request_bytes,
                    CatchUp* catch_up);
  // The segment's rebuild is over.
  void Forget(SegmentId segment);

 private:
  struct Table {
    std::unique_ptr<PageRun> run;  // null: there is none
    Rebuild* rebuild = nullptr;
    Rebuild::Ask first = {};
    uint64_t bytes = 0;
  };

  CatchUpStep CopyPages(const protocol::SegmentStatus& status, const Rebuild::Ask& ask,
                        CatchUp* catch_up);
  absl::Status RaiseReadFloor(const protocol::SegmentStatus& status, Lsn read_point);
  bool Store(const Rebuild::Ask& ask, const protocol::CopyPagesReply& reply, uint64_t bytes,
             Rebuild* rebuild);
  bool EndTable(absl::Status outcome);
  bool ReadBack(const protocol::SegmentStatus& status, const Rebuild::ReadBack& what,
                CatchUp* catch_up);
  bool Finish(SegmentId segment, const Rebuild::Finish& finish, Rebuild* rebuild);

  StorageNode& node_;
  PeerCalls& peers_;
  GossipCounters& counters_;
  const TableSizes sizes_;
  PagePrefetcher prefetcher_;
  Table table_;
};

}  // namespace sextant::storage
