// See status_poller.h. The poller has its own completion queue, because gRPC's callback threads
// outlive a call and delay some answers, which would distort the round-trip times.
#include "common/rpc/status_poller.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include "absl/time/clock.h"
#include "common/rpc/status.h"
#include "common/run/clock.h"

namespace sextant::rpc {

struct StatusPoller::Call {
  std::string address;
  Finished finished;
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
  if (channel == nullptr) channel = MakeChannel(address, options_);
  return channel;
}

void StatusPoller::Send(const std::string& address, const char* method,
                        const google::protobuf::Message& request, absl::Duration timeout,
                        const std::string& authorization, google::protobuf::Message* response,
                        Finished finished) {
  grpc::TemplatedGenericStub<google::protobuf::Message, google::protobuf::Message> stub(
      ChannelTo(address));
  std::unique_lock lock(mutex_);
  if (is_shut_down_) {
    lock.unlock();
    return finished(absl::CancelledError("the status poller is shut down"), {}, "");
  }
  if (queue_ == nullptr) {
    queue_ = std::make_unique<grpc::CompletionQueue>();
    thread_ = run::Thread("status-poller", [this] { DeliverAnswers(); });
  }
  auto* const call = new Call;  // DeliverAnswers deletes it
  calls_.insert(call);
  call->address = address;
  call->finished = std::move(finished);
  call->sent_at = run::Now();
  call->context.set_deadline(absl::ToChronoTime(absl::Now() + timeout));
  if (!authorization.empty()) call->context.AddMetadata("authorization", authorization);
  call->reader = stub.PrepareUnaryCall(&call->context, method, request, queue_.get());
  call->reader->StartCall();
  call->reader->Finish(response, &call->status, call);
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
    call->finished(FromGrpc(call->status, call->address), now - call->sent_at,
                   call->context.peer());
  }
}

}  // namespace sextant::rpc
