// A Load's session by MySQL's protocol. See protocols.h.
#include <fcntl.h>
#include <mariadb/errmsg.h>
#include <mariadb/mysql.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/load/protocol_stream.h"
#include "fault/load/protocols.h"

namespace sextant::fault {

// A connection of MariaDB's client library. For one thread, except Cancel().
class MariadbConnection {
 public:
  MariadbConnection() = default;
  MariadbConnection(const MariadbConnection&) = delete;
  ~MariadbConnection() {
    mysql_close(mysql_);
    if (socket_ >= 0) ::close(socket_);
  }

  absl::Status Connect(const std::string& address, absl::Duration timeout) {
    const HostPort at = ParseHostPort(address).value_or(HostPort());
    // The library counts in whole seconds, and takes 0 for no limit.
    const auto connect_seconds =
        static_cast<unsigned>(std::max<int64_t>(absl::ToInt64Seconds(timeout), 1));
    const auto answer_seconds = static_cast<unsigned>(kProtocolTimeout.count());
    const unsigned protocol = MYSQL_PROTOCOL_TCP, sends_files = 0;
    mysql_options(mysql_, MYSQL_OPT_CONNECT_TIMEOUT, &connect_seconds);
    mysql_options(mysql_, MYSQL_OPT_READ_TIMEOUT, &answer_seconds);
    mysql_options(mysql_, MYSQL_OPT_WRITE_TIMEOUT, &answer_seconds);
    mysql_options(mysql_, MYSQL_OPT_PROTOCOL, &protocol);
    mysql_options(mysql_, MYSQL_OPT_LOCAL_INFILE, &sends_files);
    // It would take port 0 for MySQL's default port.
    if (at.port == 0) return absl::UnavailableError(Text("no MySQL port at \"", address, "\""));
    if (mysql_real_connect(mysql_, at.host.c_str(), "fault", "", nullptr, at.port, nullptr, 0) ==
        nullptr) {
      return absl::UnavailableError(error_text());
    }
    socket_ = ::fcntl(mysql_get_socket(mysql_), F_DUPFD_CLOEXEC, 0);
    return absl::OkStatus();
  }

  // Returns the server's error number, or 0 and fills `result`. An error: the connection broke.
  absl::StatusOr<unsigned> Query(const std::string& sql, v1::StatementResult* result) {
    if (mysql_real_query(mysql_, sql.data(), sql.size()) == 0) ReadResult(result);
    const unsigned error = mysql_errno(mysql_);
    const bool is_of_library = (error >= CR_MIN_ERROR && error <= CR_MAX_ERROR) ||
                               (error >= CER_MIN_ERROR && error <= CER_MAX_ERROR);
    if (is_of_library) return absl::UnavailableError(error_text());
    return error;
  }
  std::string error_text() const { return Text(mysql_errno(mysql_), " ", mysql_error(mysql_)); }
  void Cancel() const { ::shutdown(socket_, SHUT_RDWR); }

 private:
  void ReadResult(v1::StatementResult* result) {
    MYSQL_RES* const rows = mysql_store_result(mysql_);
    if (rows == nullptr)
      return result->set_changes(static_cast<int64_t>(mysql_affected_rows(mysql_)));
    while (char* const* const row = mysql_fetch_row(rows)) {
      const auto* const sizes = mysql_fetch_lengths(rows);
      v1::Row* const values = result->add_rows();
      for (unsigned i = 0; i < mysql_num_fields(rows); ++i) {
        v1::SqlValue* const value = values->add_values();
        if (row[i] != nullptr) value->set_text(row[i], sizes[i]);
      }
    }
    mysql_free_result(rows);
  }

  MYSQL* const mysql_ = mysql_init(nullptr);
  // A duplicate for Cancel(), because the library closes its own at any error.
  int socket_ = -1;
};

namespace {

constexpr unsigned kOutcomeUnknown = 1180;  // docs/reference/errors.md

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

using Connection = std::shared_ptr<MariadbConnection>;

absl::StatusOr<Connection> Connect(const std::string& address, absl::Duration patience) {
  auto client = std::make_shared<MariadbConnection>();
  RETURN_IF_ERROR(client->Connect(address, patience));
  return client;
}

class MysqlStream : public ProtocolStream {
 public:
  MysqlStream(const std::string& address, Connection client)
      : ProtocolStream(address), client_(std::move(client)) {}

  void Cancel() override { client_->Cancel(); }

 protected:
  virtual absl::StatusOr<unsigned> Query(const std::string& sql, v1::StatementResult* result) {
    return client_->Query(sql, result);
  }

 private:
  absl::Status Run(const v1::SqlRequest& request, v1::SqlResponse* response) override {
    const bool only_reads = OnlyReads(request);
    // A single query runs with autocommit, as in most programs.
    const bool is_atomic = request.atomic() && !(only_reads && request.statements_size() == 1);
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
    v1::StatementResult result;
    ASSIGN_OR_RETURN(const unsigned error, Query(sql, &result));
    if (error != 0) {
      Fail(client_->error_text(), error == kOutcomeUnknown, response);
    } else if (results != nullptr) {
      *results->add_results() = std::move(result);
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
    v1::StatementResult ignored;
    if (!is_lost_) KeptStream::Query("ROLLBACK", &ignored).IgnoreError();
  }

 private:
  absl::StatusOr<unsigned> Query(const std::string& sql, v1::StatementResult* result) override {
    absl::StatusOr<unsigned> error = MysqlStream::Query(sql, result);
    if (!error.ok() && !std::exchange(is_lost_, true)) lose_();
    return error;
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
