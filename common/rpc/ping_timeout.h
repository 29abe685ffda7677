// The channel arguments that bound the wait for the answer to a keepalive ping.
#pragma once

#include <array>

namespace sextant::rpc {

// Both take the same milliseconds. Current versions of gRPC do not close a silent connection by the
// first alone, and old ones ignore the second.
inline constexpr std::array kPingTimeoutArguments = {"grpc.keepalive_timeout_ms",
                                                     "grpc.http2.ping_timeout_ms"};

}  // namespace sextant::rpc
