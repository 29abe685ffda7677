// A Load's session by MySQL's protocol. See doors.h.
#include <functional>
#include <utility>

#include "cli/fault/load/door_stream.h"
#include "cli/fault/load/doors.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/mysql/mysql_client.h"

namespace sextant::fault {
namespace {

constexpr int kOutcomeUnknown = 1180;  // docs/CONNECTING.md

// With its parameters, which are whole numbers, in their places: "?1".
std::string WithParameters(const v1::SqlStatement& statement) {
  std::string sql = statement.sql();
  for (int i = statement.parameters_size(); i > 0; --i) {
    const std::string place = Text("?", i), value = Text(statement.parameters(i - 1).integer());
    for (size_t at = 0; (at = sql.find(place, at)) != std::string::npos; at += value.size()) {
      sql.replace(at, place.size(), value);
    }
  }
  return sql;
}

void AddReply(const mysql::Reply& reply, v1::SqlResponse* response) {
  v1::StatementResult* const ours = response->add_results();
  ours->set_changes(static_cast<int64_t>(reply.changes));
  for (const auto& row : reply.rows) {
    v1::Row* const values = ours->add_rows();
    for (const std::optional<std::string>& value : row) {
      v1::SqlValue* const text = values->add_values();
      if (value.has_value()) text->set_text(*value);
    }
  }
}

using Connection = std::shared_ptr<mysql::MysqlClient>;

absl::Status EndOf(const mysql::Reply& reply) {
  return reply.error == 0 ? absl::OkStatus() : absl::UnavailableError(reply.text());
}

absl::StatusOr<Connection> Connect(const std::string& address, absl::Duration patience) {
  auto client = std::make_shared<mysql::MysqlClient>(address, absl::ToChronoMilliseconds(patience));
  RETURN_IF_ERROR(EndOf(client->LogIn()));
  client->SetPatience(kDoorPatience);
  return client;
}

class MysqlStream : public DoorStream {
 public:
  MysqlStream(const std::string& address, Connection client)
      : DoorStream(address), client_(std::move(client)) {}

  void Cancel() override { client_->Cancel(); }

 protected:
  virtual mysql::Reply Query(const std::string& sql) { return client_->Query(sql); }

 private:
  absl::Status Run(const v1::SqlRequest& request, v1::SqlResponse* response) override {
    const bool is_atomic = request.atomic(), only_reads = OnlyReads(request);
    if (is_atomic) {
      const char* const begin = only_reads ? "START TRANSACTION READ ONLY" : "START TRANSACTION";
      RETURN_IF_ERROR(Ask(begin, nullptr, response));
    }
    for (const v1::SqlStatement& statement : request.statements()) {
      if (response->has_error()) return absl::OkStatus();
      RETURN_IF_ERROR(Ask(WithParameters(statement), response, response));
    }
    if (!is_atomic || response->has_error()) return absl::OkStatus();
    if (!only_reads) NoteCommitSent();
    return Ask("COMMIT", nullptr, response);
  }

  // `results`: null: nobody asks for what it gives.
  absl::Status Ask(const std::string& sql, v1::SqlResponse* results, v1::SqlResponse* response) {
    const mysql::Reply reply = Query(sql);
    if (reply.error < 0) return EndOf(reply);
    if (reply.error != 0) {
      Fail(reply.text(), reply.error == kOutcomeUnknown, response);
    } else if (results != nullptr) {
      AddReply(reply, results);
    }
    return absl::OkStatus();
  }

  const Connection client_;
};

// Ends with a connection that is as good as new, or broken.
class KeptStream final : public MysqlStream {
 public:
  KeptStream(const std::string& address, Connection client, std::function<void()> lose)
      : MysqlStream(address, std::move(client)), lose_(std::move(lose)) {}
  ~KeptStream() override {
    if (!is_lost_) KeptStream::Query("ROLLBACK");
  }

 private:
  mysql::Reply Query(const std::string& sql) override {
    mysql::Reply reply = MysqlStream::Query(sql);
    if (reply.error < 0 && !std::exchange(is_lost_, true)) lose_();
    return reply;
  }

  const std::function<void()> lose_;
  bool is_lost_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<client::SqlStream>> KeptConnections::Open(const std::string& address,
                                                                         absl::Duration patience) {
  std::lock_guard<std::mutex> lock(mutex_);
  const std::thread::id thread = std::this_thread::get_id();
  Connection& connection = connections_[thread];
  if (connection == nullptr) {
    ASSIGN_OR_RETURN(connection, Connect(address, patience));
  }
  return std::make_unique<KeptStream>(address, connection, [this, thread] {
    ++lost_;
    std::lock_guard<std::mutex> lost(mutex_);
    connections_.erase(thread);
  });
}

absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenOverMysql(const std::string& address,
                                                                 absl::Duration patience) {
  ASSIGN_OR_RETURN(Connection client, Connect(address, patience));
  return std::make_unique<MysqlStream>(address, std::move(client));
}

}  // namespace sextant::fault
