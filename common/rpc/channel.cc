// The gRPC channel arguments and why each is set. See channel.h.
#include "common/rpc/channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>
#include <grpcpp/support/client_interceptor.h>

#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "common/base/node_address.h"
#include "common/rpc/database_address.h"
#include "common/rpc/expectation.h"
#include "common/rpc/ping_timeout.h"
#include "common/rpc/steady_waits.h"
#include "common/rpc/tls.h"
#include "common/rpc/unlimited_channel.h"

namespace sextant::rpc {
namespace {

std::string& Login() {
  static auto* const login = new std::string;
  return *login;
}

struct LoginsByAddress {
  std::mutex mutex;
  std::map<std::string, std::string> logins;
};

LoginsByAddress& OtherLogins() {
  static auto* const logins = new LoginsByAddress;
  return *logins;
}

bool HasOwnLogin(const std::string& address) {
  LoginsByAddress& others = OtherLogins();
  std::lock_guard lock(others.mutex);
  return others.logins.contains(WithoutNode(address));
}

using Metadata = std::multimap<std::string, std::string>;

// Adds to the metadata of every call. Call credentials would do the same, but gRPC takes those with
// TLS alone.
class MetadataInterceptor final : public grpc::experimental::Interceptor {
 public:
  MetadataInterceptor(const Metadata& metadata, std::string login)
      : metadata_(metadata), login_(std::move(login)) {}
  void Intercept(grpc::experimental::InterceptorBatchMethods* methods) override {
    using grpc::experimental::InterceptionHookPoints;
    if (methods->QueryInterceptionHookPoint(InterceptionHookPoints::PRE_SEND_INITIAL_METADATA)) {
      methods->GetSendInitialMetadata()->insert(metadata_.begin(), metadata_.end());
      if (!login_.empty()) methods->GetSendInitialMetadata()->emplace("authorization", login_);
    }
    methods->Proceed();
  }

 private:
  const Metadata& metadata_;
  const std::string login_;
};

class MetadataInterceptors final : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  // `login_at`: the address whose login is looked up for each call; empty: none is.
  MetadataInterceptors(Metadata metadata, std::string login_at)
      : metadata_(std::move(metadata)), login_at_(std::move(login_at)) {}
  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo*) override {
    return new MetadataInterceptor(metadata_, login_at_.empty() ? "" : LoginFor(login_at_));
  }

 private:
  const Metadata metadata_;
  const std::string login_at_;
};

}  // namespace

void UseLogin(std::string authorization) { Login() = std::move(authorization); }
const std::string& LoginInUse() { return Login(); }

void UseLoginAt(const std::string& address, std::string authorization) {
  LoginsByAddress& others = OtherLogins();
  std::lock_guard lock(others.mutex);
  others.logins[WithoutNode(address)] = std::move(authorization);
}

std::string LoginFor(const std::string& address) {
  LoginsByAddress& others = OtherLogins();
  std::lock_guard lock(others.mutex);
  const auto found = others.logins.find(WithoutNode(address));
  return found != others.logins.end() ? found->second : LoginInUse();
}

namespace {

constexpr int kUnlimited = -1;

std::shared_ptr<grpc::Channel> MakeWithLimit(const std::string& address,
                                             const ChannelOptions& options, int max_received_bytes,
                                             Metadata metadata = {}) {
  LinkSteadyWaits();
  grpc::ChannelArguments args;
  args.SetMaxReceiveMessageSize(max_received_bytes);
  args.SetMaxSendMessageSize(kMaxMessageBytes);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, options.keepalive_interval_ms);
  for (const char* name : kPingTimeoutArguments) {
    args.SetInt(name, options.keepalive_timeout_ms);
  }
  args.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);  // as many as it takes
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, options.connect_timeout_ms);
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, options.reconnect_min_ms);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, options.reconnect_max_ms);
  // A restarted container has another address behind the same name. gRPC would look it up again
  // after 30 s only.
  args.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, options.reconnect_max_ms);
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, options.own_connection ? 1 : 0);
  if (options.idle_timeout_ms > 0) {
    args.SetInt(GRPC_ARG_CLIENT_IDLE_TIMEOUT_MS, options.idle_timeout_ms);
  }
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // http_proxy in the environment is not for peers
  const bool has_own_login = HasOwnLogin(address);  // which may change
  if (NamesDatabase(address)) {
    metadata.emplace(kDatabaseKey, DatabaseIn(address));
  } else if (!has_own_login && !LoginInUse().empty()) {
    metadata.emplace("authorization", LoginInUse());
  }
  if (NamesNode(address)) metadata.emplace(kNodeKey, NodeIn(address));
  const std::string target = WithoutDatabase(WithoutNode(address));
  if (metadata.empty() && !has_own_login)
    return grpc::CreateCustomChannel(target, ChannelCredentials(), args);
  std::vector<std::unique_ptr<grpc::experimental::ClientInterceptorFactoryInterface>> adders;
  adders.push_back(
      std::make_unique<MetadataInterceptors>(std::move(metadata), has_own_login ? address : ""));
  return grpc::experimental::CreateCustomChannelWithInterceptors(target, ChannelCredentials(), args,
                                                                 std::move(adders));
}

}  // namespace

std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           const ChannelOptions& options) {
  return MakeWithLimit(address, options, kMaxMessageBytes);
}

std::shared_ptr<grpc::Channel> MakeWriterChannel(const std::string& address,
                                                 const ChannelOptions& options) {
  return MakeWithLimit(address, options, kUnlimited, {{kRoleKey, kWriterRole}});
}

std::shared_ptr<grpc::Channel> MakeUnlimitedChannel(const std::string& address,
                                                    const ChannelOptions& options) {
  return MakeWithLimit(address, options, kUnlimited);
}

std::shared_ptr<grpc::Channel> DialUnlimited(const std::string& address) {
  return MakeUnlimitedChannel(address, {});
}

}  // namespace sextant::rpc
