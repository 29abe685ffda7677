// AppendMtrStream: an AppendPipeline over the gRPC stream AppendStream. Internal to server/.
//
// The next message is read once the last one is appended. Answers that are ready share a message.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <utility>
#include <vector>

#include "compute-node/service/append_pipeline.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class AppendMtrStream final
    : public grpc::ServerBidiReactor<v1::AppendMtrBatch, v1::AppendMtrAnswers>,
      public AppendPipeline {
 public:
  // Owns itself until gRPC and the volume have let go of it.
  static AppendMtrStream* Start(grpc::CallbackServerContext* context, VolumeUse use,
                                auth::Login login);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone() override;

 private:
  AppendMtrStream(grpc::CallbackServerContext* context, VolumeUse use)
      : AppendPipeline(std::move(use)), context_(*context) {}

  void Cancel() override { context_.TryCancel(); }
  // With the mutex.
  void Changed() override;
  void ReadNext();
  void WriteNext();

  grpc::CallbackServerContext& context_;
  std::shared_ptr<AppendMtrStream> self_;  // until OnDone
  v1::AppendMtrBatch requests_;            // gRPC's, or OnReadDone's, while is_reading_
  absl::Status may_be_physical_;           // by the caller's role

  // Guarded by the mutex.
  std::vector<page::AppendAnswer> ready_;  // kept for its memory
  v1::AppendMtrAnswers outgoing_;          // being written
  bool is_reading_ = true;
  bool is_writing_ = false;
  bool is_broken_ = false;    // a write failed: the client is gone
  bool is_read_out_ = false;  // the client sends no more
  bool is_finished_ = false;
};

}  // namespace sextant::server
