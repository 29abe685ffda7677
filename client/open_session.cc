// See open_session.h.
#include "client/open_session.h"

#include <utility>

#include "client/channel_stream.h"
#include "client/node_report.h"
#include "common/base/status.h"
#include "common/rpc/expectation.h"
#include "common/rpc/status_poller.h"

namespace sextant::client {
namespace {

absl::StatusOr<std::unique_ptr<SqlStream>> OpenAnyWay(const SessionTarget& target,
                                                      run::Deadline deadline,
                                                      const std::function<void()>& on_no_channel) {
  if (!target.channel.empty()) {
    ASSIGN_OR_RETURN(auto stream,
                     OpenChannel(target.address, target.channel, deadline, target.needs_writer));
    if (stream.has_value()) return *std::move(stream);
    if (on_no_channel != nullptr) on_no_channel();
  }
  return SqlStream::Open(target.address, deadline, target.needs_writer);
}

}  // namespace

absl::StatusOr<std::unique_ptr<SqlStream>> OpenSession(const SessionTarget& target,
                                                       run::Deadline deadline,
                                                       const std::function<void()>& on_no_channel) {
  ASSIGN_OR_RETURN(std::unique_ptr<SqlStream> stream, OpenAnyWay(target, deadline, on_no_channel));
  if (!target.needs_writer || stream->is_checked()) return stream;
  // A node of an earlier release. A change of its role ends its sessions, so the role that it has
  // now is that of this one.
  const NodeReport report =
      ReportOf(rpc::StatusPoller().PollAll({target.address}, rpc::BriefComputeQuery())[0]);
  if (report.role == RoleKind::kWriter) return stream;
  return rpc::NotTheWriterError(target.address);
}

}  // namespace sextant::client
