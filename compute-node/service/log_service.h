// LogService over gRPC: the record logs of a raw volume (compute-node/records/).
//
// It works on the backend of VolumeService, which also admits its callers and takes the appends.
// Changes go through the MtrAppender. Reads block, on workers that start with the first of them.
#pragma once

#include <functional>
#include <memory>
#include <mutex>

#include "common/run/worker_pool.h"
#include "compute-node/records/catalog.h"
#include "compute-node/service/log_upkeep.h"
#include "compute-node/service/log_watch.h"
#include "compute-node/service/volume_service.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/log.grpc.pb.h"

namespace sextant::server {

class LogService final : public v1::LogService::CallbackService {
 public:
  // `volumes` outlives the service, and has no backend when the service is destroyed.
  explicit LogService(VolumeService* volumes) : volumes_(*volumes) {}

  // Every second.
  void Tick() { upkeep_.Tick(volumes_.TakeBackend()); }
  void FillStatus(v1::ComputeStatus* status) const;

  grpc::ServerUnaryReactor* Open(grpc::CallbackServerContext* context,
                                 const v1::OpenLogRequest* request,
                                 v1::OpenLogResponse* response) override;
  grpc::ServerUnaryReactor* OpenIf(grpc::CallbackServerContext* context,
                                   const v1::OpenLogIfRequest* request,
                                   v1::OpenLogResponse* response) override;
  grpc::ServerUnaryReactor* Join(grpc::CallbackServerContext* context,
                                 const v1::JoinLogRequest* request,
                                 v1::JoinLogResponse* response) override;
  grpc::ServerWriteReactor<v1::ReadLogRecordsResponse>* Read(
      grpc::CallbackServerContext* context, const v1::ReadLogRecordsRequest* request) override;
  grpc::ServerUnaryReactor* Trim(grpc::CallbackServerContext* context,
                                 const v1::TrimLogRequest* request,
                                 v1::TrimLogResponse* response) override;
  grpc::ServerUnaryReactor* SetCursor(grpc::CallbackServerContext* context,
                                      const v1::SetCursorRequest* request,
                                      v1::SetCursorResponse* response) override;
  grpc::ServerUnaryReactor* SetCursorIf(grpc::CallbackServerContext* context,
                                        const v1::SetCursorIfRequest* request,
                                        v1::SetCursorResponse* response) override;
  grpc::ServerUnaryReactor* SetRetention(grpc::CallbackServerContext* context,
                                         const v1::SetRetentionRequest* request,
                                         v1::SetRetentionResponse* response) override;
  grpc::ServerUnaryReactor* Delete(grpc::CallbackServerContext* context,
                                   const v1::DeleteLogRequest* request,
                                   v1::DeleteLogResponse* response) override;
  grpc::ServerUnaryReactor* List(grpc::CallbackServerContext* context,
                                 const v1::ListLogsRequest* request,
                                 v1::ListLogsResponse* response) override;

 private:
  using Change = std::function<absl::Status(records::LogSpace*, records::TermSource)>;
  // Commits the change, tells `committed` its LSN, and finishes the call when it is durable.
  grpc::ServerUnaryReactor* Commit(grpc::CallbackServerContext* context, compute::RoomUse room,
                                   Change change, std::function<void(uint64_t)> committed);
  run::WorkerPool& pool();
  std::shared_ptr<LogWatch> WatchOf(VolumeUse use);

  VolumeService& volumes_;
  LogUpkeep upkeep_{[this]() -> run::WorkerPool& { return pool(); }};
  std::mutex mutex_;  // of what follows
  std::weak_ptr<LogWatch> watch_;
  std::unique_ptr<run::WorkerPool> pool_;
};

}  // namespace sextant::server
