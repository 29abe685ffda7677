// PositionReporter: tells the writer or mirror of this region how far one consumer has come, so
// that it keeps what the consumer needs to resume. For one thread at a time.
#pragma once

#include <memory>
#include <string>

#include "common/base/instant.h"
#include "compute-node/service/volume_backend.h"
#include "frontend/replication/source.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {

class PositionReporter {
 public:
  // `backend` outlives it.
  PositionReporter(VolumeBackend* backend, const std::string& consumer) : backend_(*backend) {
    report_.set_name(consumer);
  }
  ~PositionReporter() { Flush(); }

  // Sends at most one report a second.
  void Note(const replication::Progress& progress);
  // On a reader it waits for the writer, but not for long. A report that fails is sent again later.
  void Flush();

 private:
  bool SendToWriter();

  VolumeBackend& backend_;
  v1::ReportConsumerRequest report_;
  bool is_due_ = false;
  VolumeEpoch epoch_;  // a new writer knows only the stored positions
  Instant next_at_ = Instant::Min();
  std::string address_;
  std::unique_ptr<v1::VolumeService::Stub> writer_;
};

}  // namespace sextant::server
