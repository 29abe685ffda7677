// PagePrefetcher: fetches the pages of one copy, and asks for the following ones meanwhile. The
// peer, the link and this node then work at the same time.
//
// A reply that was asked for ahead is used only if the copy then makes the same request of the same
// peer, so a wrong guess costs bandwidth and nothing else. Internal to server/.
//
// Thread-safety: the gossip thread only. The destructor waits for the calls that are under way.
#pragma once

#include <atomic>
#include <list>
#include <string>

#include "absl/status/statusor.h"
#include "common/protocol/storage_messages.h"
#include "common/run/thread.h"
#include "storage-node/segment/copy_window.h"
#include "storage-node/server/peer_calls.h"

namespace sextant::storage {

class PagePrefetcher {
 public:
  // `peers` outlives it.
  explicit PagePrefetcher(PeerCalls* peers) : peers_(*peers) {}
  ~PagePrefetcher();

  absl::StatusOr<protocol::CopyPagesReply> Fetch(const std::string& peer,
                                                 const protocol::CopyPagesRequest& request);
  // Gives up what was asked for ahead, if that is of `segment`. It does not wait for it.
  void Forget(SegmentId segment);

 private:
  struct Call {
    protocol::CopyPagesRequest request;
    absl::StatusOr<protocol::CopyPagesReply> reply;
    absl::Duration took;
    std::atomic<bool> is_over = false;
    run::Thread thread;
  };

  absl::Status Begin(const protocol::CopyPagesRequest& request);
  void AskAhead(protocol::CopyPagesRequest next);
  void Abandon();

  PeerCalls& peers_;
  std::string peer_;       // of the calls in ahead_
  std::list<Call> ahead_;  // in the order of their pages
  std::list<Call> abandoned_;
  CopyWindow window_;
};

}  // namespace sextant::storage
