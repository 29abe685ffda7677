// See connection.h.
#include "cli/postgres/connection.h"

#include <libpq-fe.h>
#include <poll.h>

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

constexpr int kWaitMilliseconds = 200;
constexpr uint64_t kOldestVersion = 15;  // has the syntax and the stream of BASE_BACKUP used here

std::string OneLine(const char* text) {
  const std::vector<std::string> words =
      absl::StrSplit(text, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
  return absl::StrJoin(words, " ");
}

absl::StatusCode CodeOfSqlState(std::string_view state) {
  if (state == "58P01") return absl::StatusCode::kOutOfRange;     // undefined_file
  if (state == "42704") return absl::StatusCode::kNotFound;       // undefined_object
  if (state == "42710") return absl::StatusCode::kAlreadyExists;  // duplicate_object
  return absl::StatusCode::kUnavailable;
}

}  // namespace

absl::Status CheckConnectionString(const std::string& text) {
  // libpq's own messages quote the string, or the part of a password that it took for the host.
  PQconninfoOption* const options = PQconninfoParse(text.c_str(), nullptr);
  bool is_valid = options != nullptr;
  const bool is_uri = text.starts_with("postgres://") || text.starts_with("postgresql://");
  for (const PQconninfoOption* option = options; is_valid && option->keyword != nullptr; ++option) {
    const std::string_view key = option->keyword, value = option->val != nullptr ? option->val : "";
    if (key == "port") is_valid = value.find_first_not_of("0123456789,") == std::string_view::npos;
    if (is_uri && (key == "host" || key == "dbname")) {
      is_valid = value.find('@', 1) == std::string_view::npos;
    }
  }
  PQconninfoFree(options);
  if (is_valid) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the connection string is not valid. Write host=HOST port=PORT user=USER, or "
      "postgresql://USER@HOST:PORT with percent-encoding. Put the password in ~/.pgpass");
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const std::string& connection_string,
                                                             const std::string& application,
                                                             const std::atomic<bool>* stop) {
  // The connection string takes the place of "dbname", and overrides what stands before it.
  const char* const keys[] = {
      "connect_timeout", "keepalives_idle", "keepalives_interval", "tcp_user_timeout",
      "dbname",          "replication",     "application_name",    nullptr};
  const char* const values[] = {
      "10", "5", "2", "20000", connection_string.c_str(), "true", application.c_str(), nullptr};
  for (bool was_running = false;; was_running = true) {  // it may have started meanwhile
    std::unique_ptr<Connection> opened(new Connection(PQconnectdbParams(keys, values, 1), stop));
    if (PQstatus(opened->connection_) == CONNECTION_OK) {
      PQsetnonblocking(opened->connection_, 1);
      PQsetNoticeProcessor(
          opened->connection_, [](void*, const char*) {}, nullptr);
      return opened;
    }
    const absl::Status error = opened->Error();
    const PGPing ping = PQpingParams(keys, values, 1);
    if (ping == PQPING_NO_ATTEMPT) return absl::UnauthenticatedError(error.message());
    if (ping != PQPING_OK) return error;
    if (was_running) return absl::UnauthenticatedError(error.message());
  }
}

Connection::Connection(pg_conn* connection, const std::atomic<bool>* stop)
    : connection_(connection),
      socket_(PQsocket(connection)),
      stop_(stop),
      message_(nullptr, PQfreemem) {}

Connection::~Connection() { PQfinish(connection_); }

absl::Status Connection::Error(const pg_result* result) const {
  const char* const state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
  const char* const said = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
  return {CodeOfSqlState(state != nullptr ? state : ""),
          Text("PostgreSQL: ", OneLine(said != nullptr ? said : PQerrorMessage(connection_)))};
}

absl::Status Connection::Send(const std::string& command) {
  if (PQsendQuery(connection_, command.c_str()) == 0) return Error();
  return absl::OkStatus();
}

absl::StatusOr<Connection::Result> Connection::AwaitResult() {
  while (PQisBusy(connection_) != 0) {
    RETURN_IF_ERROR(Wait());
    RETURN_IF_ERROR(Receive());
  }
  Result result(PQgetResult(connection_), PQclear);
  if (result != nullptr && PQresultStatus(result.get()) == PGRES_FATAL_ERROR) {
    return Error(result.get());
  }
  return result;
}

absl::StatusOr<Connection::Rows> Connection::NextResult(size_t columns) {
  ASSIGN_OR_RETURN(const Result result, AwaitResult());
  Rows rows(PQntuples(result.get()));
  if (columns > 0 && (rows.empty() || static_cast<size_t>(PQnfields(result.get())) < columns)) {
    return absl::UnavailableError("PostgreSQL's answer is incomplete");
  }
  for (size_t row = 0; row < rows.size(); ++row) {
    for (int column = 0; column < PQnfields(result.get()); ++column) {
      rows[row].emplace_back(PQgetvalue(result.get(), static_cast<int>(row), column));
    }
  }
  return rows;
}

