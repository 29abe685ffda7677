// See status_poller.h. The poller has its own completion queue, because gRPC's callback threads
// outlive a call and delay some answers, which would distort the round-trip times.
#include "common/rpc/status_poller.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include "absl/time/clock.h"
#include "common/rpc/expectation.h"
#include "common/rpc/status.h"
#include "common/rpc/unlimited_channel.h"
#include "common/run/clock.h"
#include "common/run/deadline.h"

namespace sextant::rpc {

struct StatusPoller::Question {
  std::string address;
  const char* method;
  std::unique_ptr<google::protobuf::Message> request;
  run::Deadline deadline;
  std::string authorization;
  google::protobuf::Message* response;
  Finished finished;
};

struct StatusPoller::Call {
  Question question;
  std::shared_ptr<grpc::Channel> channel;
  Instant sent_at;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<google::protobuf::Message>> reader;
  grpc::Status status;
};

StatusPoller::StatusPoller(const ChannelOptions& options) : options_(options) {}
StatusPoller::~StatusPoller() { Shutdown(); }

void StatusPoller::Forget(const std::string& address) {
  std::lock_guard lock(mutex_);
  channels_.erase(address);
}

void StatusPoller::Shutdown() {
  std::call_once(shutdown_, [this] {
    {
      std::lock_guard lock(mutex_);
      is_shut_down_ = true;
      for (Call* call : calls_) call->context.TryCancel();
      if (queue_ == nullptr) return;
    }
    queue_->Shutdown();
    thread_.join();
  });
}

std::shared_ptr<grpc::Channel> StatusPoller::ChannelTo(const std::string& address) {
  std::lock_guard lock(mutex_);
  std::shared_ptr<grpc::Channel>& channel = channels_[address];
  if (channel == nullptr) channel = MakeUnlimitedChannel(WithoutNode(address), options_);
  return channel;
}

void StatusPoller::Send(const std::string& address, const char* method,
                        const google::protobuf::Message& request, absl::Duration timeout,
                        const std::string& authorization, google::protobuf::Message* response,
                        Finished finished) {
  std::unique_ptr<google::protobuf::Message> copy(request.New());
  copy->CopyFrom(request);
  Begin({address, method, std::move(copy), absl::Now() + timeout, authorization, response,
         std::move(finished)});
}

void StatusPoller::Begin(Question question) {
  const std::shared_ptr<grpc::Channel> channel = ChannelTo(question.address);
  grpc::TemplatedGenericStub<google::protobuf::Message, google::protobuf::Message> stub(channel);
  std::unique_lock lock(mutex_);
  if (is_shut_down_) {
    lock.unlock();
    return question.finished(absl::CancelledError("the status poller is shut down"), {}, "");
  }
  if (queue_ == nullptr) {
    queue_ = std::make_unique<grpc::CompletionQueue>();
    thread_ = run::Thread("status-poller", [this] { DeliverAnswers(); });
  }
  auto* const call = new Call;  // DeliverAnswers deletes it
  calls_.insert(call);
  call->question = std::move(question);
  const Question& asked = call->question;
  call->channel = channel;
  call->sent_at = run::Now();
  call->context.set_deadline(absl::ToChronoTime(asked.deadline));
  if (!asked.authorization.empty()) call->context.AddMetadata("authorization", asked.authorization);
  call->reader = stub.PrepareUnaryCall(&call->context, asked.method, *asked.request, queue_.get());
  call->reader->StartCall();
  call->reader->Finish(asked.response, &call->status, call);
}

bool StatusPoller::SortConnection(const Call& call, absl::Status* status) {
  const std::string& address = call.question.address;
  const std::string reached =
      status->ok() ? static_cast<const v1::ComputeStatus*>(call.question.response)->node() : "";
  std::lock_guard lock(mutex_);
  if (!reached.empty()) channels_[AtNode(reached, address)] = call.channel;
  if (!NamesNode(address)) return false;
  if (NodeLabel(reached) == NodeIn(address)) {
    searches_.erase(address);
    return false;
  }
  // Another request may have found the node meanwhile.
  const auto known = channels_.find(address);
  if (known != channels_.end() && known->second == call.channel) channels_.erase(known);
  if (status->ok()) *status = OtherNodeError(address, reached);
  return searches_[address].Missed(reached) && absl::IsUnavailable(*status);
}

void StatusPoller::DeliverAnswers() {
  void* tag = nullptr;
  for (bool ok = false; queue_->Next(&tag, &ok);) {
    const Instant now = run::Now();
    const std::unique_ptr<Call> call(static_cast<Call*>(tag));
    {
      std::lock_guard lock(mutex_);
      calls_.erase(call.get());
    }
    absl::Status status = FromGrpc(call->status, call->question.address);
    const bool asks_compute_node = std::string_view(call->question.method) == kComputeStatusMethod;
    if (asks_compute_node && SortConnection(*call, &status)) {
      Begin(std::move(call->question));
    } else {
      call->question.finished(std::move(status), now - call->sent_at, call->context.peer());
    }
  }
}

}  // namespace sextant::rpc
