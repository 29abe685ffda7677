// See etcd_client.h.
#include "client/routes/etcd_client.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "client/routes/etcd.grpc.pb.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/outside_tls.h"
#include "common/rpc/ping_timeout.h"
#include "common/rpc/status.h"

namespace sextant::edge {
namespace {

using KeyValues = etcdserverpb::KV::Stub;

constexpr absl::Duration kTimeout = absl::Seconds(3);
constexpr int64_t kKeysPerPage = 1000;
constexpr int kReadAttempts = 5;
constexpr char kTokenKey[] = "token";

std::shared_ptr<grpc::ChannelCredentials> TlsCredentials(const EtcdOptions& options) {
  if (!options.ca.empty()) return rpc::ChannelCredentialsFrom(TlsFilesOf(options));
  return rpc::IsTlsOn() ? rpc::ChannelCredentials() : grpc::SslCredentials({});
}

// FromGrpc's advice is about the cluster's flags.
absl::Status StatusOfMember(const grpc::Status& status, const std::string& member) {
  absl::Status said = rpc::FromGrpc(status, Text("etcd at ", member));
  if (!rpc::MayBeTlsMismatch(said)) return said;
  return absl::UnavailableError(
      Text("etcd at ", member, ": ", status.error_message(),
           " (if it uses TLS, give https://, and its authority with --etcd-ca; it may also require "
           "--etcd-cert)"));
}

// Another member would give the same answer to anything else.
bool IsNoAnswer(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsCancelled(status) || absl::IsUnimplemented(status);
}

// Not rpc::MakeChannel: etcd is nobody to show this process's login to.
std::shared_ptr<grpc::Channel> Connect(const EtcdOptions& options, const std::string& member) {
  grpc::ChannelArguments arguments;
  // A watch may be silent for hours: a member that is gone is noticed by these.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  for (const char* name : rpc::kPingTimeoutArguments) {
    arguments.SetInt(name, 5'000);
  }
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1'000);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // etcd limits a page by its keys, not its bytes, and a watch gets whole revisions.
  arguments.SetMaxReceiveMessageSize(-1);
  return grpc::CreateCustomChannel(
      EtcdTarget(member),
      UsesTls(options, member) ? TlsCredentials(options) : grpc::InsecureChannelCredentials(),
      arguments);
}

std::string EndOf(std::string_view prefix) {
  std::string end(prefix);
  ++end.back();  // ours end in "/"
  return end;
}

}  // namespace

EtcdClient::EtcdClient(EtcdOptions options)
    : options_(std::move(options)), usable_(CheckEtcdOptions(options_)) {
  if (!usable_.ok()) return;
  for (const std::string& member : options_.members) channels_.push_back(Connect(options_, member));
}

EtcdClient::~EtcdClient() = default;

void EtcdClient::PassOver(size_t member) {
  current_.compare_exchange_strong(member, (member + 1) % channels_.size());
}

absl::Status EtcdClient::Ask(const Call& call) {
  RETURN_IF_ERROR(usable_);
  std::vector<std::string> errors;
  bool is_late = false;  // then a change may have taken effect
  const size_t first = current_;
  for (size_t i = 0; i < channels_.size(); ++i) {
    const size_t member = (first + i) % channels_.size();
    absl::Status status = AskMember(member, call);
    if (!IsNoAnswer(status)) return status;
    PassOver(member);
    is_late |= absl::IsDeadlineExceeded(status);
    errors.emplace_back(status.message());
    std::lock_guard lock(mutex_);
    if (is_cancelled_) break;
  }
  return {is_late ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kUnavailable,
          absl::StrJoin(errors, "; ")};
}

absl::Status EtcdClient::AskMember(size_t member, const Call& call) {
  if (options_.login_file.empty()) {
    absl::Status status = Send(member, call, "");
    // An etcd with users answers a request without one with INVALID_ARGUMENT.
    if (!absl::IsInvalidArgument(status) && !absl::IsPermissionDenied(status)) return status;
    return {status.code(),
            Text(status.message(), " (if etcd has users, give one with --etcd-login-file)")};
  }
  if (const std::string known = token(); !known.empty()) {
    absl::Status status = Send(member, call, known);
    // The token has expired, or dates from before a change of etcd's users.
    if (!absl::IsUnauthenticated(status) && !absl::IsInvalidArgument(status)) return status;
  }
  RETURN_IF_ERROR(LogIn(member));
  return Send(member, call, token());
}

absl::Status EtcdClient::Send(size_t member, const Call& call, const std::string& token) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kTimeout));
  if (!token.empty()) context.AddMetadata(kTokenKey, token);
  return StatusOfMember(call(channels_[member], &context), options_.members[member]);
}

