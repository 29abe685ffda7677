// See etcd_client.h.
#include "client/routes/etcd_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/routes/etcd.grpc.pb.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "common/rpc/tls.h"

namespace sextant::edge {
namespace {

using KeyValues = etcdserverpb::KV::Stub;

constexpr absl::Duration kTimeout = absl::Seconds(3);
constexpr std::string_view kTls = "https://";

// Not rpc::MakeChannel: etcd is nobody to show this process's login to.
std::shared_ptr<grpc::Channel> Connect(const std::string& member) {
  grpc::ChannelArguments arguments;
  // A watch may be silent for hours: a member that is gone is noticed by these.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5'000);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1'000);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  if (!member.starts_with(kTls)) {
    return grpc::CreateCustomChannel(member, grpc::InsecureChannelCredentials(), arguments);
  }
  return grpc::CreateCustomChannel(member.substr(kTls.size()), rpc::ChannelCredentials(),
                                   arguments);
}

std::string EndOf(std::string_view prefix) {
  std::string end(prefix);
  ++end.back();  // ours end in "/"
  return end;
}

}  // namespace

EtcdClient::EtcdClient(const std::vector<std::string>& members) : members_(members) {
  for (const std::string& member : members_) channels_.push_back(Connect(member));
}

EtcdClient::~EtcdClient() = default;

absl::Status EtcdClient::Failed(const absl::Status& why) {
  current_ = (current_ + 1) % members_.size();
  return why;
}

absl::Status EtcdClient::Ask(const Call& call) {
  const size_t member = current_;
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kTimeout));
  const absl::Status status =
      rpc::FromGrpc(call(channels_[member], &context), Text("etcd at ", members_[member]));
  return status.ok() ? status : Failed(status);
}

absl::StatusOr<EtcdClient::Snapshot> EtcdClient::Read(std::string_view prefix) {
  etcdserverpb::RangeRequest request;
  request.set_key(prefix.data(), prefix.size());
  request.set_range_end(EndOf(prefix));
  etcdserverpb::RangeResponse response;
  RETURN_IF_ERROR(Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).Range(context, request, &response);
  }));
  Snapshot snapshot{.revision = response.header().revision()};
  for (const etcdserverpb::KeyValue& entry : response.kvs()) {
    snapshot.entries.emplace_back(entry.key(), entry.value());
  }
  return snapshot;
}

absl::Status EtcdClient::Put(const std::string& key, const std::string& value) {
  etcdserverpb::PutRequest request;
  request.set_key(key);
  request.set_value(value);
  etcdserverpb::PutResponse response;
  return Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).Put(context, request, &response);
  });
}

absl::StatusOr<bool> EtcdClient::Remove(const std::string& key) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(key);
  etcdserverpb::DeleteRangeResponse response;
  RETURN_IF_ERROR(Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).DeleteRange(context, request, &response);
  }));
  return response.deleted() > 0;
}

absl::Status EtcdClient::Compact(int64_t revision) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  etcdserverpb::CompactionResponse response;
  return Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).Compact(context, request, &response);
  });
}

absl::Status EtcdClient::Watch(
    std::string_view prefix, int64_t revision,
    const std::function<void(const std::vector<Change>&, int64_t)>& heard) {
  const size_t member = current_;
  grpc::ClientContext context;
  // A member that has lost the others ends the watch, instead of keeping still.
  context.AddMetadata("hasleader", "true");
  {
    std::lock_guard lock(mutex_);
    if (is_cancelled_) return absl::CancelledError("the watch was cancelled");
    watch_ = &context;
  }
  const auto stream = etcdserverpb::Watch::NewStub(channels_[member])->Watch(&context);
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(prefix.data(), prefix.size());
  create.set_range_end(EndOf(prefix));
  create.set_start_revision(revision + 1);
  create.set_progress_notify(true);
  stream->Write(request);
  absl::Status end;
  for (etcdserverpb::WatchResponse response; end.ok() && stream->Read(&response);) {
    const int64_t reached = response.header().revision();
    if (response.compact_revision() > 0 || (response.created() && reached < revision)) {
      end = absl::OutOfRangeError(Text("etcd keeps no changes since revision ", revision));
    } else if (response.canceled()) {
      end = absl::UnavailableError(Text("etcd ended the watch: ", response.cancel_reason()));
    } else {
      std::vector<Change> changes;
      for (const etcdserverpb::Event& event : response.events()) {
        const bool is_there = event.type() == etcdserverpb::Event::PUT;
        changes.push_back(
            {event.kv().key(), is_there ? std::optional(event.kv().value()) : std::nullopt});
      }
      // While old changes are sent, the header is ahead of them.
      const int64_t told =
          changes.empty() ? reached : response.events().rbegin()->kv().mod_revision();
      heard(changes, response.created() ? revision : told);
    }
  }
  if (!end.ok()) context.TryCancel();
  const absl::Status status = rpc::FromGrpc(stream->Finish(), Text("etcd at ", members_[member]));
  {
    std::lock_guard lock(mutex_);
    watch_ = nullptr;
  }
  if (absl::IsOutOfRange(end)) return end;
  return Failed(end.ok() ? status : end);
}

void EtcdClient::CancelWatch() {
  std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (watch_ != nullptr) watch_->TryCancel();
}

}  // namespace sextant::edge
