// ClusterWatch: polls a cluster during a load, and marks when it collects its log or has a fault.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/admin/writer_poller.h"
#include "common/base/instant.h"
#include "common/rpc/status_poller.h"
#include "common/run/periodic_task.h"
#include "sextant/v1/compute.pb.h"
#include "status/report/marks.h"

namespace sextant::report {

class ClusterWatch {
 public:
  // `endpoints` are as for WriterPoller. The marks' times count from `began`.
  ClusterWatch(const std::vector<std::string>& endpoints, Instant began);

  std::vector<Mark> Stop();

 private:
  void Poll();
  std::string FaultOf(const v1::ComputeStatus* writer);
  bool HasCollected(const v1::ComputeStatus& writer);

  admin::WriterPoller writer_;
  const Instant began_;
  rpc::StatusPoller poller_;
  uint64_t epoch_ = 0;
  std::map<std::string, uint64_t> log_starts_;  // summed over the segments of each storage node
  MarkList marks_;
  run::PeriodicTask task_;
};

}  // namespace sextant::report
