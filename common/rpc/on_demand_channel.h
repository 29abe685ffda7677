// Channels that may have no calls for hours, during which pings would be their only traffic.
#pragma once

#include <memory>
#include <string>

#include "common/rpc/channel.h"

namespace sextant::rpc {

// As MakeChannel, but it disconnects after a few seconds without a call, and the next call connects
// again. gRPC 1.51 disconnects only the first time.
std::shared_ptr<grpc::Channel> MakeOnDemandChannel(const std::string& address);

}  // namespace sextant::rpc
