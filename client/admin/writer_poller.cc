// See writer_poller.h.
#include "client/admin/writer_poller.h"

#include <algorithm>

#include "client/admin/discovery.h"
#include "client/admin/resolve.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {

WriterPoller::WriterPoller(const std::vector<std::string>& endpoints)
    : database_addresses_(rpc::DatabaseAddressesIn(endpoints)),
      endpoints_(rpc::NodeAddressesIn(endpoints)) {}

WriterPoller::Result WriterPoller::Poll(const rpc::ComputeQuery& query) {
  if (!can_commit_ || endpoints().empty()) {
    if (const auto nodes = ResolveEndpoints(database_addresses_); nodes.ok()) Add(*nodes);
  }
  const std::vector<ComputeNodeAnswer> answers = AskLeaders(endpoints(), query, &poller_);
  if (answers.empty()) return {};
  Result result;
  for (const ComputeNodeAnswer& answer : answers) result.is_late |= IsLate(answer.status.status());
  const absl::StatusOr<v1::ComputeStatus>& best = answers[FindWriter(answers)].status;
  if (best.ok() && rpc::IsOpen(*best)) {
    result.writer = *best;
  } else if (best.ok() && !best->writer().address().empty()) {
    Add({best->writer().address()});
  }
  can_commit_ = result.writer && rpc::CanCommit(*result.writer).ok();
  return result;
}

std::vector<std::string> WriterPoller::endpoints() const {
  const std::lock_guard lock(mutex_);
  return endpoints_;
}

void WriterPoller::Add(const std::vector<std::string>& addresses) {
  const std::lock_guard lock(mutex_);
  for (const std::string& address : addresses) {
    if (std::ranges::count(endpoints_, address) == 0) endpoints_.push_back(address);
  }
}

}  // namespace sextant::admin
