// Statements: what a client of MySQL has run, and what becomes of its transaction and settings.
//
// A machine without I/O and without a wire format: results go to Answers. Its owner adds
// statements, asks Next() for what to run and hands each response to Take(), until Next() has
// nothing more. While keeps_session() is false nothing of the client's is on the SQL session: it
// may be let go of.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/sql/client_session.h"
#include "common/sql/memory_budget.h"
#include "common/sql/types.h"
#include "frontend/dialect/translate.h"
#include "frontend/mysql/errors.h"

namespace sextant::mysql {

// Where results go. Each statement has either Done, or rows from BeginRows to EndRows, or
// Described; Fail ends all that were added, also in the middle of rows.
class Answers {
 public:
  virtual ~Answers() = default;
  virtual void Fail(const MysqlError& error) = 0;
  virtual void Done(int64_t changes, int64_t insert_id) = 0;
  // `first`: the first rows, which are added like all others.
  virtual void BeginRows(const std::vector<sql::Column>& columns,
                         const std::vector<sql::Row>& first) = 0;
  // An error: the row cannot be given, and nothing after it.
  virtual std::optional<MysqlError> AddRow(const sql::Row& row) = 0;
  virtual void EndRows() = 0;
  virtual void Described(Plan plan, const std::vector<sql::Column>& columns) = 0;
};

// What a client had on its SQL session, and has no longer.
struct Lost {
  std::string why;
  bool may_be_committed = false;  // for all that is known
};

class Statements {
 public:
  Statements(Session session, Answers* answers)
      : session_(std::move(session)), answers_(*answers) {}

  // The session on whose behalf SHOW PROCESSLIST and KILL run; it outlives the statements.
  void SetClientSession(const sql::ClientSession* client);

  // Adds the one of a text, or all of them if the client `takes_many`.
  void AddText(std::string_view text, bool takes_many, bool is_only_described = false);
  // False: it cannot be run, and the client is told.
  bool Add(std::string_view* text, bool is_only_described);
  // `bytes`: the size of both.
  void AddPrepared(const Plan& plan, std::vector<sql::Value> values, size_t bytes);

  std::optional<sql::Request> Next();
  // False: the statement is to be stopped.
  bool Take(const sql::Response& response);
  // Instead of an answer, whatever was added.
  void Fail(const MysqlError& error);
  // There is no SQL session, or no longer, for this reason: fails with it.
  void RefuseSession(const absl::Status& why);
  // The client hears of it until it says that its transaction is over.
  void Lose(Lost lost);
  // All that the client had open or set is over.
  void Reset();

  const Session& session() const { return session_; }
  bool keeps_session() const { return in_transaction_ || has_state_; }
  // As the client has it: a lost transaction is open until it says that it has heard of it.
  bool is_in_transaction() const { return in_transaction_ || lost_.has_value(); }
  const std::optional<Lost>& lost() const { return lost_; }
  bool has_more() const { return runs_.size() > 1; }  // than the one that is answered
  // The size of the statements that were added for the command under way.
  size_t command_bytes() const { return memory_.bytes(); }

 private:
  struct Run {
    Plan plan;
    bool is_only_described = false;
    std::vector<sql::Value> values;
    bool is_repeated = false;
  };

  // False: --sql-memory is used up, and the client is told.
  bool Reserve(size_t bytes);
  // Each gives what to run, or has answered.
  std::optional<sql::Request> Start(const Run& run);
  std::optional<sql::Request> StartSet(const Settings& settings);
  std::optional<sql::Request> StartSql(const Run& run);
  void AnswerSessionCommand(const SessionCommand& command);
  bool AnswerLost(Plan::Kind kind);
  // `first`: what is done before, or all there is; nothing is shown of it.
  sql::Request Ask(std::vector<std::string> first, std::optional<sql::Statement> statement = {});
  bool TakeRows(const sql::StatementResult& result, bool is_last);
  void TakeError(const sql::Response& response, bool was_in_transaction);
  void EndRun();
  void AnswerDescribed(const std::vector<sql::Column>& columns);

  Session session_;
  Answers& answers_;
  const sql::ClientSession* client_ = nullptr;

  bool in_transaction_ = false;
  // It began because autocommit is off; until it writes, losing it loses nothing.
  bool is_implicit_ = false, has_written_ = false;
  bool has_state_ = false;
  std::optional<Lost> lost_;     // and the client has not ended it yet
  bool must_roll_back_ = false;  // first of all, for the session stays
  Lsn position_;

  // Of the command under way:
  std::deque<Run> runs_;           // the first is under way
  sql::MemoryReservation memory_;  // of runs_
  size_t unshown_ = 0;             // results that come before its own
  bool begins_ = false;            // a transaction, which is not the client's own BEGIN
  size_t commit_at_ = 0;  // index of the request's COMMIT; without one, the number of statements
  int64_t changes_ = 0, insert_id_ = 0;
  bool has_rows_ = false;
};

}  // namespace sextant::mysql
