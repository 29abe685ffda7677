// See events.h.
#include "frontend/replication/events.h"

#include <zlib.h>

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/dialect/variables.h"
#include "frontend/mysql/wire.h"
#include "frontend/replication/replica_change.h"
#include "frontend/replication/replica_key.h"

namespace sextant::replication {
namespace {

using mysql::AppendInteger;
using mysql::AppendLength;
using mysql::AppendText;

constexpr size_t kEventHeaderBytes = 19;
constexpr int kFileNumberBits = 31;
// A Rows event ends with the row that takes it beyond this size.
constexpr size_t kRowsBytes = 8000;
constexpr uint8_t kFoldingCollation = 45, kExactCollation = 46, kBinaryCollation = 63;

uint32_t Crc32(std::string_view bytes) {
  return crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
}

// The parts of a Table_map event that have an entry for some or all columns.
struct ColumnLists {
  std::string types, metadata, nullable;
  std::string unsigned_bits, collations, names, sets, enums, member_collations;
  size_t numbers = 0;

  void Add(const ReplicaColumn& column);
  void AddType(uint8_t type, uint64_t meta = 0, size_t meta_bytes = 0) {
    AppendInteger(type, 1, &types);
    AppendInteger(meta, meta_bytes, &metadata);
  }
  void AddNumber(bool is_unsigned) {
    if (numbers % 8 == 0) unsigned_bits.push_back('\0');
    const int bit = is_unsigned ? 0x80 >> (numbers % 8) : 0;
    unsigned_bits.back() = static_cast<char>(unsigned_bits.back() | bit);
    ++numbers;
  }
  void AddString(const ReplicaColumn& column);
};

void ColumnLists::Add(const ReplicaColumn& column) {
  enum : uint8_t { kTimestamp2 = 17, kDateTime2 = 18, kTime2 = 19 };
  const size_t index = types.size();
  if (index % 8 == 0) nullable.push_back('\0');
  if (!column.is_key) nullable.back() = static_cast<char>(nullable.back() | 1 << (index % 8));
  AppendText(column.name, &names);
  const schema::ColumnType& type = column.type;
  const auto code = static_cast<uint8_t>(column.field.type);
  const uint64_t length = type.length.value_or(0);
  switch (type.family) {
    case schema::Family::kInteger:
    case schema::Family::kYear:
      AddType(code);
      return AddNumber(column.field.is_unsigned());
    case schema::Family::kFloat:
      AddType(code, 8, 1);
      return AddNumber(false);
    case schema::Family::kDecimal:
      AddType(code, length | *type.scale << 8, 2);
      return AddNumber(type.is_unsigned);
    case schema::Family::kBit:
      return AddType(code, length % 8 | length / 8 << 8, 2);
    case schema::Family::kDate:
      return AddType(code);
    case schema::Family::kDateTime:
      return AddType(type.name == "timestamp" ? kTimestamp2 : kDateTime2, length, 1);
    case schema::Family::kTime:
      return AddType(kTime2, length, 1);
    default:
      return AddString(column);
  }
}

void ColumnLists::AddString(const ReplicaColumn& column) {
  enum : uint8_t { kVarchar = 15, kEnum = 247, kSet = 248, kBlob = 252, kString = 254 };
  const schema::ColumnType& type = column.type;
  if (!type.values.empty()) {
    const bool is_enum = type.family == schema::Family::kEnum;
    AddType(kString, (is_enum ? kEnum : kSet) | PackedBytes(column) << 8, 2);
    std::string* const list = is_enum ? &enums : &sets;
    AppendLength(type.values.size(), list);
    for (const std::string& member : type.values) AppendText(member, list);
    return AppendLength(kExactCollation, &member_collations);
  }
  const uint64_t bytes = column.max_bytes();
  if (!type.length.has_value()) {
    AddType(kBlob, PackedBytes(column), 1);
  } else if (type.name.starts_with("var")) {
    AddType(kVarchar, bytes, 2);
  } else {  // two bits of the length are hidden in the type
    AddType(kString, (kString ^ (bytes & 0x300) >> 4) | (bytes & 0xff) << 8, 2);
  }
  const uint8_t collation = column.folds_case ? kFoldingCollation : kExactCollation;
  AppendLength(type.is_text() ? collation : kBinaryCollation, &collations);
}

// With all optional metadata, so that a library needs no schema.
std::string TableMapBody(std::string_view database, const ReplicaTable& table, uint32_t id) {
  ColumnLists lists;
  for (const ReplicaColumn& column : table.columns) lists.Add(column);
  std::string key;
  for (const size_t index : table.key) AppendLength(index, &key);
  std::string body;
  AppendInteger(id, 6, &body);
  AppendInteger(1, 2, &body);  // lengths of BIT columns are exact
  for (const std::string_view name : {database, View(table.name)}) {
    AppendText(name, &body);
    body.push_back('\0');
  }
  AppendText(lists.types, &body);
  AppendText(lists.metadata, &body);
  body += lists.nullable;
  const std::pair<uint8_t, const std::string&> optional[] = {{1, lists.unsigned_bits},
                                                             {3, lists.collations},
                                                             {4, lists.names},
                                                             {5, lists.sets},
                                                             {6, lists.enums},
                                                             {8, key},
                                                             {11, lists.member_collations}};
  for (const auto& [tag, list] : optional) {
    if (list.empty()) continue;
    AppendInteger(tag, 1, &body);
    AppendText(list, &body);
  }
  return body;
}

std::string QueryBody(std::string_view database, std::string_view sql) {
  using namespace std::string_view_literals;
  // No foreign key checks, an empty sql_mode, utf8mb4, and UTC.
  constexpr std::string_view kSession =
      "\0\0\0\0\4"
      "\1\0\0\0\0\0\0\0\0"
      "\4\x2d\0\x2e\0\x2e\0"
      "\5\6+00:00"sv;
  std::string body(8, '\0');  // the thread and the duration
  AppendInteger(database.size(), 1, &body);
  AppendInteger(0, 2, &body);  // no error
  AppendInteger(kSession.size(), 2, &body);
  body.append(kSession).append(database).push_back('\0');
  return body.append(sql);
}

}  // namespace

void AppendEvent(const EventHeader& header, std::string_view body, std::string* out) {
  constexpr uint16_t kArtificial = 0x20;
  const size_t begin = out->size();
  AppendInteger(header.seconds, 4, out);
  AppendInteger(static_cast<uint8_t>(header.type), 1, out);
  AppendInteger(header.server_id, 4, out);
  AppendInteger(body.size() + (header.has_checksum ? kFrameBytes : kEventHeaderBytes), 4, out);
  AppendInteger(header.end, 4, out);
  AppendInteger(header.is_artificial ? kArtificial : 0, 2, out);
  out->append(body);
  if (header.has_checksum) AppendInteger(Crc32(std::string_view(*out).substr(begin)), 4, out);
}

std::string FileName(const Extent& extent, Lsn after) {
  const uint64_t high = extent.has_32_bit_files ? after.value() >> kFileNumberBits : 0;
  return absl::StrFormat("sextant-%s%s.%012d", FormatVolumeId(extent.volume),
                         high > 0 ? absl::StrFormat("_%010d", high) : "",
                         after.value() - (high << kFileNumberBits));
}

std::optional<Lsn> ParseFileName(VolumeId volume, std::string_view name) {
  const auto number_after = [name](char mark) {
    const size_t begin = name.find(mark) + 1;
    uint64_t number = 0;
    const std::string digits(name.substr(begin, name.find('.', begin) - begin));
    return absl::SimpleAtoi(digits, &number) ? number : 0;
  };
  const uint64_t high = number_after('_');
  const Lsn lsn((high << kFileNumberBits) + number_after('.'));
  const bool is_same = name == FileName({.volume = volume, .has_32_bit_files = high > 0}, lsn);
  return is_same ? std::optional(lsn) : std::nullopt;
}

std::string RotateBody(std::string_view file, uint64_t offset) {
  std::string body;
  AppendInteger(offset, 8, &body);
  return body.append(file);
}

std::string FormatBody() {
  constexpr size_t kVersionBytes = 50, kTypes = 41;
  constexpr std::pair<uint8_t, char> kFixedPartBytes[] = {
      {1, 56}, {2, 13}, {4, 8},   {15, 57 + kTypes}, {19, 8},  {23, 8},  {24, 8},
      {25, 8}, {26, 2}, {30, 10}, {31, 10},          {32, 10}, {33, 42}, {34, 42}};
  std::string body;
  AppendInteger(4, 2, &body);  // the version of the format
  body += mysql::kServerVersion;
  body.resize(2 + kVersionBytes);
  AppendInteger(0, 4, &body);  // a time here would say that the server has restarted
  AppendInteger(kEventHeaderBytes, 1, &body);
  std::string sizes(kTypes, '\0');
  for (const auto& [type, bytes] : kFixedPartBytes) sizes[type - 1] = bytes;
  return body + sizes + '\1';  // CRC-32
}

absl::Status CommitEncoder::OnSchema(changes::SchemaChange change) {
  if (change.before != nullptr) tables_.erase(change.before->name);
  if (change.kind == changes::SchemaChange::Kind::kAlter) altered_.insert(change.after->name);
  ASSIGN_OR_RETURN(const std::vector<std::string> statements, ChangeSql(change));
  for (const std::string& sql : statements) RETURN_IF_ERROR(BeginGroup(sql));
  return absl::OkStatus();
}

absl::Status CommitEncoder::OnRow(changes::RowChange change) {
  const EventType type = !change.before  ? EventType::kInsert
                         : !change.after ? EventType::kDelete
                                         : EventType::kUpdate;
  if (table_ == nullptr || table_->table.name != change.table->name || type != type_ ||
      rows_.size() > kRowsBytes) {
    RETURN_IF_ERROR(EmitRows());
    ASSIGN_OR_RETURN(table_, Map(*change.table));
    type_ = type;
  }
  for (std::optional<sql::Row>* image : {&change.before, &change.after}) {
    if (!image->has_value()) continue;
    // A value from before the commit need not fit its column's new type.
    Misfits former{.become_null = true};
    const bool is_former = image == &change.before && altered_.contains(change.table->name);
    ASSIGN_OR_RETURN(const bool has_key, AppendRow(table_->table, lsn_, &**image,
                                                   is_former ? &former : &misfits_, &rows_));
    if (!has_key) break;  // both images have the same one
    if (!change.before) RETURN_IF_ERROR(CheckKeyIsDistinct(table_->table, lsn_, change));
  }
  return absl::OkStatus();
}

absl::Status CommitEncoder::End() {
  RETURN_IF_ERROR(EmitRows());
  table_ = nullptr;
  altered_.clear();
  if (!std::exchange(is_in_transaction_, false)) return absl::OkStatus();
  std::string xid;
  AppendInteger(lsn_.value(), 8, &xid);
  return emit_(EventType::kXid, xid);
}

// Libraries remember a table by its id, so the id follows from the definition. The bit keeps it
// from the ids that mean no table.
absl::StatusOr<const CommitEncoder::Mapped*> CommitEncoder::Map(const changes::TableShape& shape) {
  if (const auto known = tables_.find(shape.name); known != tables_.end()) return &known->second;
  ASSIGN_OR_RETURN(ReplicaTable table, ReplicaTableOf(shape));
  const uint32_t id = Crc32(CreateSql(table)) >> 2 | 1u << 30;
  std::string map = TableMapBody(database_, table, id);
  return &(tables_[shape.name] = {std::move(table), id, std::move(map)});
}

absl::Status CommitEncoder::BeginGroup(std::string_view sql) {
  std::string gtid(42, '\0');
  gtid[25] = 2;  // logical timestamps follow; zero means that nothing may run in parallel
  RETURN_IF_ERROR(emit_(EventType::kAnonymousGtid, gtid));
  return emit_(EventType::kQuery, QueryBody(database_, sql));
}

absl::Status CommitEncoder::EmitRows() {
  constexpr uint16_t kEndsStatement = 1, kNoForeignKeyChecks = 2;
  if (rows_.empty()) return absl::OkStatus();
  if (!std::exchange(is_in_transaction_, true)) RETURN_IF_ERROR(BeginGroup("BEGIN"));
  RETURN_IF_ERROR(emit_(EventType::kTableMap, table_->map));
  const size_t columns = table_->table.columns.size();
  std::string head;
  AppendInteger(table_->id, 6, &head);
  AppendInteger(kEndsStatement | kNoForeignKeyChecks, 2, &head);
  AppendInteger(2, 2, &head);  // the size of extra data, with this number
  AppendLength(columns, &head);
  head.append((columns + 7) / 8 * (type_ == EventType::kUpdate ? 2 : 1), '\xff');
  return emit_(type_, std::exchange(rows_, {}).insert(0, head));
}

}  // namespace sextant::replication
