// Channels for answers that have no bound: a message of the log holds whole commits, and a status
// or a list has an entry for each protection group or session.
#pragma once

#include <memory>
#include <string>

#include "common/rpc/channel.h"

namespace sextant::rpc {

// As MakeChannel, but it accepts answers of any size.
std::shared_ptr<grpc::Channel> MakeUnlimitedChannel(const std::string& address,
                                                    const ChannelOptions& options);
// The same with the default options, as a Dial (node_connection.h).
std::shared_ptr<grpc::Channel> DialUnlimited(const std::string& address);

}  // namespace sextant::rpc
