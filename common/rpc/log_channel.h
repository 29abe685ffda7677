// The channel on which one region reads the log of another.
#pragma once

#include <memory>
#include <string>

#include "common/rpc/channel.h"

namespace sextant::rpc {

// As MakeChannel, but it accepts answers of any size: a message of the log holds whole commits.
std::shared_ptr<grpc::Channel> MakeLogChannel(const std::string& address);

}  // namespace sextant::rpc
