// VolumeCalls: calls of VolumeService at the node that is right for them, repeated where that is
// safe (retry.h).
//
// Thread-safe; internal to client/.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "client/directory.h"
#include "client/volume.h"
#include "common/run/deadline.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::client {

class AppendChannels;

// A client waits so much longer than the node: its word on the outcome is worth more than none.
inline constexpr absl::Duration kAnswerPatience = absl::Seconds(5);

// A node that was connected a moment ago.
struct VolumeNode {
  std::string address;
  std::shared_ptr<grpc::Channel> channel;
  std::shared_ptr<v1::VolumeService::Stub> stub;
  bool needs_writer = false;  // of its calls
  std::shared_ptr<AppendChannels> append_channels;
  bool is_physical = false;  // only gRPC can say so
};

class VolumeCalls {
 public:
  VolumeCalls(std::vector<std::string> endpoints, const VolumeOptions& options);

  const VolumeOptions& options() const { return options_; }
  // A node that has not answered a read by then is silent.
  std::chrono::system_clock::time_point ReadDeadline() const;

  // How one attempt went.
  struct Tried {
    absl::Status status;
    bool is_nothing_done = true;  // or what was done may be done again
    bool has_progressed = false;  // then the patience begins anew
  };
  using Attempt = std::function<Tried(const VolumeNode&)>;
  using IsCancelled = std::function<bool()>;
  // Attempts until one is OK, or none is left that is safe and may help. The error says whether the
  // outcome is unknown (errors.h).
  absl::Status Repeat(
      Preference preference, const Attempt& attempt,
      const IsCancelled& is_cancelled = [] { return false; });

  // For what only reads: where options() prefer; and where that node lacks what is asked for, as
  // a reader that lags, at the writer.
  absl::Status Read(const Attempt& attempt);

  // A node to ask, connected. UNAVAILABLE: none is found by `deadline`, or it is silent.
  absl::StatusOr<VolumeNode> Connect(Preference preference, Instant deadline,
                                     const IsCancelled& is_cancelled);
  // It refused, broke off or did not answer: not chosen until heard of again.
  void Suspect(const VolumeNode& node);
  void Doubt(const VolumeNode& node) { directory_.Doubt(node.address); }
  // Whether a stream from this node should move to a better one.
  bool ShouldLeave(const VolumeNode& node);
  // Whether a promotion of another region has left the node behind.
  bool IsOutdated(const VolumeNode& node) { return directory_.IsOutdated(node.address); }

  // Everything that is read as of now is at or above it.
  uint64_t token() const { return token_; }
  void Observe(uint64_t lsn);

  AppendTransport transport() const { return transport_; }
  void NoteTransport(AppendTransport transport) { transport_ = transport; }

 private:
  absl::StatusOr<VolumeNode> NodeAt(const std::string& address, bool needs_writer,
                                    run::Deadline deadline);

  const VolumeOptions options_;
  Directory directory_;
  std::atomic<uint64_t> token_{0};
  std::atomic<AppendTransport> transport_{AppendTransport::kNone};
  std::atomic<int64_t> last_call_ns_{0};
  std::mutex mutex_;  // of what follows
  // By address, and by whether the calls need the writer.
  std::map<std::pair<std::string, bool>, VolumeNode> nodes_;
};

// The outcome of a call of one answer, which must be over.
VolumeCalls::Tried TriedRead(const grpc::Status& status, const VolumeNode& node);
VolumeCalls::Tried TriedAppend(const grpc::Status& status, const VolumeNode& node,
                               const grpc::ClientContext& context);

// What the caller is told of an append that failed (errors.h).
absl::Status UnknownOutcome(const absl::Status& why);
absl::Status NothingAppended(const absl::Status& why);

}  // namespace sextant::client
