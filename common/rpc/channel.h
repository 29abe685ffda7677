// Client channels: how every Sextant process connects to another.
//
// A paused process, a dropped network and a dead host all look like silence. Keepalive pings end a
// connection that stays silent, so that calls fail with UNAVAILABLE instead of waiting for TCP.
// Retries are the caller's business (it knows what is safe to repeat), so gRPC's own are off.
#pragma once

#include <memory>
#include <string>

namespace grpc {
class Channel;
}

namespace sextant::rpc {

// Largest gRPC message either way: above the largest batch (log::kMaxBatchBytes) and page reply.
inline constexpr int kMaxMessageBytes = 16 * 1024 * 1024;

// How a connection is kept on which nothing may be said for hours, as under a SQL session: its ends
// ping each other so rarely, and are so patient, that a process which is slow, or was stopped for a
// while, is not taken for one that is gone. A client of gRPC that waits for nothing looks for
// answers every 5 s only.
inline constexpr int kQuietIntervalMs = 30'000;
inline constexpr int kQuietTimeoutMs = 60'000;

struct ChannelOptions {
  int keepalive_interval_ms = 2000;  // ping a connection that has been silent for so long
  int keepalive_timeout_ms = 3000;   // and close it when the ping is not answered in so long
  int connect_timeout_ms = 2000;
  int reconnect_min_ms = 50;    // first back-off after a failed connection; grows and is jittered
  int reconnect_max_ms = 2000;  // its bound
  // Own TCP connection, not shared with other channels of the process to the same address: bulk
  // transfers of one then do not delay the small messages of another.
  bool own_connection = true;
  // If positive, the channel disconnects after so long without a call, and the next call connects
  // again, which spares the pings. gRPC 1.51 disconnects only the first time.
  int idle_timeout_ms = 0;
};

// The `authorization` that calls carry on channels that are made from now on, in the whole process
// (common/auth/authorization.h); empty: none. Whoever can see what goes over a plain connection
// sees it.
void UseLogin(std::string authorization);
const std::string& LoginInUse();
// Replaces that for one HOST:PORT, because each database has users of its own.
void UseLoginAt(const std::string& address, std::string authorization);
std::string LoginFor(const std::string& address);

// A channel to "host:port", by TLS if that is on (tls.h). Connects lazily and reconnects for ever;
// never fails by itself.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           const ChannelOptions& options = {});

}  // namespace sextant::rpc
