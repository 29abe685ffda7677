// Blocking status requests for commands and the console, and the choice of the writer among the
// answers. All nodes are polled at once, so a paused node delays no other.
#pragma once

#include <google/protobuf/empty.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/rpc/status_poller.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::admin {

using ComputeNodeAnswer = rpc::Answer<v1::ComputeStatus>;

template <typename Response>
std::vector<absl::StatusOr<Response>> StatusesOf(std::vector<rpc::Answer<Response>> answers) {
  std::vector<absl::StatusOr<Response>> statuses;
  for (rpc::Answer<Response>& answer : answers) statuses.push_back(std::move(answer.status));
  return statuses;
}

// The answers stand in the order of `addresses`. UNAVAILABLE means that a node cannot be reached or
// is late. A withheld status is an error too. Without a `poller`, each request opens a connection.
std::vector<ComputeNodeAnswer> AskEach(const std::vector<std::string>& addresses,
                                       const rpc::ComputeQuery& query = {rpc::kComputeStatusMethod},
                                       rpc::StatusPoller* poller = nullptr);
// As AskEach, but passes each answer to `is_enough` as it arrives, until that returns true.
void AskUntil(const std::vector<std::string>& addresses,
              const std::function<bool(ComputeNodeAnswer)>& is_enough, rpc::StatusPoller* poller);
std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout = rpc::kStatusTimeout,
    rpc::StatusPoller* poller = nullptr);
// As AskComputeNodes, but an answer lists only protection group 0.
std::vector<absl::StatusOr<v1::ComputeStatus>> AskRoles(
    const std::vector<std::string>& addresses, absl::Duration timeout = rpc::kStatusTimeout,
    rpc::StatusPoller* poller = nullptr);
// The segments of the database that `volume` selects (common/base/database.h).
std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodesOf(
    VolumeId volume, const std::vector<std::string>& addresses,
    absl::Duration timeout = rpc::kStatusTimeout, rpc::StatusPoller* poller = nullptr);
// Those of `main`.
std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout = rpc::kStatusTimeout,
    rpc::StatusPoller* poller = nullptr);

// The error for a node that did not answer in time. It may be busy.
absl::Status LateError(const std::string& address);
bool IsLate(const absl::Status& error);
// Whether the node answered and withheld its status. The code is UNAVAILABLE if it cannot check
// logins now.
bool IsRefusal(const absl::Status& error);
// Whether a node has rejected the login or its role. Repeating the request does not help.
bool IsLoginRejected(const absl::Status& error);
// The first refusal among the answers; OK if there is none.
absl::Status FirstRefusal(const std::vector<ComputeNodeAnswer>& answers);

// The index of the node that leads: the open one with the highest epoch that no region has
// outdated; else one that tries to lead; else the first that answers; else 0.
size_t FindWriter(const std::vector<ComputeNodeAnswer>& answers);

// Debian packages no generated code for grpc.health.v1. These two messages have the same encoding.
using HealthQuery = rpc::StatusQuery<google::protobuf::Empty, google::protobuf::Int32Value>;
inline constexpr char kHealthMethod[] = "/grpc.health.v1.Health/Check";

// Whether gRPC's health service reports SERVING for the whole server.
absl::StatusOr<bool> IsServing(const std::string& address,
                               absl::Duration timeout = rpc::kStatusTimeout,
                               rpc::StatusPoller* poller = nullptr);

}  // namespace sextant::admin
