// See connection.h.
#include "postgres/connection.h"

#include <poll.h>
#include "postgres/libpq.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/byte_size.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/core/wal_decoder.h"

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
  if (state == "58P01") return absl::StatusCode::kOutOfRange;          // undefined_file
  if (state == "42704") return absl::StatusCode::kNotFound;            // undefined_object
  if (state == "42710") return absl::StatusCode::kAlreadyExists;       // duplicate_object
  if (state == "55000") return absl::StatusCode::kFailedPrecondition;  // an object's state
  return absl::StatusCode::kUnavailable;
}

using ConnectionOptions = std::map<std::string, std::string>;

// Frees the list.
ConnectionOptions TakeOptions(PQconninfoOption* list) {
  ConnectionOptions options;
  for (const PQconninfoOption* at = list; at != nullptr && at->keyword != nullptr; ++at) {
    if (at->val != nullptr) options[at->keyword] = at->val;
  }
  PQconninfoFree(list);
  return options;
}

// libpq's own messages quote the string, or the part of a password that it took for the host.
absl::StatusOr<ConnectionOptions> ParseOptions(const std::string& text) {
  RETURN_IF_ERROR(libpq.Load());
  PQconninfoOption* const list = PQconninfoParse(text.c_str(), nullptr);
  bool is_valid = list != nullptr;
  const ConnectionOptions options = TakeOptions(list);
  const bool is_uri = text.starts_with("postgres://") || text.starts_with("postgresql://");
  for (const auto& [key, value] : options) {
    if (key == "port") is_valid &= value.find_first_not_of("0123456789,") == std::string::npos;
    if (is_uri && (key == "host" || key == "dbname")) {
      is_valid &= value.find('@', 1) == std::string::npos;
    }
  }
  if (is_valid) return options;
  return absl::InvalidArgumentError(
      "the connection string is not valid. Write host=HOST port=PORT user=USER, or "
      "postgresql://USER@HOST:PORT with percent-encoding. Put the password in ~/.pgpass");
}

}  // namespace

