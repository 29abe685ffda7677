// Tells ThreadSanitizer how gRPC orders its threads.
//
// The system's gRPC and Abseil are not instrumented, so every call that gRPC hands to another
// thread would count as a race. Suppressing those reports would hide all races in callbacks. These
// definitions take the place of the libraries' own, state the order, and call the originals.
#include <dlfcn.h>
#include <grpc/grpc.h>
#include <grpcpp/support/server_callback.h>
#include <sanitizer/tsan_interface.h>

#include <cstdlib>

#include "absl/synchronization/mutex.h"

namespace {

// The library's definition of the function that calls this.
template <typename Function>
[[gnu::noinline]] Function* Original() {
  Dl_info caller{};
  dladdr(__builtin_return_address(0), &caller);
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, caller.dli_sname));
}

class Unlocked {
 public:
  explicit Unlocked(absl::Mutex* mutex) : mutex_(mutex) { __tsan_release(mutex_); }
  ~Unlocked() { __tsan_acquire(mutex_); }

 private:
  absl::Mutex* const mutex_;
};

// gRPC also orders by atomics, which nothing can intercept. So, as ThreadSanitizer does for
// sockets, one object stands for all calls: a completion follows every operation that has begun.
int calls;

grpc_event Completed(grpc_event event) {
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(&calls);
  return event;
}

// The library holds a reference to the call while OnCancel runs on another thread. It drops that
// one with an atomic operation of its own, which orders OnCancel before OnDone.
class OrderedCancel final : public grpc::internal::ServerReactor {
 public:
  OrderedCancel(ServerReactor* reactor, void* references)
      : reactor_(reactor), references_(references) {}

  bool InternalInlineable() override { return reactor_->InternalInlineable(); }
  void OnCancel() override {
    reactor_->OnCancel();
    __tsan_release(references_);
    delete this;
  }
  void OnDone() override { std::abort(); }  // The call tells its own reactor.

 private:
  ServerReactor* const reactor_;
  void* const references_;
};

}  // namespace

void absl::Mutex::Lock() {
  static auto* const original = Original<void(Mutex*)>();
  original(this);
  __tsan_acquire(this);
}

bool absl::Mutex::TryLock() {
  static auto* const original = Original<bool(Mutex*)>();
  if (!original(this)) return false;
  __tsan_acquire(this);
  return true;
}

void absl::Mutex::Unlock() {
  static auto* const original = Original<void(Mutex*)>();
  __tsan_release(this);
  original(this);
}

void absl::CondVar::Wait(Mutex* mu) {
  static auto* const original = Original<void(CondVar*, Mutex*)>();
  const Unlocked unlocked(mu);
  original(this, mu);
}

// Later versions define these two in their header.
#if ABSL_LTS_RELEASE_VERSION < 20240116
bool absl::CondVar::WaitWithDeadline(Mutex* mu, Time deadline) {
  static auto* const original = Original<bool(CondVar*, Mutex*, Time)>();
  const Unlocked unlocked(mu);
  return original(this, mu, deadline);
}

bool absl::CondVar::WaitWithTimeout(Mutex* mu, Duration timeout) {
  static auto* const original = Original<bool(CondVar*, Mutex*, Duration)>();
  const Unlocked unlocked(mu);
  return original(this, mu, timeout);
}
#endif

grpc_call_error grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t nops, void* tag,
                                      void* reserved) {
  static auto* const original = Original<decltype(grpc_call_start_batch)>();
  __tsan_release(&calls);
  return original(call, ops, nops, tag, reserved);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* cq, gpr_timespec deadline,
                                      void* reserved) {
  static auto* const original = Original<decltype(grpc_completion_queue_next)>();
  return Completed(original(cq, deadline, reserved));
}

grpc_event grpc_completion_queue_pluck(grpc_completion_queue* cq, void* tag, gpr_timespec deadline,
                                       void* reserved) {
  static auto* const original = Original<decltype(grpc_completion_queue_pluck)>();
  return Completed(original(cq, tag, deadline, reserved));
}

void grpc::internal::ServerCallbackCall::CallOnCancel(ServerReactor* reactor) {
  static auto* const original = Original<void(ServerCallbackCall*, ServerReactor*)>();
  original(this, new OrderedCancel(reactor, &callbacks_outstanding_));
}

// The library itself drops the last reference to a call that is cancelled.
void grpc::internal::ServerCallbackCall::ScheduleOnDone(bool inline_ondone) {
  static auto* const original = Original<void(ServerCallbackCall*, bool)>();
  __tsan_acquire(&callbacks_outstanding_);
  original(this, inline_ondone);
}
