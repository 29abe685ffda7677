// See conversation.h.
#include "frontend/mysql/conversation.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/dialect/printer.h"

namespace sextant::mysql {
namespace {

enum Command : uint8_t {
  kQuit = 1,
  kInitDb = 2,
  kQuery = 3,
  kFieldList = 4,
  kStatistics = 9,
  kProcessKill = 12,
  kPing = 14,
  kPrepare = 22,
  kExecute = 23,
  kSendLongData = 24,
  kClose = 25,
  kReset = 26,
  kSetOption = 27,
  kFetch = 28,
  kResetConnection = 31,
};

enum Status : uint16_t {
  kInTransaction = 1,
  kAutocommit = 2,
  kMoreResults = 8,
  kCursorExists = 64,
  kLastRowSent = 128
};

// Of one connection; a client that prepares anew each time and closes nothing meets them.
constexpr size_t kMaxPrepared = 1024;
constexpr size_t kMaxPreparedBytes = 32 << 20;
constexpr size_t kMaxLongBytes = 64 << 20;
constexpr size_t kMaxCursorBytes = 64 << 20;

// What a parameter takes besides the bytes of its value: an entry in a map, or a formatted date.
constexpr size_t kParameterBytes = sizeof(sql::Value) + 40;

// With room for the type and the long data of each parameter.
size_t PreparedBytes(const Plan& plan) {
  return plan.bytes() + plan.sql.parameters * kParameterBytes;
}

MysqlError BadPacket(absl::string_view why) {
  return {.number = 1835, .message = Text("malformed packet: ", why)};
}

}  // namespace

Conversation::Conversation(Session session, bool takes_many)
    : statements_(std::move(session), this), takes_many_(takes_many) {}

size_t Conversation::WorkOf(std::string_view command) const {
  PacketReader packet(command);
  const auto found =
      packet.Integer(1) == kExecute ? prepared_.find(packet.Integer(4)) : prepared_.end();
  if (found == prepared_.end()) return command.size();
  return command.size() + found->second.plan.bytes() + found->second.long_bytes;
}

void Conversation::Begin(std::string_view command, uint8_t number,
                         const std::function<std::string()>& status) {
  out_ = PacketWriter(number);
  PacketReader packet(command);
  const uint64_t kind = packet.Integer(1);
  use_ = Use::kText;
  held_.reset();
  switch (kind) {
    case kQuit:
      is_over_ = true;
      return;
    case kInitDb:
      return AddNamed("USE ", packet.Rest());
    case kQuery:
      return statements_.AddText(packet.Rest(), takes_many_);
    case kFieldList:
      use_ = Use::kListFields;
      return AddNamed("SELECT * FROM ", packet.TextToNul());
    case kStatistics:
      return out_.Add(status());
    case kProcessKill:
      return statements_.AddText(Text("KILL ", packet.Integer(4)), /*takes_many=*/false);
    case kPing:
      return Done({});
    case kPrepare: {
      const std::string_view text = packet.Rest();
      use_ = Use::kPrepare;
      bytes_ = text.size();
      return statements_.AddText(text, /*takes_many=*/false, /*is_only_described=*/true);
    }
    case kExecute:
      return Execute(packet, WorkOf(command));
    case kFetch:
      return Fetch(packet);
    case kSendLongData:
      return KeepLongData(packet);
    case kClose:
      return Close(packet.Integer(4));
    case kReset: {
      const auto found = prepared_.find(packet.Integer(4));
      if (found == prepared_.end())
        return statements_.Fail({.number = 1243, .message = "unknown statement"});
      DropLongData(&found->second);
      found->second.cursor.reset();
      return Done({});
    }
    case kSetOption:
      takes_many_ = packet.Integer(2) == 0;
      return End();
    case kResetConnection:
      return ResetConnection();
    default:
      return statements_.Fail(
          {.number = 1047,
           .state = "08S01",
           .message = Text("command ", kind, " is not supported: reconnect instead")});
  }
}

void Conversation::AddNamed(std::string_view words, std::string_view name) {
  if (!IsUtf8(name)) {
    return statements_.Fail(ErrorOfText(absl::InvalidArgumentError("a name is not valid UTF-8")));
  }
  statements_.AddText(Text(words, QuoteName(name)), /*takes_many=*/false,
                      /*is_only_described=*/use_ == Use::kListFields);
}

void Conversation::Execute(PacketReader packet, size_t bytes) {
  const uint32_t id = packet.Integer(4);
  const bool wants_cursor = (packet.Integer(1) & 1) != 0;
  packet.Integer(4);  // the statement runs once
  const auto found = prepared_.find(id);
  if (found == prepared_.end()) {
    return statements_.Fail(
        {.number = 1243, .message = Text("there is no prepared statement ", id)});
  }
  Prepared& prepared = found->second;
  prepared.cursor.reset();
  const std::optional<MysqlError> long_error = prepared.long_error;
  const size_t count = prepared.plan.sql.parameters;
  auto values = ReadParameters(count, &packet, &prepared.notes);
  DropLongData(&prepared);
  if (long_error.has_value()) return statements_.Fail(*long_error);
  if (!values.ok()) return statements_.Fail(BadPacket(values.status().message()));
  use_ = Use::kBinary;
  executed_ = id;
  if (wants_cursor) held_.emplace();
  statements_.AddPrepared(prepared.plan, *std::move(values), bytes + count * kParameterBytes);
}

void Conversation::Fetch(PacketReader packet) {
  const auto found = prepared_.find(packet.Integer(4));
  if (found == prepared_.end() || !found->second.cursor.has_value()) {
    return statements_.Fail(
        {.number = 1421, .message = "the statement has no open cursor: execute it first"});
  }
  std::optional<OpenCursor>& cursor = found->second.cursor;
  uint64_t count = packet.Integer(4);
  for (; count > 0 && !cursor->rows.empty(); --count, cursor->rows.pop_front())
    out_.Add(cursor->rows.front());
  if (count > 0) cursor.reset();
  End(/*warnings=*/0, count > 0 ? kLastRowSent : kCursorExists);
}

// A result that is too large is sent at once. The protocol allows that, and some drivers do too.
absl::Status Conversation::HoldRow(const sql::Row& row) {
  std::string& packet = held_->rows.emplace_back();
  RETURN_IF_ERROR(rows_->WriteRow(row, &packet));
  if (held_->memory.bytes() < kMaxCursorBytes &&
      held_->memory.Grow(sizeof(std::string) + packet.size()).ok()) {
    return absl::OkStatus();
  }
  End();
  for (; !held_->rows.empty(); held_->rows.pop_front()) out_.Add(held_->rows.front());
  held_.reset();
  return absl::OkStatus();
}

// Never answered: what is wrong with it is said when the statement runs.
void Conversation::KeepLongData(PacketReader packet) {
  const auto found = prepared_.find(packet.Integer(4));
  const size_t parameter = packet.Integer(2);
  const std::string_view part = packet.Rest();
  if (found == prepared_.end()) return;
  Prepared& prepared = found->second;
  if (parameter >= prepared.plan.sql.parameters || prepared.long_error.has_value()) return;
  if (long_memory_.bytes() + part.size() > kMaxLongBytes) {
    prepared.long_error = {
        .number = 1153,
        .state = "08S01",
        .message = Text("values sent as long data are limited to ", kMaxLongBytes, " bytes")};
  } else if (const absl::Status reserved = long_memory_.Grow(part.size()); !reserved.ok()) {
    prepared.long_error = ErrorOfText(reserved);
  } else {
    prepared.notes.long_data[parameter].append(part);
    prepared.long_bytes += part.size();
  }
}

void Conversation::DropLongData(Prepared* prepared) {
  long_memory_.Set(long_memory_.bytes() - std::exchange(prepared->long_bytes, 0));
  prepared->notes.long_data.clear();
  prepared->long_error.reset();
}

void Conversation::Close(uint32_t statement) {
  const auto found = prepared_.find(statement);
  if (found == prepared_.end()) return;
  DropLongData(&found->second);
  prepared_bytes_ -= found->second.bytes;
  prepared_memory_.Set(prepared_memory_.bytes() - PreparedBytes(found->second.plan));
  prepared_.erase(found);
}

void Conversation::ResetConnection() {
  while (!prepared_.empty()) Close(prepared_.begin()->first);
  statements_.Reset();  // the session goes, with what was open
  Done({});
}

// --- Answers

void Conversation::Fail(const MysqlError& error) {
  AppendError(error, out_.Begin());
  out_.End();
  is_over_ |= error.ends_connection;
  held_.reset();
  rows_.reset();
}

void Conversation::Done(const Completion& completion) {
  std::string* const packet = out_.Begin();
  packet->push_back('\0');
  AppendLength(completion.affected_rows, packet);
  AppendLength(completion.insert_id, packet);
  AppendInteger(status(), 2, packet);
  AppendInteger(completion.warnings, 2, packet);
  if (!completion.info.empty()) AppendText(completion.info, packet);
  out_.End();
}

void Conversation::BeginRows(const std::vector<sql::Column>& columns,
                             const std::vector<sql::Row>& first, LaterRows later) {
  rows_.emplace(use_ == Use::kBinary);
  rows_->WriteColumns(columns, first, later, statements_.session().database, &out_);
  if (!held_.has_value()) End();
}

std::optional<MysqlError> Conversation::AddRow(const sql::Row& row) {
  const absl::Status written = held_.has_value() ? HoldRow(row) : rows_->WriteRow(row, &out_);
  if (written.ok()) return std::nullopt;
  return MysqlError{.number = 1366, .message = std::string(written.message())};
}

void Conversation::EndRows(uint16_t warnings) {
  End(warnings, held_.has_value() ? kCursorExists : 0);
  if (held_.has_value()) prepared_.at(executed_).cursor = std::exchange(held_, std::nullopt);
  rows_.reset();
}

void Conversation::End(uint16_t warnings, uint16_t more_status) {
  std::string* const packet = out_.Begin();
  packet->push_back('\xfe');
  AppendInteger(warnings, 2, packet);
  AppendInteger(status() | more_status, 2, packet);
  out_.End();
}

// A driver that sees no transaction may leave ROLLBACK out.
uint16_t Conversation::status() const {
  return (statements_.is_in_transaction() ? kInTransaction : 0) |
         (statements_.session().is_autocommit ? kAutocommit : 0) |
         (statements_.has_more() ? kMoreResults : 0);
}

void Conversation::WriteColumns(const std::vector<sql::Column>& columns) {
  for (const sql::Column& column : columns) {
    std::string* const packet = out_.Begin();
    AppendColumn(column, DeclaredField(column), statements_.session().database, packet);
    if (use_ == Use::kListFields) packet->push_back('\xfb');  // no default
    out_.End();
  }
}

void Conversation::Described(Plan plan, const std::vector<sql::Column>& columns) {
  if (use_ == Use::kListFields) {
    WriteColumns(columns);
    return End();
  }
  if (prepared_.size() >= kMaxPrepared || prepared_bytes_ + bytes_ > kMaxPreparedBytes) {
    return statements_.Fail(
        {.number = 1461,
         .state = "42000",
         .message = Text("a connection keeps at most ", kMaxPrepared, " prepared statements, of ",
                         kMaxPreparedBytes, " bytes together: close some")});
  }
  if (const absl::Status reserved = prepared_memory_.Grow(PreparedBytes(plan)); !reserved.ok()) {
    return statements_.Fail(ErrorOfText(reserved));
  }
  const size_t parameters = plan.sql.parameters;
  prepared_bytes_ += bytes_;
  prepared_[++last_prepared_] = {.plan = std::move(plan), .bytes = bytes_};
  std::string* const packet = out_.Begin();
  packet->push_back('\0');
  AppendInteger(last_prepared_, 4, packet);
  AppendInteger(columns.size(), 2, packet);
  AppendInteger(parameters, 2, packet);
  AppendInteger(0, 3, packet);
  out_.End();
  for (size_t i = 0; i < parameters; ++i) {
    AppendColumn({.name = "?"}, Field(), "", out_.Begin());
    out_.End();
  }
  if (parameters > 0) End();
  WriteColumns(columns);
  if (!columns.empty()) End();
}

}  // namespace sextant::mysql
