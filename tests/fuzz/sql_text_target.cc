// Fuzzes the lexer and what is built on it against SQLite itself.
//
// The input is read twice. As text, it must split into tokens without a gap. As a list of choices,
// it builds a script: SQLite and we must agree on where statements end (sqlite3_complete, the tail
// of a prepare), on which of them write (sqlite3_stmt_readonly), on the table that they
// write (the authorizer) and on which commit (the commit hook).
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "common/base/check.h"
#include "common/base/utf8.h"
#include "sql/text/lexer.h"
#include "sql/text/redact.h"
#include "sql/text/statement_kind.h"
#include "sql/text/statement_text.h"
#include "tests/fuzz/fuzz_target.h"

namespace sextant::fuzz {
namespace {

constexpr size_t kMostPieces = 24;

// Each "~" becomes one of kGaps. "zz" stands only in values and comments.
constexpr std::string_view kStatements[] = {
    "BEGIN~;",
    "begin~immediate~transaction~;",
    "COMMIT~;",
    "end~transaction~;",
    "ROLLBACK~;",
    "ROLLBACK~TRANSACTION~x~TO~SAVEPOINT~s~;",
    "rollback~to~s~;",
    "SAVEPOINT~s~;",
    "RELEASE~s~;",
    "SELECT~'zz;commit'~,~\"zz\"~AS~`zz`~,~CASE~1~WHEN~1~THEN~2~END~FROM~t~;",
    "VALUES~(~x'3b'~,~1.5e-3~,~?1~,~:a~)~;",
    "INSERT~INTO~t~VALUES~(~'zz''begin'~)~;",
    "REPLACE~INTO~[t]~SELECT~1~AS~[it's;]~WHERE~'zz'~NOTNULL~;",
    "UPDATE~t~SET~a~=~\"zz\"~;",
    "DELETE~FROM~t~;",
    "WITH~replace~(~a~)~AS~(~SELECT~(~1~)~)~SELECT~replace~(~a~,~')'~,~'zz'~)~FROM~replace~;",
    "WITH~c~AS~(~SELECT~1~)~,~d~AS~MATERIALIZED~(~VALUES~(~2~)~)~INSERT~INTO~t~SELECT~*~FROM~d~;",
    "CREATE~TABLE~IF~NOT~EXISTS~u~(~a~DEFAULT~zz~)~;",
    "CREATE~TEMP~TRIGGER~IF~NOT~EXISTS~g~DELETE~ON~t~BEGIN~SELECT~1~;~SELECT~2~;~END~;",
    "DROP~TABLE~IF~EXISTS~u~;",
    "EXPLAIN~DELETE~FROM~t~;",
    "EXPLAIN~QUERY~PLAN~CREATE~TRIGGER~h~DELETE~ON~t~BEGIN~SELECT~1~;~END~;",
    "PRAGMA~main~.~user_version~(~3~)~;",
    "PRAGMA~'user_version'~=~4~;",
    "PRAGMA~user_version~;",
    "PRAGMA~table_info~(~t~)~;",
    "ANALYZE~;",
    "~;",
    "UPDATE~OR~REPLACE~MAIN~.~'T'~AS~x~SET~a~=~1~FROM~`o\"r`~;",
    "INSERT~OR~IGNORE~INTO~\"O\"\"r\"~(~a~)~SELECT~a~FROM~t~;",
    "WITH~t~AS~(~SELECT~1~FROM~main~.~t~)~DELETE~FROM~[temp]~.~replace~WHERE~a~IN~t~;",
    "REPLACE~INTO~replace~DEFAULT~VALUES~;"};
constexpr std::string_view kFragments[] = {"'",    "\"",      "`",       "[",   "]",  "/*",
                                           "*/",   "--",      "(",       ")",   "-",  "CREATE",
                                           "TEMP", "TRIGGER", "EXPLAIN", "END", "TO", "WITH"};
constexpr std::string_view kGaps[] = {
    " ", "\n", "\t\r\f", "/**/", " /* zz; to ' */", " -- zz; end\n", " \xEF\xBB\xBF"};

struct Script {
  std::string text;
  bool has_fragments = false;
};

// One byte for each piece: from 0xe0 on a fragment. The gaps follow from all bytes so far.
Script BuildScript(std::string_view choices) {
  Script script;
  size_t gap = 0;
  for (const unsigned char choice : choices.substr(0, kMostPieces)) {
    const bool is_fragment = choice >= 0xe0;
    script.has_fragments |= is_fragment;
    const std::string_view piece = is_fragment ? kFragments[choice % std::size(kFragments)]
                                               : kStatements[choice % std::size(kStatements)];
    for (const char c : "~" + std::string(piece)) {
      gap = (gap * 31 + choice) % 1009;
      script.text += c == '~' ? kGaps[gap % std::size(kGaps)] : std::string_view(&c, 1);
    }
  }
  return script;
}

void CheckAnyText(std::string_view text) {
  sql::Lexer lexer(text);
  for (size_t at = 0; at < text.size();) {
    const sql::Token token = lexer.NextRaw();
    SEXTANT_CHECK(!token.text.empty() && token.text.data() == text.data() + at);
    at += token.text.size();
  }
  SEXTANT_CHECK(lexer.NextRaw().kind == sql::Token::kEnd);
  sql::ClassifyScript(text);
  const std::string shown = sql::RedactSql(text, 50);
  SEXTANT_CHECK(shown.size() <= 50 && IsUtf8(shown)) << shown;
}

void CheckCompleteness(const std::string& text) {
  sql::Lexer lexer(text);
  sql::StatementBoundary boundary;
  bool is_complete = false;
  while (!lexer.rest().empty()) {
    const sql::Token token = lexer.NextRaw();
    if (!token.IsBlank()) is_complete = boundary.EndsAt(token);
    if (token.is_unclosed) is_complete = false;
  }
  // Unlike SQLite's parser, sqlite3_complete takes a byte order mark for a letter.
  std::string ascii = text;
  std::replace_if(
      ascii.begin(), ascii.end(), [](char c) { return (c & 0x80) != 0; }, ' ');
  SEXTANT_CHECK(is_complete == (sqlite3_complete(ascii.c_str()) != 0)) << text;
}

// The first table that the statement itself writes.
int NoteWritten(void* noted, int action, const char* table, const char* /*column*/,
                const char* schema, const char* trigger) {
  auto& written = *static_cast<sql::WrittenName*>(noted);
  const bool writes = action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE;
  if (writes && trigger == nullptr && written.table.empty()) {
    written = {.schema = schema, .table = absl::AsciiStrToLower(table)};
  }
  return SQLITE_OK;
}

// `text` begins where the classified text did.
void CheckTarget(std::string_view text, const sql::WrittenName& target,
                 const sql::WrittenName& written) {
  SEXTANT_CHECK(target.table == written.table) << text;
  sql::Lexer lexer(text.substr(0, target.end));
  std::array<sql::Token, 3> last;  // schema . table
  while (!lexer.rest().empty()) {
    const sql::Token token = lexer.Next();
    last = {last[1], last[2], token};
  }
  SEXTANT_CHECK(last[2].CanBeName() && last[2].FoldedName() == written.table) << text;
  SEXTANT_CHECK(target.schema == (last[1].Is(".") ? written.schema : "")) << text;
}

class Database {
 public:
  Database() {
    sqlite3_open(":memory:", &db_);
    sqlite3_exec(db_, "CREATE TABLE t(a); CREATE TABLE [o\"R](a); CREATE TEMP TABLE replace(a)",
                 nullptr, nullptr, nullptr);
    sqlite3_set_authorizer(db_, NoteWritten, &written_);
    sqlite3_commit_hook(
        db_, [](void* commits) { return ++*static_cast<int*>(commits), 0; }, &commits_);
  }
  ~Database() { sqlite3_close(db_); }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // Runs the first statement of `rest`, which ends at a NUL. False: it does not compile.
  bool CheckNext(std::string_view* rest) {
    const sql::StatementKind kind = sql::Classify(*rest);
    sqlite3_stmt* stmt = nullptr;
    const char* tail = nullptr;
    written_ = {};
    sqlite3_prepare_v2(db_, rest->data(), -1, &stmt, &tail);
    if (stmt == nullptr) return false;
    if (kind.changes_rows()) CheckTarget(*rest, kind.target, written_);
    const std::string_view text = sql::TakeStatement(rest);
    SEXTANT_CHECK(tail == rest->data()) << text;
    SEXTANT_CHECK(kind.verb != sql::Verb::kUnknown && kind.verb != sql::Verb::kEmpty) << text;
    const bool is_explain = sqlite3_stmt_isexplain(stmt) != 0;
    SEXTANT_CHECK(is_explain == (kind.verb == sql::Verb::kExplain)) << text;
    const bool writes = !is_explain && sqlite3_stmt_readonly(stmt) == 0;
    SEXTANT_CHECK(!writes || kind.needs_writer) << text;
    SEXTANT_CHECK(writes || !kind.changes_rows()) << text;
    const bool was_open = is_open();
    const int commits = commits_;
    while (sqlite3_step(stmt) == SQLITE_ROW) continue;
    const bool is_ok = sqlite3_finalize(stmt) == SQLITE_OK;
    SEXTANT_CHECK(commits_ == commits || sql::MayHaveCommitted(was_open, {kind})) << text;
    if (is_ok && kind.verb != sql::Verb::kRelease) {
      SEXTANT_CHECK(is_open() == sql::IsOpenAfter(was_open, {kind})) << text;
    }
    return true;
  }
  bool is_open() const { return sqlite3_get_autocommit(db_) == 0; }
  int commits() const { return commits_; }

 private:
  sqlite3* db_ = nullptr;
  int commits_ = 0;
  sql::WrittenName written_;
};

// The script is judged as a whole too, from its second statement on: the first may begin a
// transaction.
void CheckExecution(const std::string& text) {
  Database database;
  std::string_view rest = text;
  if (!database.CheckNext(&rest)) return;
  const bool may_commit = sql::MayHaveCommitted(database.is_open(), {sql::ClassifyScript(rest)});
  const int commits = database.commits();
  while (database.CheckNext(&rest)) continue;
  SEXTANT_CHECK(may_commit || database.commits() == commits) << text;
}

}  // namespace
}  // namespace sextant::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace sextant;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  fuzz::CheckAnyText(bytes);
  const fuzz::Script script = fuzz::BuildScript(bytes);
  fuzz::CheckCompleteness(script.text);
  fuzz::CheckExecution(script.text);
  const std::string shown = sql::RedactSql(script.text, 1 << 20);
  SEXTANT_CHECK(script.has_fragments || shown.find("zz") == std::string::npos) << shown;
  return 0;
}
