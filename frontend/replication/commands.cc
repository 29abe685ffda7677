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
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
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
  if (kind == kBinlogDump) return TakeDump(packet);
  if (kind == kBinlogDumpGtid) {
    return Refusal("there are no GTIDs: give a file and an offset, with SOURCE_AUTO_POSITION=0");
  }
  if (kind == kRegisterReplica) {
    packet.Integer(4);  // its server id, which comes again with the dump
    reported_host_ = packet.Bytes(packet.Integer(1));
    return AnswerDone;
  }
  if (kind == kResetCommand) has_asked_ = has_read_lock_ = is_in_transaction_ = false;
  Job job;
  const std::string_view text = packet.Rest();
  if (kind == kQueryCommand && !has_asked_) has_asked_ = NamesBinlogVariable(text);
  if (kind == kQueryCommand && (copy_ != nullptr || is_mariadb_binlog_ || MayBeFlushOrShow(text))) {
    mysql::Cursor in(text);
    job = TakeQuery(in);
    const bool is_alone = job != nullptr && in.AtEnd() && in.ok() &&
                          in.unread().find_first_not_of(" \t\r\n;") == std::string_view::npos;
    if (!is_alone) job = nullptr;
  }
  if (!has_read_lock_ && !is_in_transaction_) copy_ = nullptr;
  return job;
}

Job Commands::TakeQuery(mysql::Cursor& in) {
  if (!in.AcceptAny({"FLUSH TABLES", "FLUSH LOCAL TABLES", "FLUSH NO_WRITE_TO_BINLOG TABLES"})
           .empty()) {
    if (!in.Accept("WITH READ LOCK")) return AnswerDone;
    return [this](Reply& reply) { return Pin(reply); };
  }
  if (!in.AcceptAny({"SHOW MASTER STATUS", "SHOW BINLOG STATUS", "SHOW BINARY LOG STATUS"})
           .empty()) {
    return [this](Reply& reply) { return ShowPosition(reply); };
  }
  if (!in.AcceptAny({"SHOW BINARY LOGS", "SHOW MASTER LOGS"}).empty()) {
    return [this](Reply& reply) { return ShowFiles(reply); };
  }
  // It refuses version 8.
  if (is_mariadb_binlog_ && in.Accept("SELECT VERSION ( )")) {
    return [](Reply& reply) { return reply.Rows({"VERSION()"}, {{"5.7.44-Sextant"}}); };
  }
  return copy_ != nullptr ? TakeWhilePinned(in) : nullptr;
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

absl::Status Commands::Pin(Reply& reply) {
  if (statements_.is_in_transaction()) {
    return absl::FailedPreconditionError("end the transaction, then take the read lock");
  }
  if (copy_ == nullptr) {
    ASSIGN_OR_RETURN(const Extent extent, GetExtent());
    ASSIGN_OR_RETURN(std::unique_ptr<Feed> feed,
                     source_->Open({extent.newest, client_, "", reply.peer().disconnect}));
    copy_ =
        std::make_unique<FirstCopy>(extent.newest, std::move(feed), source_->makes_misfits_null());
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

absl::Status Commands::ShowFiles(Reply& reply) {
  ASSIGN_OR_RETURN(const Extent extent, GetExtent());
  std::vector<sql::Row> rows = {{FileName(extent, extent.oldest), int64_t{kFirstOffset}},
                                {FileName(extent, extent.newest), int64_t{kFirstOffset}}};
  if (extent.oldest >= extent.newest) rows.erase(rows.begin());
  return reply.Rows({"Log_name", "File_size"}, rows);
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
