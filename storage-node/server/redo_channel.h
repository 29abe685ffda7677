// RedoChannel: batches of writers over sockets of our own, and their acknowledgements.
//
// One thread reads, checks and steps the segments, and while the disk is quick it also writes,
// syncs and acknowledges (committer.h). A peer that does not read its acknowledgements is not read
// from either. Internal to server/.
#pragma once

#include <memory>
#include <mutex>

#include "common/channel/loop.h"
#include "common/rpc/tls_context.h"
#include "storage-node/server/page_channel.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

class RedoChannel {
 public:
  // By TLS, if that is on; then for writers with a certificate alone.
  // `pages` takes the connections that ask for it, and is ended after this one.
  RedoChannel(StorageNode* node, PageChannel* pages)
      : node_(node),
        pages_(pages),
        tls_(rpc::TlsContextInUse()),
        loop_(std::make_unique<channel::Loop>()) {}

  // Owns the socket.
  void Take(int fd);
  // Ends all connections, and takes no more.
  void EndAll();
  size_t open_connections();

 private:
  StorageNode* const node_;
  PageChannel* const pages_;
  const std::shared_ptr<rpc::TlsContext> tls_;  // null: plain
  std::mutex mutex_;
  std::unique_ptr<channel::Loop> loop_;  // guarded by mutex_; null: it is over
};

}  // namespace sextant::storage
