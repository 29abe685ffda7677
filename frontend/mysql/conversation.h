// Conversation: what a client of MySQL says after its login, and what it is answered, in packets.
//
// A machine without I/O. Whoever owns the connection hands it a command by Begin(), has its
// statements() run, and sends TakeOutput(), at any time between.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "frontend/mysql/parameters.h"
#include "frontend/mysql/rows.h"
#include "frontend/mysql/statements.h"
#include "frontend/mysql/wire.h"
#include "sql/session/memory_budget.h"

namespace sextant::mysql {

class Conversation final : private Answers {
 public:
  // `takes_many`: several statements in a text, for which the client has asked at its login.
  Conversation(Session session, bool takes_many);

  // A command, without its packets' headers; the answer's are numbered from `number` on. `status`
  // makes a line for people, if they ask for it.
  void Begin(std::string_view command, uint8_t number, const std::function<std::string()>& status);
  // How many bytes Begin() would work on: the command, and the prepared statement that it names.
  size_t WorkOf(std::string_view command) const;
  Statements& statements() { return statements_; }
  std::string TakeOutput() { return out_.Take(); }
  size_t output_bytes() const { return out_.size(); }
  bool is_over() const { return is_over_; }  // close the connection once all is sent

 private:
  enum class Use { kText, kBinary, kPrepare, kListFields };
  // A cursor has all rows of its result, as packets. The statement has ended before the first
  // fetch.
  struct OpenCursor {
    std::deque<std::string> rows;
    sql::MemoryReservation memory;
  };
  struct Prepared {
    Plan plan;
    size_t bytes = 0;  // of its text
    ParameterNotes notes;
    size_t long_bytes = 0;                 // of notes.long_data
    std::optional<MysqlError> long_error;  // why some of it was dropped
    std::optional<OpenCursor> cursor;
  };

  // --- Answers
  void Fail(const MysqlError& error) override;
  void Done(const Completion& completion) override;
  void BeginRows(const std::vector<sql::Column>& columns, const std::vector<sql::Row>& first,
                 LaterRows later) override;
  std::optional<MysqlError> AddRow(const sql::Row& row) override;
  void EndRows(uint16_t warnings) override;
  void Described(Plan plan, const std::vector<sql::Column>& columns) override;

  void AddNamed(std::string_view words, std::string_view name);
  void Execute(PacketReader packet, size_t bytes);
  void Fetch(PacketReader packet);
  absl::Status HoldRow(const sql::Row& row);
  void KeepLongData(PacketReader packet);
  void Close(uint32_t statement);
  void ResetConnection();
  void DropLongData(Prepared* prepared);
  void WriteColumns(const std::vector<sql::Column>& columns);
  void End(uint16_t warnings = 0, uint16_t more_status = 0);  // of columns, or rows
  uint16_t status() const;

  Statements statements_;
  bool takes_many_;
  std::map<uint32_t, Prepared> prepared_;
  uint32_t last_prepared_ = 0;
  size_t prepared_bytes_ = 0;
  sql::MemoryReservation prepared_memory_, long_memory_;

  // Of the command under way:
  PacketWriter out_;
  Use use_ = Use::kText;
  size_t bytes_ = 0;  // of its text
  std::optional<RowWriter> rows_;
  std::optional<OpenCursor> held_;  // the client has asked for a cursor
  uint32_t executed_ = 0;
  bool is_over_ = false;
};

}  // namespace sextant::mysql