absl::Status Connection::Finish() {
  for (;;) {
    ASSIGN_OR_RETURN(const Result result, AwaitResult());
    if (result == nullptr) return absl::OkStatus();
  }
}

absl::StatusOr<std::vector<std::string>> Connection::Query(const std::string& command,
                                                           size_t columns) {
  RETURN_IF_ERROR(Send(command));
  const absl::StatusOr<Rows> rows = NextResult(columns);
  const absl::Status finished = Finish();
  RETURN_IF_ERROR(rows.status());
  RETURN_IF_ERROR(finished);
  return rows->front();
}

absl::StatusOr<std::string> Connection::Show(std::string_view setting) {
  const auto row = Query(Text("SHOW ", setting), 1);
  if (absl::IsNotFound(row.status())) return "";
  RETURN_IF_ERROR(row.status());
  return row->front();
}

absl::StatusOr<ServerFacts> Connection::Describe() {
  ServerFacts server{.major_version = static_cast<uint64_t>(PQserverVersion(connection_) / 10000)};
  if (server.major_version < kOldestVersion) {
    return absl::UnimplementedError(Text("the server is PostgreSQL ", server.major_version,
                                         ". Upgrade it to ", kOldestVersion, " or later"));
  }
  ASSIGN_OR_RETURN(const std::string is_standby, Show("in_hot_standby"));
  if (is_standby != "off") {
    return absl::UnavailableError("PostgreSQL is in recovery, and only a primary can be attached");
  }
  ASSIGN_OR_RETURN(server.restore_id, Show("sextant.restore_id"));
  ASSIGN_OR_RETURN(const std::string size, Show("wal_segment_size"));  // "16MB"
  ASSIGN_OR_RETURN(server.segment_bytes, ParseByteSize(size.substr(0, size.size() - 1)));
  ASSIGN_OR_RETURN(const auto system, Query("IDENTIFY_SYSTEM", 3));
  Timeline timeline = 0;
  if (!absl::SimpleAtoi(system[0], &server.system_id) || !absl::SimpleAtoi(system[1], &timeline) ||
      server.segment_bytes == 0) {
    return absl::DataLossError("PostgreSQL's description of itself is malformed");
  }
  ASSIGN_OR_RETURN(server.flushed, ParseLsn(system[2]));
  server.history = {Span()};
  if (timeline == 1) return server;
  ASSIGN_OR_RETURN(const auto file, Query(Text("TIMELINE_HISTORY ", timeline), 2));
  ASSIGN_OR_RETURN(server.history, ParseHistory(timeline, file[1]));
  return server;
}

absl::Status Connection::EnsureSlot(const std::string& slot) {
  ASSIGN_OR_RETURN(const auto found, Query(Text("READ_REPLICATION_SLOT ", slot), 1));
  if (!found.front().empty()) return absl::OkStatus();
  const absl::Status made =
      Query(Text("CREATE_REPLICATION_SLOT ", slot, " PHYSICAL (RESERVE_WAL)"), 1).status();
  return absl::IsAlreadyExists(made) ? absl::OkStatus() : made;
}

absl::Status Connection::Wait() const {
  if (stop_->load()) return absl::CancelledError("interrupted");
  pollfd readable{.fd = socket_, .events = POLLIN};
  poll(&readable, 1, kWaitMilliseconds);
  return absl::OkStatus();
}

absl::Status Connection::Receive() {
  // One read may take only half of a TLS record, and poll does not see the rest.
  for (int reads = PQsslInUse(connection_) != 0 ? 2 : 1; reads > 0; --reads) {
    if (PQconsumeInput(connection_) == 0) return Error();
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<std::string_view>> Connection::NextMessage() {
  char* bytes = nullptr;
  const int size = PQgetCopyData(connection_, &bytes, /*async=*/1);
  message_.reset(bytes);
  if (size == -1) return std::optional<std::string_view>();
  if (size < 0) return Error();
  return std::optional(std::string_view(bytes, size));
}

absl::StatusOr<std::optional<std::string_view>> Connection::AwaitMessage() {
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> message, NextMessage());
    if (!message.has_value() || !message->empty()) return message;
    RETURN_IF_ERROR(Wait());
    RETURN_IF_ERROR(Receive());
  }
}

absl::Status Connection::SendMessage(std::string_view message) {
  if (PQputCopyData(connection_, message.data(), static_cast<int>(message.size())) <= 0 ||
      PQflush(connection_) < 0) {
    return Error();
  }
  return absl::OkStatus();
}

}  // namespace sextant::postgres
