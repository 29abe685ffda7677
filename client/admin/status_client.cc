// Status calls, made in parallel over gRPC's callback interface.
#include "client/admin/status_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>

#include "absl/strings/cord.h"
#include "absl/time/clock.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/status.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "sextant/v1/storage.grpc.pb.h"

namespace sextant::cli {
namespace {

// Counts answers that are still to come.
class Countdown {
 public:
  explicit Countdown(size_t count) : count_(count) {}
  void Done() {
    std::lock_guard lock(mutex_);
    if (--count_ == 0) all_done_.notify_all();
  }
  void Wait() {
    std::unique_lock lock(mutex_);
    all_done_.wait(lock, [this] { return count_ == 0; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable all_done_;
  size_t count_;
};

void SetDeadline(grpc::ClientContext* context, absl::Duration timeout) {
  context->set_deadline(absl::ToChronoTime(absl::Now() + timeout));
}

template <typename Reply>
struct Call {
  std::shared_ptr<grpc::Channel> channel;
  grpc::ClientContext context;
  Reply reply;
  grpc::Status status;
};

// Calls `start(channel, context, reply, on_done)` for every address and waits for all of them.
template <typename Reply, typename Start>
std::vector<absl::StatusOr<Reply>> AskAll(const std::vector<std::string>& addresses,
                                          absl::Duration timeout, KeptChannels* kept, Start start) {
  std::vector<std::unique_ptr<Call<Reply>>> calls;
  Countdown countdown(addresses.size());
  for (const std::string& address : addresses) {
    auto call = std::make_unique<Call<Reply>>();
    call->channel = kept != nullptr ? kept->To(address) : rpc::MakeChannel(address);
    SetDeadline(&call->context, timeout);
    Call<Reply>* raw = call.get();
    start(raw, [raw, &countdown](grpc::Status status) {
      raw->status = std::move(status);
      countdown.Done();
    });
    calls.push_back(std::move(call));
  }
  if (!addresses.empty()) countdown.Wait();
  std::vector<absl::StatusOr<Reply>> answers;
  for (size_t i = 0; i < calls.size(); ++i) {
    if (calls[i]->status.ok()) {
      answers.push_back(std::move(calls[i]->reply));
    } else {
      const absl::Status status = rpc::FromGrpc(calls[i]->status, addresses[i]);
      answers.push_back(absl::IsDeadlineExceeded(status)
                            ? absl::UnavailableError(Text(addresses[i], ": ", kNoAnswer))
                            : status);
    }
  }
  return answers;
}

constexpr char kRefusalMark[] = "sextant/status-refused";

// Callers must not mistake the empty fields of a withheld status for observations.
std::vector<absl::StatusOr<v1::ComputeStatus>> WithRefusalsAsErrors(
    const std::vector<std::string>& addresses,
    std::vector<absl::StatusOr<v1::ComputeStatus>> answers) {
  for (size_t i = 0; i < answers.size(); ++i) {
    const absl::Status refusal = answers[i].ok() ? rpc::RefusalIn(*answers[i]) : absl::OkStatus();
    if (refusal.ok()) continue;
    absl::Status error(refusal.code(), Text(addresses[i], ": ", refusal.message()));
    error.SetPayload(kRefusalMark, absl::Cord());
    answers[i] = error;
  }
  return answers;
}

// Debian packages no generated code for grpc.health.v1. Its request for the whole server is an
// empty message, its reply one enumeration: field 1, where 1 is SERVING.
std::vector<absl::StatusOr<grpc::ByteBuffer>> AskForHealth(
    const std::vector<std::string>& addresses, absl::Duration timeout, KeptChannels* kept,
    const std::function<void(size_t)>& answered) {
  const grpc::Slice empty;  // a buffer without a slice is no message
  const grpc::ByteBuffer request(&empty, 1);
  size_t asked = 0;
  return AskAll<grpc::ByteBuffer>(addresses, timeout, kept, [&](auto* call, auto on_done) {
    grpc::GenericStub stub(call->channel);
    stub.UnaryCall(&call->context, "/grpc.health.v1.Health/Check", {}, &request, &call->reply,
                   [&answered, i = asked++, on_done](grpc::Status status) {
                     answered(i);
                     on_done(std::move(status));
                   });
  });
}

}  // namespace

std::shared_ptr<grpc::Channel> KeptChannels::To(const std::string& address) {
  std::lock_guard lock(mutex_);
  std::shared_ptr<grpc::Channel>& channel = channels_[address];
  if (channel == nullptr) channel = rpc::MakeChannel(address);
  return channel;
}

std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout, KeptChannels* kept) {
  const v1::GetStatusRequest request;
  return AskAll<v1::NodeStatus>(addresses, timeout, kept, [&request](auto* call, auto on_done) {
    v1::StorageService::Stub stub(call->channel);
    stub.async()->GetStatus(&call->context, &request, &call->reply, std::move(on_done));
  });
}

std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout, KeptChannels* kept) {
  const v1::ComputeStatusRequest request;
  const auto start = [&request](auto* call, auto on_done) {
    v1::ComputeService::Stub stub(call->channel);
    stub.async()->GetStatus(&call->context, &request, &call->reply, std::move(on_done));
  };
  return WithRefusalsAsErrors(addresses,
                              AskAll<v1::ComputeStatus>(addresses, timeout, kept, start));
}

std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, const v1::ComputeStatusRequest& request,
    const std::string& authorization, KeptChannels* kept) {
  const auto start = [&](auto* call, auto on_done) {
    if (!authorization.empty()) call->context.AddMetadata("authorization", authorization);
    v1::ComputeService::Stub stub(call->channel);
    stub.async()->GetStatus(&call->context, &request, &call->reply, std::move(on_done));
  };
  return WithRefusalsAsErrors(addresses,
                              AskAll<v1::ComputeStatus>(addresses, kStatusTimeout, kept, start));
}

bool IsRefusal(const absl::Status& error) { return error.GetPayload(kRefusalMark).has_value(); }

bool IsLoginRejected(const absl::Status& error) {
  return absl::IsUnauthenticated(error) || absl::IsPermissionDenied(error) ||
         (IsRefusal(error) && !absl::IsUnavailable(error));
}

absl::StatusOr<bool> IsServing(const std::string& address, absl::Duration timeout,
                               KeptChannels* kept) {
  const auto answers = AskForHealth({address}, timeout, kept, [](size_t) {});
  if (!answers[0].ok()) return answers[0].status();
  grpc::Slice slice;
  if (!answers[0]->DumpToSingleSlice(&slice).ok()) return false;
  return std::string(reinterpret_cast<const char*>(slice.begin()), slice.size()) ==
         std::string("\x08\x01", 2);
}

std::vector<absl::StatusOr<absl::Duration>> TimeAnswers(const std::vector<std::string>& addresses,
                                                        KeptChannels* kept) {
  const Instant begin = run::Now();
  std::vector<absl::Duration> took(addresses.size());
  const auto answers = AskForHealth(addresses, kStatusTimeout, kept,
                                    [&](size_t i) { took[i] = run::Now() - begin; });
  std::vector<absl::StatusOr<absl::Duration>> times;
  for (size_t i = 0; i < answers.size(); ++i) {
    times.push_back(answers[i].ok() ? absl::StatusOr<absl::Duration>(took[i])
                                    : answers[i].status());
  }
  return times;
}

}  // namespace sextant::cli
