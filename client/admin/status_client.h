// Asks nodes how they are: all at once, with short deadlines, so that a paused node delays nobody.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"

namespace grpc {
class Channel;
}

namespace sextant::cli {

// Connections that stay between questions, for who asks again and again. Thread-safe.
class KeptChannels {
 public:
  std::shared_ptr<grpc::Channel> To(const std::string& address);

 private:
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;  // by address
};

inline constexpr absl::Duration kStatusTimeout = absl::Seconds(1);
inline constexpr char kNoAnswer[] = "does not answer";

// Answers in the order of `addresses` ("host:port"). UNAVAILABLE where a node cannot be reached, or
// does not answer in time: the message then ends in kNoAnswer. `kept`: null: each question has a
// connection of its own.
std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout = kStatusTimeout,
    KeptChannels* kept = nullptr);
std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout = kStatusTimeout,
    KeptChannels* kept = nullptr);
// The same question for a user, whose `authorization` this is (common/auth/authorization.h).
std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, const v1::ComputeStatusRequest& request,
    const std::string& authorization, KeptChannels* kept);

// Whether this error of AskComputeNodes comes from a node that answered and withheld its status.
// Its code is UNAVAILABLE if the node cannot check logins now.
bool IsRefusal(const absl::Status& error);
// Whether a node has rejected the login or its role. Repeating the request does not help.
bool IsLoginRejected(const absl::Status& error);

// gRPC health (grpc.health.v1): true when the server says SERVING for itself as a whole.
absl::StatusOr<bool> IsServing(const std::string& address, absl::Duration timeout = kStatusTimeout,
                               KeptChannels* kept = nullptr);

// How long the same question takes there and back, where it has its answer within kStatusTimeout.
std::vector<absl::StatusOr<absl::Duration>> TimeAnswers(const std::vector<std::string>& addresses,
                                                        KeptChannels* kept);

}  // namespace sextant::cli
