// See volume_calls.h.
#include "client/volume_calls.h"

#include <utility>

#include "absl/time/clock.h"
#include "client/append_channels.h"
#include "client/connect.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/expectation.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/nothing_done.h"
#include "common/rpc/status.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::client {
namespace {

// While a node is away it is tried often, so that it is found as soon as it is back.
constexpr rpc::ChannelOptions kChannel{.reconnect_max_ms = 100};

bool IsRetriable(absl::StatusCode code) {
  return code == absl::StatusCode::kUnavailable || code == absl::StatusCode::kResourceExhausted;
}

absl::Status StatusFrom(const grpc::Status& status, const VolumeNode& node) {
  const absl::Status said = rpc::FromGrpc(status, node.address);
  if (!absl::IsUnimplemented(said)) return said;
  return absl::UnimplementedError(Text(node.address, ": the node keeps no log"));
}

}  // namespace

VolumeCalls::VolumeCalls(std::vector<std::string> endpoints, const VolumeOptions& options)
    : options_(options), directory_(std::move(endpoints), run::Random64()) {}

std::chrono::system_clock::time_point VolumeCalls::ReadDeadline() const {
  constexpr absl::Duration kReadTimeout = absl::Seconds(10);
  return absl::ToChronoTime(absl::Now() + std::min(kReadTimeout, options_.patience));
}

absl::StatusOr<VolumeNode> VolumeCalls::NodeAt(const std::string& address, bool needs_writer,
                                               run::Deadline deadline) {
  {
    std::lock_guard lock(mutex_);
    const auto known = nodes_.find({address, needs_writer});
    // Behind a balancer, a channel that connects again may reach another node.
    if (known != nodes_.end() &&
        (!NamesNode(address) ||
         known->second.channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY)) {
      return known->second;
    }
  }
  const auto dial = [needs_writer](const std::string& to) {
    return needs_writer ? rpc::MakeWriterChannel(to, kChannel) : rpc::MakeChannel(to, kChannel);
  };
  ASSIGN_OR_RETURN(const rpc::NodeConnection connection,
                   rpc::ConnectToNode(address, deadline, dial));
  if (needs_writer && connection.only_reads) return rpc::NotTheWriterError(address);
  const VolumeNode node{address,
                        connection.channel,
                        v1::VolumeService::NewStub(connection.channel),
                        needs_writer,
                        std::make_shared<AppendChannels>(),
                        options_.is_physical};
  std::lock_guard lock(mutex_);
  return nodes_[{address, needs_writer}] = node;
}

absl::StatusOr<VolumeNode> VolumeCalls::Connect(Preference preference, Instant deadline,
                                                const IsCancelled& is_cancelled) {
  ASSIGN_OR_RETURN(const std::string address, directory_.Find(preference, deadline, is_cancelled));
  // An append on a connection that is already closed would have an unknown outcome.
  const int64_t now_ns = run::Now().nanos();
  if (absl::Nanoseconds(now_ns - last_call_ns_.exchange(now_ns)) >= kQuietConnection) {
    NoticeClosedConnections();
  }
  const run::Deadline until = absl::Now() + ConnectTimeout(options_.patience);
  absl::StatusOr<VolumeNode> node = NodeAt(address, preference == Preference::kWriter, until);
  if (node.ok() && WaitUntilConnected(node->channel.get(), until).ok()) return node;
  directory_.Suspect(address);
  if (!node.ok()) return node;
  return absl::UnavailableError(Text("no compute node answers at ", address));
}

void VolumeCalls::Suspect(const VolumeNode& node) {
  directory_.Suspect(node.address);
  // Its connection may have reached another node than the next one will.
  std::lock_guard lock(mutex_);
  std::erase_if(nodes_, [&node](const auto& known) { return known.second.stub == node.stub; });
}