absl::Status EtcdClient::LogIn(size_t member) {
  ASSIGN_OR_RETURN(const EtcdLogin login, ReadEtcdLogin(options_));
  etcdserverpb::AuthenticateRequest request;
  request.set_name(login.user);
  request.set_password(login.password);
  etcdserverpb::AuthenticateResponse response;
  const auto authenticate = [&](const Channel& channel, grpc::ClientContext* context) {
    return etcdserverpb::Auth::Stub(channel).Authenticate(context, request, &response);
  };
  RETURN_IF_ERROR(Send(member, authenticate, ""));
  std::lock_guard lock(mutex_);
  token_ = response.token();
  return absl::OkStatus();
}

std::string EtcdClient::token() {
  std::lock_guard lock(mutex_);
  return token_;
}

absl::StatusOr<EtcdClient::Snapshot> EtcdClient::Read(std::string_view prefix) {
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<Snapshot> snapshot = ReadPages(prefix);
    if (!absl::IsOutOfRange(snapshot.status())) return snapshot;
    if (attempt == kReadAttempts) {
      return absl::UnavailableError(Text(
          "etcd compacts its history faster than the routes can be read; retry, or let it keep "
          "more revisions: ",
          snapshot.status().message()));
    }
  }
}

absl::StatusOr<EtcdClient::Snapshot> EtcdClient::ReadPages(std::string_view prefix) {
  etcdserverpb::RangeRequest request;
  request.set_key(prefix.data(), prefix.size());
  request.set_range_end(EndOf(prefix));
  request.set_limit(kKeysPerPage);
  Snapshot snapshot;
  while (true) {
    etcdserverpb::RangeResponse response;
    RETURN_IF_ERROR(Ask([&](const Channel& channel, grpc::ClientContext* context) {
      return KeyValues(channel).Range(context, request, &response);
    }));
    if (snapshot.revision == 0) snapshot.revision = response.header().revision();
    for (const etcdserverpb::KeyValue& entry : response.kvs()) {
      snapshot.entries.emplace_back(entry.key(), entry.value());
    }
    if (!response.more()) return snapshot;
    if (response.kvs().empty()) return absl::UnavailableError("etcd sent an empty page of keys");
    request.set_key(snapshot.entries.back().first + '\0');  // the next possible key
    request.set_revision(snapshot.revision);
  }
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
  // A deletion that is repeated after a lost answer finds nothing, so the key is looked up first.
  etcdserverpb::RangeRequest lookup;
  lookup.set_key(key);
  etcdserverpb::RangeResponse before;
  absl::Status looked_up = Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).Range(context, lookup, &before);
  });
  // A user of etcd may have the permission to write without that to read.
  if (!looked_up.ok() && !absl::IsPermissionDenied(looked_up)) return looked_up;
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(key);
  etcdserverpb::DeleteRangeResponse response;
  RETURN_IF_ERROR(Ask([&](const Channel& channel, grpc::ClientContext* context) {
    return KeyValues(channel).DeleteRange(context, request, &response);
  }));
  return response.deleted() > 0 || !before.kvs().empty();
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
  RETURN_IF_ERROR(usable_);
  const size_t member = current_;
  grpc::ClientContext context;
  if (const std::string known = token(); !known.empty()) context.AddMetadata(kTokenKey, known);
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
  // etcd does not report a deletion at the very revision of a compaction. A watch that begins one
  // revision before the first change it needs is refused instead.
  create.set_start_revision(revision);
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
  const absl::Status status = StatusOfMember(stream->Finish(), options_.members[member]);
  {
    std::lock_guard lock(mutex_);
    watch_ = nullptr;
  }
  if (absl::IsOutOfRange(end)) return end;
  PassOver(member);
  return end.ok() ? status : end;
}

void EtcdClient::CancelWatch() {
  std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (watch_ != nullptr) watch_->TryCancel();
}

}  // namespace sextant::edge
