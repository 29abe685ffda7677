// Connections that speak SqlService: by gRPC, by the SQL channel, and by the client library.
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "client/access.h"
#include "client/channel_stream.h"
#include "client/convert.h"
#include "client/session.h"
#include "client/sql_stream.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/rpc/channel.h"
#include "common/rpc/status.h"
#include "sextant/v1/sql.grpc.pb.h"
#include "tests/integration/entrances/connection.h"

namespace sextant::testing {
namespace {

// The login is a setting of the process. A connection takes it when it is made.
void LogInAs(const Endpoint& endpoint) {
  const absl::Status used = client::UseAccess(
      {.login = endpoint.user + ":" + endpoint.password, .tls_ca = endpoint.ca_file});
  SEXTANT_CHECK(used.ok()) << used;
}

absl::Time Deadline() { return absl::Now() + absl::FromChrono(kAnswerTimeout); }

v1::SqlRequest RequestOf(const std::string& sql) {
  return client::ToProto(client::Request{.statements = {{sql}}});
}

Answer AnswerOf(const absl::StatusOr<client::Reply>& reply) {
  if (!reply.ok()) {
    return {.code = absl::StatusCodeToString(reply.status().code()),
            .message = std::string(reply.status().message()),
            .is_outcome_unknown = client::IsOutcomeUnknown(reply.status())};
  }
  Answer answer;
  for (const client::Row& row : reply->rows()) {
    for (const client::Value& value : row) answer.Add(client::ToText(value), &value == &row.back());
  }
  if (!reply->results.empty()) answer.last_insert_rowid = reply->results.back().last_insert_rowid;
  return answer;
}

class StreamConnection final : public Connection {
 public:
  explicit StreamConnection(absl::StatusOr<std::unique_ptr<client::SqlStream>> stream)
      : stream_(std::move(stream)) {}

  // Receive reports a broken stream.
  void Send(const std::string& sql) override {
    if (stream_.ok()) (*stream_)->Send(RequestOf(sql));
  }
  Answer Receive() override { return AnswerOf(ReceiveReply()); }

 private:
  absl::StatusOr<client::Reply> ReceiveReply() {
    RETURN_IF_ERROR(stream_.status());
    client::Reply reply;
    for (bool is_last = false; !is_last;) {
      v1::SqlResponse response;
      if (!(*stream_)->Receive(&response)) return (*stream_)->end();
      is_last = response.is_last();
      RETURN_IF_ERROR(client::AddTo(&reply, &response));
    }
    return reply;
  }

  const absl::StatusOr<std::unique_ptr<client::SqlStream>> stream_;
};

class BatchConnection final : public Connection {
 public:
  explicit BatchConnection(const std::string& address)
      : stub_(v1::SqlService::NewStub(
            rpc::MakeChannel(address, {.keepalive_interval_ms = rpc::kQuietIntervalMs,
                                       .keepalive_timeout_ms = rpc::kQuietTimeoutMs,
                                       .connect_timeout_ms = rpc::kQuietTimeoutMs}))) {}
  ~BatchConnection() override {
    if (answer_.valid()) context_->TryCancel();
  }

  void Send(const std::string& sql) override {
    context_ = std::make_unique<grpc::ClientContext>();
    context_->set_deadline(absl::ToChronoTime(Deadline()));
    answer_ = std::async(std::launch::async, [this, sql] { return AnswerOf(Call(sql)); });
  }
  Answer Receive() override { return answer_.get(); }

 private:
  absl::StatusOr<client::Reply> Call(const std::string& sql) {
    v1::SqlResponse response;
    RETURN_IF_ERROR(rpc::FromGrpc(stub_->Batch(context_.get(), RequestOf(sql), &response), "node"));
    client::Reply reply;
    RETURN_IF_ERROR(client::AddTo(&reply, &response));
    return reply;
  }

  const std::unique_ptr<v1::SqlService::Stub> stub_;
  std::unique_ptr<grpc::ClientContext> context_;
  std::future<Answer> answer_;  // last: its destructor waits for the call
};

class LibraryConnection final : public Connection {
 public:
  explicit LibraryConnection(Endpoint endpoint)
      : endpoint_(std::move(endpoint)),
        session_(client::Client({endpoint_.address})
                     .NewSession({.preference = client::Preference::kOnly,
                                  .connect_patience = absl::Seconds(5)})) {
    // Connects now, so that a later statement does not race with the login of another connection.
    LogInAs(endpoint_);
    connected_ = session_->Execute("SELECT 1").status();
  }
  ~LibraryConnection() override {
    if (answer_.valid()) session_->Cancel();
  }

  void Send(const std::string& sql) override {
    if (!connected_.ok()) return;
    LogInAs(endpoint_);  // the library connects again after the end of a session
    answer_ =
        std::async(std::launch::async, [this, sql] { return AnswerOf(session_->Execute(sql)); });
  }
  Answer Receive() override { return connected_.ok() ? answer_.get() : AnswerOf(connected_); }

 private:
  absl::Status connected_;
  const Endpoint endpoint_;
  const std::unique_ptr<client::Session> session_;
  std::future<Answer> answer_;  // last: its destructor waits for the call
};

absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenChannel(const std::string& address) {
  ASSIGN_OR_RETURN(auto stream, client::OpenChannel(address, "ipv4:" + address, Deadline()));
  if (!stream.has_value()) return absl::UnavailableError("the node has no SQL channel");
  return *std::move(stream);
}

}  // namespace

std::unique_ptr<Connection> ConnectByGrpcBatch(const Endpoint& endpoint) {
  LogInAs(endpoint);
  return std::make_unique<BatchConnection>(endpoint.address);
}

std::unique_ptr<Connection> ConnectByGrpc(const Endpoint& endpoint) {
  LogInAs(endpoint);
  return std::make_unique<StreamConnection>(client::SqlStream::Open(endpoint.address, Deadline()));
}

std::unique_ptr<Connection> ConnectByChannel(const Endpoint& endpoint) {
  LogInAs(endpoint);
  return std::make_unique<StreamConnection>(OpenChannel(endpoint.address));
}

std::unique_ptr<Connection> ConnectByLibrary(const Endpoint& endpoint) {
  return std::make_unique<LibraryConnection>(endpoint);
}

Answer BindNullsByLibrary(const Endpoint& endpoint, const std::string& sql, size_t count) {
  LogInAs(endpoint);
  const auto session = client::Client({endpoint.address}).NewSession();
  return AnswerOf(session->Execute(sql, std::vector<client::Value>(count)));
}

}  // namespace sextant::testing