bool VolumeCalls::ShouldLeave(const VolumeNode& node) {
  const Preference preference = node.needs_writer ? Preference::kWriter : options_.preference;
  directory_.Refresh(node.address, preference, /*is_stream=*/true);
  return directory_.ShouldLeave(node.address, preference, /*holds_state=*/false);
}

void VolumeCalls::Observe(uint64_t lsn) {
  uint64_t seen = token_;
  while (seen < lsn && !token_.compare_exchange_weak(seen, lsn)) {
  }
}

absl::Status VolumeCalls::Repeat(Preference preference, const Attempt& attempt,
                                 const IsCancelled& is_cancelled) {
  if (options_.preference == Preference::kOnly) preference = Preference::kOnly;
  Instant give_up_at = run::Now() + options_.patience;
  RetryDelays backoff(run::Random64());
  for (;;) {
    const absl::StatusOr<VolumeNode> node = Connect(preference, give_up_at, is_cancelled);
    const Tried tried = node.ok() ? attempt(*node) : Tried{.status = node.status()};
    if (tried.status.ok()) return tried.status;
    if (is_cancelled()) return absl::CancelledError("interrupted");
    if (tried.has_progressed) {
      give_up_at = run::Now() + options_.patience;
      backoff.Reset();
    }
    const absl::StatusCode code = tried.status.code();
    const Verdict verdict = Judge({
        .kind = node.ok() ? Setback::Kind::kAnswered : Setback::Kind::kNotSent,
        .code = code,
        .is_unknown = !tried.is_nothing_done,
        .is_retriable = IsRetriable(code),
        .is_nothing_done = tried.is_nothing_done,
    });
    if (node.ok() && RaisesDoubt(verdict, code)) Doubt(*node);
    if (verdict == Verdict::kReportUnknown) return UnknownOutcome(tried.status);
    if (node.ok() && verdict == Verdict::kRetryElsewhere) Suspect(*node);
    const absl::Duration pause = backoff.Next();
    const bool is_refused =
        preference == Preference::kOnly && code == absl::StatusCode::kFailedPrecondition;
    if (verdict == Verdict::kReport || is_refused || run::Now() + pause >= give_up_at) {
      return NothingAppended(tried.status);
    }
    run::Pause(pause);
  }
}

absl::Status VolumeCalls::Read(const Attempt& attempt) {
  const absl::Status status = Repeat(options_.preference, attempt);
  const bool may_lag =
      options_.preference == Preference::kAny || options_.preference == Preference::kReader;
  if (!may_lag || !absl::IsOutOfRange(status)) return status;
  return Repeat(Preference::kWriter, attempt);
}

absl::Status UnknownOutcome(const absl::Status& why) {
  return WithInfo(absl::Status(why.code(), Text(View(why.message()),
                                                ": whether the mini-transaction took effect is "
                                                "unknown; check the data before you retry")),
                  {.outcome = Outcome::kUnknown});
}

absl::Status NothingAppended(const absl::Status& why) {
  // Another node may be the writer by now.
  const bool is_retriable = IsRetriable(why.code()) || absl::IsFailedPrecondition(why);
  return WithInfo(why, {.is_retriable = is_retriable});
}

VolumeCalls::Tried TriedRead(const grpc::Status& status, const VolumeNode& node) {
  const absl::Status said = StatusFrom(status, node);
  // A node that is silent, or ends its calls as it stops, is no answer; another one may have it.
  const bool is_lost = absl::IsDeadlineExceeded(said) || absl::IsCancelled(said);
  return {.status = is_lost ? absl::UnavailableError(said.message()) : said};
}

VolumeCalls::Tried TriedAppend(const grpc::Status& status, const VolumeNode& node,
                               const grpc::ClientContext& context) {
  const absl::Status said = StatusFrom(status, node);
  // A call that the node does not know was not begun either.
  return {.status = said,
          .is_nothing_done = absl::IsUnimplemented(said) || rpc::IsNothingDone(context)};
}

}  // namespace sextant::client
