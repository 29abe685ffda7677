// See commands.h.
#include "frontend/replication/commands.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/replication/binlog_dump.h"
#include "frontend/replication/consumer_catalog.h"
#include "frontend/replication/events.h"

namespace sextant::replication {
namespace {

enum CommandByte : uint8_t {
  kQueryCommand = 3,
  kBinlogDump = 18,
  kRegisterReplica = 21,
  kBinlogDumpGtid = 30,
  kResetCommand = 31,
};

absl::Status AnswerDone(Reply& reply) {
  reply.Done();
  return absl::OkStatus();
}

Job Refusal(std::string_view why) {
  return [status = absl::UnimplementedError(Text(why))](Reply& /*reply*/) { return status; };
}

// Spares all other statements a second pass of the lexer.
bool MayBeFlushOrShow(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  if (const size_t end = text.starts_with("/* ") ? text.find("*/") : 0;
      end > 0 && end < text.size()) {
    text.remove_prefix(std::min(text.find_first_not_of(kBlanks, end + 2), text.size()));
  }
  return mysql::EqualsIgnoringCase(text.substr(0, 5), "FLUSH") ||
         mysql::EqualsIgnoringCase(text.substr(0, 4), "SHOW");
}

// MySQL has renamed its user variables from "master" to "source".
std::optional<std::string> UserVariable(const mysql::Session& session, std::string_view name) {
  for (const char* prefix : {"@master_", "@source_"}) {
    const auto found = session.variables.find(Text(prefix, name));
    if (found != session.variables.end()) return sql::ToText(found->second);
  }
  return std::nullopt;
}

}  // namespace

Job Commands::Take(std::string_view command) {
  mysql::PacketReader packet(command);
  const uint64_t kind = packet.Integer(1);
  is_dump_ = kind == kBinlogDump || kind == kBinlogDumpGtid;
  commits_first_ = false;
  if (kind == kBinlogDump) return TakeDump(packet);
  if (kind == kBinlogDumpGtid) {
    return Refusal("there are no GTIDs: give a file and an offset, with SOURCE_AUTO_POSITION=0");
  }
  if (kind == kRegisterReplica) {
    packet.Integer(4);  // its server id, which comes again with the dump
    reported_host_ = packet.Bytes(packet.Integer(1));
    return AnswerDone;
  }
  if (kind == kResetCommand)
    has_asked_ = knows_format_ = has_read_lock_ = is_in_transaction_ = false;
  Job job;
  const std::string_view text = packet.Rest();
  if (kind == kQueryCommand && !knows_format_) knows_format_ = NamesBinlogVariable(text);
  if (kind == kQueryCommand && (copy_ != nullptr || is_mariadb_binlog_ || MayBeFlushOrShow(text))) {
    mysql::Cursor in(text, statements_.session().database);
    job = TakeQuery(in);
    const bool is_alone = job != nullptr && in.AtEnd() && in.ok() &&
                          in.unread().find_first_not_of(" \t\r\n;") == std::string_view::npos;
    if (!is_alone) job = nullptr;
  }
  if (!has_read_lock_ && !is_in_transaction_) copy_ = nullptr;
  return job;
}

Job Commands::TakeQuery(mysql::Cursor& in) {
  if (in.Accept("FLUSH")) return TakeFlush(in);
  if (!in.AcceptAny({"SHOW MASTER STATUS", "SHOW BINLOG STATUS", "SHOW BINARY LOG STATUS"})
           .empty()) {
    return [this](Reply& reply) { return ShowPosition(reply); };
  }
  if (!in.AcceptAny({"SHOW BINARY LOGS", "SHOW MASTER LOGS"}).empty()) {
    return [this](Reply& reply) {
      return source_ != nullptr ? ListFiles(*source_, client_, reply) : GetExtent().status();
    };
  }
  // It refuses version 8.
  if (is_mariadb_binlog_ && in.Accept("SELECT VERSION ( )")) {
    return [](Reply& reply) { return reply.Rows({"VERSION()"}, {{"5.7.44-Sextant"}}); };
  }
  if (knows_format_ && is_consumer() && in.IsAny({"SHOW CREATE TABLE", "SHOW FULL TABLES IN"})) {
    return TakeDefinitions(in);
  }
  return copy_ != nullptr ? TakeWhilePinned(in) : nullptr;
}

// Tables and logs have nothing to flush, and a stream soon begins a new file anyway.
Job Commands::TakeFlush(mysql::Cursor& in) {
  in.AcceptAny({"LOCAL", "NO_WRITE_TO_BINLOG"});
  if (!in.AcceptAny({"BINARY LOGS", "LOGS"}).empty()) return AnswerDone;
  if (in.AcceptAny({"TABLES", "TABLE"}).empty()) return nullptr;
  if (!in.AtEnd() && !in.Is("WITH")) {
    do {
      in.ExpectTableName();
    } while (in.Accept(","));
  }
  if (!in.Accept("WITH READ LOCK")) return AnswerDone;
  commits_first_ = statements_.is_in_transaction();
  return [this](Reply& reply) { return Pin(reply); };
}

// A consumer that parses definitions may ask for them before it takes the read lock, or without it.
Job Commands::TakeDefinitions(mysql::Cursor& in) {
  std::optional<std::string> table;
  if (in.Accept("SHOW CREATE TABLE")) {
    table = in.ExpectTableName();
  } else {
    in.Accept("SHOW FULL TABLES IN");
    in.ExpectOwnDatabase();
    if (!in.Accept("WHERE TABLE_TYPE =") || in.Take().text != "BASE TABLE") return nullptr;
  }
  return [this, table](Reply& reply) -> absl::Status {
    std::unique_ptr<FirstCopy> newest;
    if (copy_ == nullptr) {
      ASSIGN_OR_RETURN(newest, OpenCopy(reply));
    }
    FirstCopy& copy = copy_ != nullptr ? *copy_ : *newest;
    RETURN_IF_ERROR(copy.ShowReplicaTables());
    return table.has_value() ? copy.SendDefinition(*table, reply)
                             : copy.SendTables(/*has_types=*/true, reply);
  };
}

// Every statement reads as of the same commit and cannot write, so a transaction has nothing to do.
Job Commands::TakeWhilePinned(mysql::Cursor& in) {
  if (in.IsAny({"START TRANSACTION", "BEGIN", "SAVEPOINT", "RELEASE", "ROLLBACK TO"})) {
    is_in_transaction_ |= in.IsAny({"START", "BEGIN"});
    in.Rest();
    return AnswerDone;
  }
  if (in.IsAny({"COMMIT", "ROLLBACK"})) is_in_transaction_ = false;
  if (in.Is("UNLOCK")) {
    has_read_lock_ = false;
    is_in_transaction_ |= !statements_.session().is_autocommit;
  }
  return copy_->Take(in);
}

Job Commands::TakeDump(mysql::PacketReader packet) {
  constexpr uint16_t kStopsAtEnd = 1;
  const mysql::Session& session = statements_.session();
  if (session.Number("@rpl_semi_sync_slave") == 1 ||
      session.Number("@rpl_semi_sync_replica") == 1) {
    return Refusal("commits never wait for a replica: turn semi-synchronous replication off");
  }
  const std::optional<std::string> checksum = UserVariable(session, "binlog_checksum");
  if (!checksum.has_value()) {
    return Refusal("events have checksums: first run SET @master_binlog_checksum = 'CRC32'");
  }
  DumpRequest request{.offset = packet.Integer(4),
                      .expects_checksum = mysql::EqualsIgnoringCase(*checksum, "CRC32"),
                      .client = client_};
  const uint64_t flags = packet.Integer(2), server_id = packet.Integer(4);
  if (packet.is_short()) return Refusal("the packet of COM_BINLOG_DUMP is too short");
  const std::string_view file = packet.Rest();
  request.file = file.substr(0, file.find('\0'));
  request.stops_at_end = (flags & kStopsAtEnd) != 0 || server_id == 0;
  request.consumer = reported_host_.empty() ? Text("server-", server_id) : reported_host_;
  if (double ns = 0;
      absl::SimpleAtod(UserVariable(session, "heartbeat_period").value_or(""), &ns) && ns > 0) {
    request.heartbeat = std::max(absl::Nanoseconds(ns), absl::Milliseconds(100));
  }
  return [this, request = std::move(request)](Reply& reply) {
    return source_ != nullptr ? DumpBinlog(*source_, request, reply) : GetExtent().status();
  };
}

absl::StatusOr<Extent> Commands::GetExtent() {
  if (source_ != nullptr) return source_->GetExtent();
  return absl::UnimplementedError("an edge serves no binlog: connect to a compute node");
}

absl::StatusOr<std::unique_ptr<FirstCopy>> Commands::OpenCopy(Reply& reply) {
  ASSIGN_OR_RETURN(const Extent extent, GetExtent());
  ASSIGN_OR_RETURN(std::unique_ptr<Feed> feed,
                   source_->Open({extent.newest, client_, "", reply.peer().disconnect}));
  return std::make_unique<FirstCopy>(extent.newest, std::move(feed), source_->makes_misfits_null());
}

absl::Status Commands::Pin(Reply& reply) {
  if (statements_.is_in_transaction()) {
    return absl::FailedPreconditionError("run UNLOCK TABLES, then take the read lock");
  }
  if (copy_ == nullptr) {
    ASSIGN_OR_RETURN(copy_, OpenCopy(reply));
  }
  has_read_lock_ = true;
  return AnswerDone(reply);
}

absl::Status Commands::ShowPosition(Reply& reply) {
  ASSIGN_OR_RETURN(const Extent extent, GetExtent());
  if (copy_ != nullptr) RETURN_IF_ERROR(copy_->ShowReplicaTables());
  has_asked_ = true;
  const std::string file = FileName(extent, pinned().value_or(extent.newest));
  return reply.Rows({"File", "Position", "Binlog_Do_DB", "Binlog_Ignore_DB", "Executed_Gtid_Set"},
                    {{file, int64_t{kFirstOffset}, "", "", ""}});
}

std::optional<Lsn> Commands::pinned() const {
  return copy_ != nullptr ? std::optional(copy_->lsn()) : std::nullopt;
}

// A replica stops at error 1236 and shows its text. After 1053 it connects again.
mysql::MysqlError Commands::ErrorOf(const absl::Status& error) const {
  if (absl::IsCancelled(error) || absl::IsUnauthenticated(error)) return mysql::ClosedError(error);
  const bool passes = absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
                      absl::IsResourceExhausted(error);
  if (passes) {
    return {.number = 1053,
            .state = "08S01",
            .message = Text(error.message()),
            .ends_connection = true};
  }
  const uint16_t number = is_dump_ ? 1236 : absl::IsUnimplemented(error) ? 1235 : 1105;
  mysql::MysqlError told = mysql::NumberedError(number, std::string(error.message()));
  told.ends_connection = is_dump_;
  return told;
}

}  // namespace sextant::replication
