// See grpc_probe.h.
#include "common/rpc/grpc_probe.h"

#include <alloca.h>
#include <grpcpp/alarm.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include "common/run/outcome.h"
#include "common/run/watchdog.h"

namespace sextant::rpc {
namespace {

constexpr int kExecutorTokens = 4;
constexpr size_t kStackSteps = 256, kStackStepBytes = 16;

// The call fails at once, and a callback thread delivers its status.
void PassThroughCallbackThreads(const std::shared_ptr<grpc::Channel>& lame_channel) {
  const run::Watched watched(run::Task::kPool, "grpc-callbacks");
  grpc::ClientContext context;
  const grpc::Slice empty;
  const grpc::ByteBuffer request(&empty, 1);
  grpc::ByteBuffer response;
  const run::Outcome<bool> is_back;
  grpc::GenericStub(lame_channel)
      .UnaryCall(&context, "/token", {}, &request, &response,
                 [is_back](const grpc::Status&) { is_back.Set(true); });
  is_back.Take();
}

// An alarm that is due goes straight to an executor thread. Each of those has a queue of its own,
// which gRPC chooses by an address on the caller's stack. So tokens start from different depths.
[[gnu::noinline]] void PassThroughExecutor(size_t token) {
  const run::Watched watched(run::Task::kPool, "grpc-executor");
  *static_cast<volatile char*>(alloca((token % kStackSteps + 1) * kStackStepBytes)) = 0;
  const run::Outcome<bool> is_back;
  grpc::Alarm alarm;
  alarm.Set(gpr_inf_past(GPR_CLOCK_MONOTONIC), [is_back](bool) { is_back.Set(true); });
  is_back.Take();
}

}  // namespace

// A channel without credentials is lame: it connects to nothing.
GrpcProbe::GrpcProbe() : lame_channel_(grpc::CreateChannel("", nullptr)) {}

void GrpcProbe::PassTokens() {
  PassThroughCallbackThreads(lame_channel_);
  for (int i = 0; i < kExecutorTokens; ++i) PassThroughExecutor(tokens_++);
}

}  // namespace sextant::rpc