absl::StatusOr<std::vector<ServerAddress>> ParseConnectionString(const std::string& text) {
  ASSIGN_OR_RETURN(ConnectionOptions options, ParseOptions(text));
  ServerAddress whole{.connection_string = text};
  if (const std::string name = options["dbname"]; !name.empty() && name != "replication") {
    whole.database = name;
  }
  if (options.contains("service")) return std::vector{whole};  // only libpq knows its hosts
  options.merge(TakeOptions(PQconndefaults()));
  const auto split = [&](const char* key) -> std::vector<std::string> {
    return absl::StrSplit(options[key], ',');
  };
  std::vector<std::string> hosts = split("host"), hostaddrs = split("hostaddr"),
                           ports = split("port");
  const size_t count = std::max(hosts.size(), hostaddrs.size());
  if (count == 1) return std::vector{whole};
  for (std::vector<std::string>* const list : {&hosts, &hostaddrs, &ports}) {
    if (list->size() == 1) list->resize(count, std::string(list->front()));
    if (list->size() == count) continue;
    return absl::InvalidArgumentError("the lists of hosts and of ports have different lengths");
  }
  std::vector<ServerAddress> addresses(count, whole);
  for (size_t i = 0; i < count; ++i) {
    addresses[i].host = hosts[i];
    addresses[i].hostaddr = hostaddrs[i];
    addresses[i].port = ports[i].empty() ? "5432" : ports[i];
  }
  return addresses;
}

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const ServerAddress& address,
                                                             Protocol protocol,
                                                             const std::string& application,
                                                             const std::atomic<bool>* stop) {
  RETURN_IF_ERROR(libpq.Load());
  const bool is_physical = protocol == Protocol::kReplication;
  // The connection string takes the place of the first "dbname", and overrides what is before it.
  // A physical connection has no database, and ~/.pgpass lists it under "replication".
  const std::pair<const char*, const char*> parameters[] = {
      {"connect_timeout", "10"},
      {"keepalives_idle", "5"},
      {"keepalives_interval", "2"},
      {"tcp_user_timeout", "20000"},
      {"dbname", address.connection_string.c_str()},
      {"host", address.host.c_str()},
      {"hostaddr", address.hostaddr.c_str()},
      {"port", address.port.c_str()},
      {"password", address.password.c_str()},
      {"replication", is_physical                  ? "true"
                      : protocol == Protocol::kSql ? "false"
                                                   : "database"},
      {"application_name", application.c_str()},
      {"dbname", is_physical ? "replication" : address.database.c_str()},
      {nullptr, nullptr}};
  std::vector<const char*> keys, values;
  for (const auto& [key, value] : parameters) {
    keys.push_back(key);
    values.push_back(value);
  }
  const char*& database = values[values.size() - 2];
  for (bool was_running = false;;) {
    std::unique_ptr<Connection> opened(
        new Connection(PQconnectdbParams(keys.data(), values.data(), 1), stop));
    if (PQstatus(opened->connection_) == CONNECTION_OK) {
      PQsetnonblocking(opened->connection_, 1);
      PQsetNoticeProcessor(
          opened->connection_, [](void*, const char*) {}, nullptr);
      return opened;
    }
    if (is_physical && *database != '\0' && PQconnectionNeedsPassword(opened->connection_) != 0) {
      database = "";  // the file may list it under the database of the string, or of the user
      continue;
    }
    const absl::Status error = opened->Error();
    const PGPing ping = PQpingParams(keys.data(), values.data(), 1);
    if (ping == PQPING_NO_ATTEMPT) return absl::UnauthenticatedError(error.message());
    if (ping != PQPING_OK) return error;
    // It may have started meanwhile.
    if (std::exchange(was_running, true)) return absl::UnauthenticatedError(error.message());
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
  sent_ = run::Now();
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

absl::StatusOr<Connection::Rows> Connection::Select(const std::string& command, size_t columns) {
  RETURN_IF_ERROR(Send(command));
  absl::StatusOr<Rows> rows = NextResult(columns);
  const absl::Status finished = Finish();
  RETURN_IF_ERROR(rows.status());
  RETURN_IF_ERROR(finished);
  return rows;
}

absl::StatusOr<std::string> Connection::Value(const std::string& command) {
  ASSIGN_OR_RETURN(const Rows rows, Select(command, 1));
  return rows[0][0];
}

std::string Connection::Literal(std::string_view text) const {
  const std::unique_ptr<char, void (*)(void*)> quoted(
      PQescapeLiteral(connection_, text.data(), text.size()), PQfreemem);
  return quoted != nullptr ? quoted.get() : "";
}

std::string Connection::password() const { return PQpass(connection_); }

absl::StatusOr<std::string> Connection::Show(std::string_view setting) {
  absl::StatusOr<std::string> value = Value(Text("SHOW ", setting));
  if (absl::IsNotFound(value.status())) return "";
  return value;
}

absl::StatusOr<bool> Connection::IsStandby() {
  ASSIGN_OR_RETURN(const std::string is_standby, Show("in_hot_standby"));
  return is_standby == "on";
}

absl::StatusOr<ServerFacts> Connection::Describe(const std::string& slot) {
  ServerFacts server{.major_version = static_cast<uint64_t>(PQserverVersion(connection_) / 10000)};
  if (server.major_version < kOldestVersion) {
    return absl::UnimplementedError(Text("the server is PostgreSQL ", server.major_version,
                                         ". Upgrade it to ", kOldestVersion, " or later"));
  }
  ASSIGN_OR_RETURN(const std::string page_bytes, Show("wal_block_size"));
  if (page_bytes != Text(kWalPageBytes)) {
    return absl::UnimplementedError(
        Text("the server was built with a wal_block_size other than ", kWalPageBytes));
  }
  ASSIGN_OR_RETURN(const Rows found, Select(Text("READ_REPLICATION_SLOT ", slot), 2));
  server.slot = ParseLsn(found[0][1]).value_or(0);
  ASSIGN_OR_RETURN(server.restore_id, Show("sextant.restore_id"));
  ASSIGN_OR_RETURN(const std::string size, Show("wal_segment_size"));  // "16MB"
  ASSIGN_OR_RETURN(server.segment_bytes, ParseByteSize(size.substr(0, size.size() - 1)));
  ASSIGN_OR_RETURN(const Rows identity, Select("IDENTIFY_SYSTEM", 3));
  const std::vector<std::string>& system = identity[0];
  Timeline timeline = 0;
  if (!absl::SimpleAtoi(system[0], &server.system_id) || !absl::SimpleAtoi(system[1], &timeline) ||
      server.segment_bytes == 0) {
    return absl::DataLossError("PostgreSQL's description of itself is malformed");
  }
  ASSIGN_OR_RETURN(server.flushed, ParseLsn(system[2]));
  server.history = {Span()};
  if (timeline == 1) return server;
  ASSIGN_OR_RETURN(const Rows file, Select(Text("TIMELINE_HISTORY ", timeline), 2));
  ASSIGN_OR_RETURN(server.history, ParseHistory(timeline, file[0][1]));
  return server;
}

absl::Status Connection::ReplaceSlot(const std::string& slot) {
  const absl::Status dropped = Select(Text("DROP_REPLICATION_SLOT ", slot)).status();
  if (!absl::IsNotFound(dropped)) RETURN_IF_ERROR(dropped);
  const absl::Status made =
      Select(Text("CREATE_REPLICATION_SLOT ", slot, " PHYSICAL (RESERVE_WAL)")).status();
  return absl::IsAlreadyExists(made) ? absl::OkStatus() : made;
}

absl::Status Connection::StartStream(std::string_view slot, Timeline timeline, WalLsn lsn) {
  RETURN_IF_ERROR(Send(Text("START_REPLICATION ", slot.empty() ? "" : "SLOT ", slot, " PHYSICAL ",
                            LsnText(lsn), " TIMELINE ", timeline)));
  const absl::Status started = NextResult().status();
  // Somebody has dropped the slot just now, and the next session creates it again.
  return absl::IsNotFound(started) ? absl::UnavailableError(started.message()) : started;
}

absl::Status Connection::EndStream() {
  if (PQputCopyEnd(connection_, nullptr) <= 0 || PQflush(connection_) < 0) return Error();
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> message, AwaitMessage());
    if (!message.has_value()) return Finish();
  }
}

absl::Status Connection::Wait() const {
  if (stop_->load()) return absl::CancelledError("interrupted");
  pollfd readable{.fd = socket_, .events = POLLIN};
  const bool is_silent = poll(&readable, 1, kWaitMilliseconds) == 0;
  if (!is_silent || run::Now() - sent_ < timeout_) return absl::OkStatus();
  return absl::DeadlineExceededError(Text("PostgreSQL has not answered within ",
                                          absl::FormatDuration(timeout_),
                                          ": check its log and its disk"));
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
