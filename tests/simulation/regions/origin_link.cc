// See origin_link.h.
#include "tests/simulation/regions/origin_link.h"

#include <utility>

#include "common/base/status.h"
#include "compute-node/service/volume_wire.h"
#include "compute-node/volume/log_tail.h"
#include "tests/simulation/network/await_call.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kIdleWait = absl::Milliseconds(20);

}  // namespace

// As TailStream of compute-node/server does it, but for one answer.
absl::StatusOr<v1::TailResponse> ReadTail(compute::WriterVolume* volume, Lsn after) {
  ASSIGN_OR_RETURN(std::vector<log::RedoRecord> records,
                   compute::LogTail(volume, after).Next(kIdleWait));
  v1::TailResponse response;
  for (log::RedoRecord& record : records) {
    server::ToProto(std::move(record), response.add_records());
  }
  response.set_vdl(volume->vdl().value());
  return response;
}

absl::StatusOr<protocol::VolumeClaim> OriginLink::Claim() {
  return AwaitCall<protocol::VolumeClaim>(&network_, self_, origin_.process, patience_,
                                          origin_.claim);
}

absl::StatusOr<v1::TailResponse> OriginLink::Next() {
  if (is_cancelled_) return absl::CancelledError("the mirror stops");
  // The time limit stands for a broken connection. A real stream has none, and so outlasts a read
  // of many groups' segments.
  constexpr int kManyMisses = 20;
  const absl::Duration more = absl::Seconds(misses_ < kManyMisses ? 0 : 1);
  auto next = AwaitCall<v1::TailResponse>(
      &network_, self_, origin_.process, patience_ + kIdleWait + more,
      [tail = origin_.tail, after = after_](auto answer) { tail(after, std::move(answer)); });
  misses_ = absl::IsDeadlineExceeded(next.status()) ? misses_ + 1 : 0;
  if (next.ok() && !next->records().empty()) after_ = Lsn(next->records().rbegin()->lsn());
  return next;
}

void OriginLink::Cancel() { is_cancelled_ = true; }

}  // namespace sextant::simulation
