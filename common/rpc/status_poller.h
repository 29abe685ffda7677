// StatusPoller: requests the status of nodes in parallel, and measures the round-trip times.
//
// A poller keeps one connection to each address. A caller that wants new connections, without the
// reconnection delay of old ones, makes a new poller. The first request starts the poller's thread.
//
// A ComputeQuery to an address that names a node (common/base/node_address.h) connects again until
// that node answers. A connection that reaches another node is kept for requests to that one. After
// a search has failed, each further request tries one connection.
//
// Thread-safety: all methods from any thread. Callbacks may call only Start, StartAll and
// ChannelTo.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/node_address.h"
#include "common/rpc/channel.h"
#include "common/run/outcome.h"
#include "common/run/thread.h"
#include "sextant/v1/compute.pb.h"

namespace grpc {
class CompletionQueue;
}

namespace sextant::v1 {
class GetStatusRequest;  // a build of the client library alone has no storage messages
class NodeStatus;
}  // namespace sextant::v1

namespace sextant::rpc {

inline constexpr absl::Duration kStatusTimeout = absl::Seconds(1);

template <typename Response>
struct Answer {
  std::string address;
  absl::StatusOr<Response> status;  // DEADLINE_EXCEEDED: the node did not answer in time
  absl::Duration round_trip = {};
  std::string peer = {};  // what gRPC was connected to
};

// A unary gRPC method, and the request that each node gets.
template <typename Request, typename Response>
struct StatusQuery {
  const char* method;
  Request request = {};
  absl::Duration timeout = kStatusTimeout;
  std::string authorization = {};  // of a user on whose behalf it is sent; empty: the process's own
};
using ComputeQuery = StatusQuery<v1::ComputeStatusRequest, v1::ComputeStatus>;
using StorageQuery = StatusQuery<v1::GetStatusRequest, v1::NodeStatus>;
inline constexpr char kComputeStatusMethod[] = "/sextant.v1.ComputeService/GetStatus";
inline constexpr char kStorageStatusMethod[] = "/sextant.v1.StorageService/GetStatus";

// For callers that look for a role. The answer lists only group 0, so it is small for any volume.
inline ComputeQuery BriefComputeQuery(absl::Duration timeout = kStatusTimeout) {
  ComputeQuery query{.method = kComputeStatusMethod, .timeout = timeout};
  query.request.set_max_pgs(1);
  return query;
}

class StatusPoller {
 public:
  explicit StatusPoller(const ChannelOptions& options = {});
  ~StatusPoller();

  // Cancels the requests in progress and waits for their callbacks. Later requests fail at once.
  void Shutdown();
  // The connection that requests to `address` use.
  std::shared_ptr<grpc::Channel> ChannelTo(const std::string& address);
  // The next request to `address` looks its name up and connects again, without a delay.
  void Forget(const std::string& address);

  // Calls `done(Answer<Response>)` exactly once: on the poller's thread, or after Shutdown on the
  // caller's.
  template <typename Request, typename Response, typename Done>
  void Start(const std::string& address, const StatusQuery<Request, Response>& query, Done done) {
    auto response = std::make_shared<Response>();
    Send(address, query.method, query.request, query.timeout, query.authorization, response.get(),
         [address, response, done](absl::Status status, absl::Duration time, std::string peer) {
           NoteOwnClock(time, response.get());
           Answer<Response> answer{address, std::move(*response), time, std::move(peer)};
           if (!status.ok()) answer.status = std::move(status);
           done(std::move(answer));
         });
  }

  // Calls `done` once with the answers of all nodes, in the order of `addresses`.
  template <typename Request, typename Response, typename Done>
  void StartAll(const std::vector<std::string>& addresses,
                const StatusQuery<Request, Response>& query, Done done) {
    struct Round {
      std::mutex mutex;
      std::vector<Answer<Response>> answers;
      size_t received = 0;
    };
    auto round = std::make_shared<Round>();
    round->answers.resize(addresses.size());
    if (addresses.empty()) return done(std::move(round->answers));
    for (size_t i = 0; i < addresses.size(); ++i) {
      Start(addresses[i], query, [round, i, done](Answer<Response> answer) {
        std::unique_lock lock(round->mutex);
        round->answers[i] = std::move(answer);
        if (++round->received < round->answers.size()) return;
        lock.unlock();
        done(std::move(round->answers));
      });
    }
  }

  // Waits for the answers of all nodes, and returns them in the order of `addresses`.
  template <typename Request, typename Response>
  std::vector<Answer<Response>> PollAll(const std::vector<std::string>& addresses,
                                        const StatusQuery<Request, Response>& query) {
    const run::Outcome<std::vector<Answer<Response>>> all;
    StartAll(addresses, query, [all](auto answers) { all.Set(std::move(answers)); });
    return all.Take();
  }

  // Passes each answer to `is_enough` as it arrives, on the caller's thread, until that returns
  // true.
  template <typename Request, typename Response, typename IsEnough>
  void PollEach(const std::vector<std::string>& addresses,
                const StatusQuery<Request, Response>& query, const IsEnough& is_enough) {
    const auto arrivals =
        std::make_shared<std::vector<run::Outcome<Answer<Response>>>>(addresses.size());
    const auto next = std::make_shared<std::atomic<size_t>>(0);
    for (const std::string& address : addresses) {
      Start(address, query, [arrivals, next](Answer<Response> answer) {
        (*arrivals)[(*next)++].Set(std::move(answer));
      });
    }
    for (const auto& arrival : *arrivals) {
      if (is_enough(arrival.Take())) return;
    }
  }

 private:
  struct Question;
  struct Call;
  using Finished = std::function<void(absl::Status, absl::Duration round_trip, std::string peer)>;

  template <typename Response>
  static void NoteOwnClock(absl::Duration round_trip, Response* response) {
    if constexpr (requires { response->has_clock(); }) {
      if (!response->has_clock()) return;
      const absl::Time now = run::WallTime();
      response->mutable_clock()->set_asked_us(absl::ToUnixMicros(now - round_trip));
      response->mutable_clock()->set_answered_us(absl::ToUnixMicros(now));
    }
  }

  void Send(const std::string& address, const char* method,
            const google::protobuf::Message& request, absl::Duration timeout,
            const std::string& authorization, google::protobuf::Message* response,
            Finished finished);
  void Begin(Question question);
  // Keeps or drops the connection of a ComputeQuery. Returns whether to send the query again; if
  // not, *status is its result.
  bool SortConnection(const Call& call, absl::Status* status);
  void DeliverAnswers();

  const ChannelOptions options_;
  std::once_flag shutdown_;
  std::mutex mutex_;                                                // of what follows
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels_;  // by address
  std::map<std::string, Redials> searches_;                         // likewise
  std::set<Call*> calls_;                                           // in progress
  bool is_shut_down_ = false;
  std::unique_ptr<grpc::CompletionQueue> queue_;  // null until the first request
  run::Thread thread_;
};

}  // namespace sextant::rpc
