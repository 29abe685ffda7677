// What a compute node's status tells a client. Internal to client/ and edge-node/.
#pragma once

#include "client/node_book.h"
#include "common/rpc/status_poller.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::client {

NodeReport ReportOf(const rpc::Answer<v1::ComputeStatus>& polled);

}  // namespace sextant::client
