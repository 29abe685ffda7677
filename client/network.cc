// Transport over the network. See transport.h; sessions are opened in open_session.cc.
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "client/node_report.h"
#include "client/open_session.h"
#include "client/transport.h"
#include "common/base/node_address.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_poller.h"
#include "common/run/deadline.h"

namespace sextant::client {
namespace {

// A port that a node of the named database has left may serve another database by now.
NodeReport ReportWithin(const std::vector<std::string>& database_addresses,
                        const rpc::Answer<v1::ComputeStatus>& answer) {
  if (database_addresses.empty() || !answer.status.ok()) return ReportOf(answer);
  const std::string served =
      answer.status->database().empty() ? kMainDatabase : answer.status->database();
  if (served == rpc::DatabaseIn(database_addresses.front())) return ReportOf(answer);
  return {.address = answer.address, .said = "serves the database " + served};
}

class NetworkTransport final : public Transport {
 public:
  explicit NetworkTransport(SessionOpener open) : open_(std::move(open)) {}

  absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string& address,
                                                  absl::Duration patience) override {
    return OpenAt({.address = address}, patience);
  }
  absl::StatusOr<std::unique_ptr<SqlStream>> OpenAtWriter(const std::string& address,
                                                          absl::Duration patience) override {
    return OpenAt({.address = address, .needs_writer = true}, patience);
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const NodeReport&)>& hear) override {
    const std::vector<std::string> named = rpc::DatabaseAddressesIn(addresses);
    // A poller for each round leaves no thread and no connection behind in the user's process.
    rpc::StatusPoller().PollEach(addresses, rpc::BriefComputeQuery(),
                                 [&](const rpc::Answer<v1::ComputeStatus>& answer) {
                                   const NodeReport report = ReportWithin(named, answer);
                                   if (report.answers) Note(report.address, report.channel);
                                   return hear(report);
                                 });
  }

 private:
  absl::StatusOr<std::unique_ptr<SqlStream>> OpenAt(SessionTarget target, absl::Duration patience) {
    const run::Deadline deadline = absl::Now() + patience;
    target.channel = ChannelOf(target.address);
    return open_(target, deadline, [&] { Forget(target.address); });  // so that it is asked
  }
  // Asks a node of which nothing is known yet.
  std::string ChannelOf(const std::string& address) {
    if (!Find(address).has_value()) Ask({address}, [](const NodeReport&) { return true; });
    return Find(address).value_or("");
  }
  std::optional<std::string> Find(const std::string& address) {
    std::lock_guard lock(mutex_);
    const auto found = channels_.find(WithoutNode(address));
    return found == channels_.end() ? std::nullopt : std::optional(found->second);
  }
  void Note(const std::string& address, const std::string& channel) {
    std::lock_guard lock(mutex_);
    channels_[WithoutNode(address)] = channel;
  }

  void Forget(const std::string& address) {
    std::lock_guard lock(mutex_);
    channels_.erase(WithoutNode(address));
  }

  const SessionOpener open_;
  std::mutex mutex_;
  std::map<std::string, std::string> channels_;  // by address; guarded by mutex_
};

}  // namespace

Transport& Network() {
  static auto* const transport = new NetworkTransport(OpenSession);  // threads may outlive main()
  return *transport;
}

std::unique_ptr<Transport> NewNetwork(SessionOpener open) {
  return std::make_unique<NetworkTransport>(std::move(open));
}

}  // namespace sextant::client
