// Transport over the network. See transport.h; streams are in sql_stream.cc and channel_stream.cc.
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "client/channel_stream.h"
#include "client/node_report.h"
#include "client/transport.h"
#include "common/rpc/status_poller.h"

namespace sextant::client {
namespace {

class NetworkTransport final : public Transport {
 public:
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string& address,
                                                  absl::Duration patience) override {
    const absl::Time deadline = absl::Now() + patience;
    if (const std::string channel = ChannelOf(address); !channel.empty()) {
      auto opened = OpenChannel(address, channel, deadline);
      if (!opened.ok()) return opened.status();
      if (opened->has_value()) return **std::move(opened);
      Forget(address);  // so that it is asked again
    }
    return SqlStream::Open(address, deadline);
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const NodeReport&)>& hear) override {
    // A poller for each round leaves no thread and no connection behind in the user's process.
    rpc::StatusPoller().PollEach(addresses, rpc::BriefComputeQuery(),
                                 [&](const rpc::Answer<v1::ComputeStatus>& answer) {
                                   const NodeReport report = ReportOf(answer);
                                   if (report.answers) Note(report.address, report.channel);
                                   return hear(report);
                                 });
  }

 private:
  // Asks a node of which nothing is known yet.
  std::string ChannelOf(const std::string& address) {
    if (!Find(address).has_value()) Ask({address}, [](const NodeReport&) { return true; });
    return Find(address).value_or("");
  }
  std::optional<std::string> Find(const std::string& address) {
    std::lock_guard lock(mutex_);
    const auto found = channels_.find(address);
    return found == channels_.end() ? std::nullopt : std::optional(found->second);
  }
  void Note(const std::string& address, const std::string& channel) {
    std::lock_guard lock(mutex_);
    channels_[address] = channel;
  }

  void Forget(const std::string& address) {
    std::lock_guard lock(mutex_);
    channels_.erase(address);
  }

  std::mutex mutex_;
  std::map<std::string, std::string> channels_;  // by address; guarded by mutex_
};

}  // namespace

Transport& Network() {
  static NetworkTransport transport;
  return transport;
}

}  // namespace sextant::client
