// What the log service does for the clients of record logs, on a thread of a simulated node.
//
// It runs the product's appender and compute-node/records. Every call blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/page/edit_batch.h"
#include "compute-node/records/catalog.h"
#include "compute-node/volume/mtr_appender.h"
#include "fault/history/record_history.h"
#include "tests/simulation/compute/compute_host.h"

namespace sextant::simulation {

struct CallAnswer {
  fault::Outcome outcome = fault::Outcome::kUnknown;
  absl::Status error;
};

inline records::TermSource TermSourceOf(ComputeHost* host) {
  return {host->volume().volume(), host->epoch()};
}

// One answer for each mini-transaction.
std::vector<CallAnswer> AppendAt(ComputeHost* host, std::shared_ptr<const page::EditBatch> batch,
                                 absl::Duration timeout);
CallAnswer ChangeLogsAt(ComputeHost* host, const compute::MtrAppender::LogChange& change,
                        absl::Duration timeout);

struct LogRead {
  std::string log;
  uint64_t edited_page = 0;  // of the engine
  uint64_t position = 0;     // the log's start, if that is higher
  uint64_t most_records = 0;
  bool keeps_records = false;
};
// All of it is as of one read point.
struct LogSight {
  fault::RecordHistory::Description description;
  fault::RecordHistory::Batch batch;
  fault::Cells cells{};
  std::vector<std::string> records;  // of the batch, if they are kept
};
// As of the node's VDL. UNAVAILABLE: a page could not be read.
absl::StatusOr<LogSight> ReadLogAt(compute::PageVolume* volume, const LogRead& read);

}  // namespace sextant::simulation
