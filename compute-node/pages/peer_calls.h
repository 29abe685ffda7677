// PeerCalls: the unary gRPC calls to one storage node, and a count of everything else that may
// still call back, so that a peer can shut down and wait for all of it.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <grpcpp/grpcpp.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/rpc/status.h"
#include "compute-node/pages/storage_peer.h"

namespace sextant::compute {

class PeerCalls {
 public:
  // `peer` names the node in errors.
  explicit PeerCalls(std::string peer) : peer_(std::move(peer)) {}

  std::string peer() const {
    std::lock_guard lock(mutex_);
    return peer_;
  }
  void Rename(std::string peer) {
    std::lock_guard lock(mutex_);
    peer_ = std::move(peer);
  }

  // Counts something that will call End. False after Close.
  bool Begin(grpc::ClientContext* context = nullptr) {
    std::lock_guard lock(mutex_);
    if (is_closed_) return false;
    ++open_;
    if (context) contexts_.insert(context);
    return true;
  }
  void End() {
    std::lock_guard lock(mutex_);
    if (--open_ == 0) idle_.notify_all();
  }
  // Cancels the unary calls, and refuses new ones.
  void Close() {
    std::lock_guard lock(mutex_);
    is_closed_ = true;
    for (grpc::ClientContext* context : contexts_) context->TryCancel();
  }
  bool IsIdle() const {
    std::lock_guard lock(mutex_);
    return open_ == 0;
  }
  void AwaitAll() {
    std::unique_lock lock(mutex_);
    idle_.wait(lock, [this] { return open_ == 0; });
  }

  // One unary call. `start` hands it to gRPC, `convert` makes the reply of the response.
  template <typename Request, typename Response, typename Reply, typename Start, typename Convert>
  void Call(Request request, absl::Duration timeout, Done<Reply> done, Start start,
            Convert convert) {
    struct State {
      grpc::ClientContext context;
      Request request;
      Response response;
      Done<Reply> done;
    };
    auto state = std::make_shared<State>();
    state->request = std::move(request);
    state->done = std::move(done);
    state->context.set_deadline(std::chrono::system_clock::now() +
                                absl::ToChronoMicroseconds(timeout));
    if (!Begin(&state->context)) {
      return state->done(absl::UnavailableError(Text(peer(), ": this side is shutting down")));
    }
    State* const call = state.get();
    start(&call->context, &call->request, &call->response,
          [this, state = std::move(state),
           convert = std::move(convert)](const grpc::Status& status) mutable {
            {
              std::lock_guard lock(mutex_);
              contexts_.erase(&state->context);
            }
            const Done<Reply> done = std::move(state->done);
            if (status.ok()) {
              done(convert(state->response));
            } else {
              done(rpc::FromGrpc(status, peer()));
            }
            // The context refers to the channel: gone before AwaitAll() may return, see
            // AppendStream.
            state = nullptr;
            End();
          });
  }

 private:
  mutable std::mutex mutex_;
  std::string peer_;
  std::condition_variable idle_;
  std::set<grpc::ClientContext*> contexts_;
  int open_ = 0;
  bool is_closed_ = false;
};

}  // namespace sextant::compute
