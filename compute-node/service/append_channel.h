// AppendChannel: pipelines of appends over sockets of our own, a connection each, at gRPC's port.
//
// The thread that reads the acknowledgements of storage nodes reads these connections too. It
// appends, sends the redo and answers the client without a hand-off.
// Thread-safety: all methods from any thread but the loop's.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "common/channel/loop.h"
#include "common/rpc/tls_context.h"
#include "common/run/thread.h"
#include "compute-node/service/volume_service.h"

namespace sextant::server {

class AppendChannel {
 public:
  // By TLS, if that is on. From now on `service` announces the channel.
  AppendChannel(VolumeService* service, std::shared_ptr<channel::Loop> loop);
  ~AppendChannel() { EndAll(); }
  AppendChannel(const AppendChannel&) = delete;

  // Owns the socket, whose prefix (channel::kAppendChannelPrefix) has been read.
  void Take(int fd);
  // Ends all connections, waits for that, and takes no more.
  void EndAll();
  size_t open_connections();

 private:
  class Client;

  VolumeService& service_;
  const std::shared_ptr<channel::Loop> loop_;
  const std::shared_ptr<rpc::TlsContext> tls_;  // null: plain

  std::mutex mutex_;  // of what follows
  run::Condition ended_;
  std::map<const Client*, std::shared_ptr<channel::Connection>> connections_;
  size_t silent_ = 0;  // connections without a hello
  bool is_over_ = false;
};

}  // namespace sextant::server
