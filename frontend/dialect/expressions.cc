// See expressions.h.
#include "frontend/dialect/expressions.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "frontend/dialect/catalog.h"

namespace sextant::mysql {
namespace {

// MySQL cuts the names that it derives from expressions at this length.
constexpr size_t kMaxColumnNameBytes = 256;
// No type in a CAST has more tokens.
constexpr size_t kMaxTypeTokens = 16;

Token Sql(std::string_view text) { return {.kind = Token::kSql, .text = text}; }
Token Literal(std::string_view text) {
  return {.kind = Token::kText, .has_space = true, .text = text};
}

struct Function {
  std::string_view name;
  std::string_view sql;
  bool has_arguments = true;  // false: "NAME()" as a whole becomes `sql`
};
constexpr Function kFunctions[] = {
    {"CHARACTER_LENGTH", "length"},
    {"CHAR_LENGTH", "length"},
    {"GREATEST", "max"},
    {"IF", "iif"},
    {"LCASE", "lower"},
    {"LEAST", "min"},
    {"UCASE", "upper"},
    {"CURDATE", "CURRENT_DATE", false},
    {"CURRENT_DATE", "CURRENT_DATE", false},
    {"CURRENT_TIME", "CURRENT_TIME", false},
    {"CURRENT_TIMESTAMP", "CURRENT_TIMESTAMP", false},
    {"CURTIME", "CURRENT_TIME", false},
    {"DATABASE", "'main'", false},
    {"LOCALTIME", "CURRENT_TIMESTAMP", false},
    {"LOCALTIMESTAMP", "CURRENT_TIMESTAMP", false},
    {"NOW", "CURRENT_TIMESTAMP", false},
    {"SCHEMA", "'main'", false},
    {"SYSDATE", "CURRENT_TIMESTAMP", false},
    {"UNIX_TIMESTAMP", "unixepoch()", false},
    {"UTC_DATE", "CURRENT_DATE", false},
    {"UTC_TIME", "CURRENT_TIME", false},
    {"UTC_TIMESTAMP", "CURRENT_TIMESTAMP", false},
};

// CAST(x AS ...): SQLite would make a number of what it does not know.
struct CastType {
  std::string_view name, sql;
  bool is_function = false;  // of x, in place of CAST
};
constexpr CastType kCastTypes[] = {
    {"BINARY", "BLOB"},
    {"DATE", "date", true},
    {"DATETIME", "datetime", true},
    {"JSON", "TEXT"},
    {"SIGNED", "INTEGER"},
    {"TIME", "time", true},
    {"TIMESTAMP", "datetime", true},
    {"UNSIGNED", "INTEGER"},
};

constexpr std::string_view kEndsOfSelectList[] = {"FROM",   "WHERE",  "GROUP", "HAVING",
                                                  "ORDER",  "LIMIT",  "UNION", "INTERSECT",
                                                  "EXCEPT", "WINDOW", "ON",    "RETURNING"};
constexpr std::string_view kOperators[] = {"AND", "OR",   "NOT",     "IS",      "LIKE",
                                           "IN",  "GLOB", "BETWEEN", "COLLATE", "ESCAPE"};
// After a table's name: not another name for it.
constexpr std::string_view kAfterTable[] = {"WHERE", "JOIN",  "INNER", "LEFT",  "CROSS",
                                            "RIGHT", "FULL",  "ON",    "USING", "NATURAL",
                                            "GROUP", "ORDER", "LIMIT", "UNION", "HAVING"};

template <size_t kSize>
bool IsOneOf(const Token& token, const std::string_view (&words)[kSize]) {
  return token.kind == Token::kWord &&
         std::any_of(std::begin(words), std::end(words), [&](auto word) { return token.Is(word); });
}

class Translation {
 public:
  Translation(const Tokens& in, std::string_view source, const Session& session,
              bool takes_parameters)
      : in_(in), source_(source), session_(session), out_(takes_parameters) {}

  absl::StatusOr<Rendered> Run(TokenMemory* memory) {
    RETURN_IF_ERROR(memory->Reserve(in_.size() * sizeof(uint32_t)));  // for behind_
    for (size_t reserved = 0; at_ < in_.size();) {
      RETURN_IF_ERROR(Next());
      for (; !pattern_ends_.empty() && pattern_ends_.back() <= at_; pattern_ends_.pop_back()) {
        out_.Add(Sql("ESCAPE '\\'"));
      }
      // A few tokens can become much SQL, as information_schema's tables do.
      if (out_.bytes() <= reserved) continue;
      const size_t more = out_.bytes() - reserved + out_.bytes() / 4;
      RETURN_IF_ERROR(memory->Reserve(more));
      reserved += more;
    }
    CloseColumn();
    return out_.Take();
  }

 private:
  bool Is(size_t ahead, std::string_view word) const {
    return at_ + ahead < in_.size() && in_[at_ + ahead].Is(word);
  }
  bool IsSymbol(size_t ahead, std::string_view symbol) const {
    return at_ + ahead < in_.size() && in_[at_ + ahead].IsSymbol(symbol);
  }
  void Copy() { out_.Add(in_[at_++]); }
  void Replace(size_t count, Token by) {
    by.has_space = in_[at_].has_space;
    out_.Add(by);
    at_ += count;
    is_changed_ = true;
  }
  // With what stands for nothing here.
  void Drop(size_t count) { at_ += count; }

  // The index behind the parenthesis that closes the one at `open`, or the end. All pairs are found
  // in one pass, when the first is needed.
  size_t Behind(size_t open) {
    if (behind_.empty()) {
      behind_.assign(in_.size(), in_.size());
      std::vector<size_t> unclosed;
      for (size_t i = 0; i < in_.size(); ++i) {
        if (in_[i].IsSymbol("(")) unclosed.push_back(i);
        if (unclosed.empty() || !in_[i].IsSymbol(")")) continue;
        behind_[unclosed.back()] = i + 1;
        unclosed.pop_back();
      }
    }
    return behind_[open];
  }

  absl::Status Next() {
    while (!cast_types_.empty() && cast_types_.begin()->first < at_) {
      cast_types_.erase(cast_types_.begin());
    }
    if (!cast_types_.empty() && cast_types_.begin()->first == at_) {
      const auto& [count, sql] = cast_types_.begin()->second;
      if (!sql.empty()) out_.Add(Sql(sql));
      Drop(count);
      return absl::OkStatus();
    }
    const Token& token = in_[at_];
    NoteColumn(token);
    switch (token.kind) {
      case Token::kVariable: {
        ASSIGN_OR_RETURN(const std::string value, VariableValue(token.text, session_));
        const bool is_number = !value.empty() && value.size() < 19 &&
                               value.find_first_not_of("0123456789") == std::string::npos;
        Replace(1, is_number ? Sql(value) : Literal(value));
        return absl::OkStatus();
      }
      case Token::kParameter:
      case Token::kText:
        is_changed_ = true;  // its name would be ?, or have quotes
        Copy();
        return absl::OkStatus();
      case Token::kSymbol:
        if (token.text == "<=>") {
          Replace(1, Sql("IS"));
        } else if (token.text == "&&") {
          Replace(1, Sql("AND"));
        } else {
          return Parenthesis();
        }
        return absl::OkStatus();
      case Token::kWord:
        return Word(token);
      case Token::kName:
        if (IsSymbol(1, ".") && Upper(token.text) == "INFORMATION_SCHEMA") return Catalog();
        [[fallthrough]];
      default:
        Copy();
        return absl::OkStatus();
    }
  }

  // CONCAT(a, b) is ('' || (a) || (b)): its parentheses and commas are written anew.
  absl::Status Parenthesis() {
    const Token& token = in_[at_];
    if (token.text == "(") {
      concats_.push_back(false);
    } else if (token.text == ")" && !concats_.empty()) {
      const bool ends_concat = concats_.back();
      concats_.pop_back();
      if (ends_concat) {
        Replace(1, Sql("))"));
        return absl::OkStatus();
      }
    } else if (token.text == "," && !concats_.empty() && concats_.back()) {
      Replace(1, Sql(") || ("));
      return absl::OkStatus();
    }
    Copy();
    return absl::OkStatus();
  }

  absl::Status Word(const Token& token) {
    if (token.Is("LIKE")) return Like();
    has_select_ |= token.Is("SELECT");
    has_clause_ |= token.Is("WHERE") || token.Is("GROUP") || token.Is("ORDER") || token.Is("LIMIT");
    if (IsSymbol(1, "(")) return Call(token);
    if (token.Is("INFORMATION_SCHEMA") && IsSymbol(1, ".")) return Catalog();
    if (token.Is("IGNORE") && at_ == 1) {  // INSERT IGNORE, UPDATE IGNORE
      Replace(1, Sql("OR IGNORE"));
    } else if (token.Is("ON") && Is(1, "DUPLICATE") && Is(2, "KEY") && Is(3, "UPDATE")) {
      OnDuplicate();
    } else if (token.Is("SQL_NO_CACHE")) {
      Drop(1);
    } else if ((token.Is("FROM") && Is(1, "DUAL")) ||
               // Every read is validated at COMMIT, or is made under the write lock.
               (token.Is("FOR") && (Is(1, "UPDATE") || Is(1, "SHARE")) && IsEndOfSelect(2))) {
      Drop(2);
    } else if (token.Is("LOCK") && Is(1, "IN") && Is(2, "SHARE") && Is(3, "MODE")) {
      Drop(4);
    } else {
      Copy();
    }
    return absl::OkStatus();
  }

  bool IsEndOfSelect(size_t ahead) const {
    return at_ + ahead == in_.size() || IsSymbol(ahead, ")");
  }

  absl::Status Call(const Token& token) {
    const std::string name = Upper(token.text);
    const bool is_empty = IsSymbol(2, ")");
    if (name == "CONCAT" && !is_empty) {
      Replace(2, Sql("('' || ("));
      concats_.push_back(true);
      return absl::OkStatus();
    }
    if (name == "VALUES" && is_on_duplicate_) {  // VALUES(column)
      Replace(2, Sql("excluded."));
      if (at_ < in_.size()) Copy();
      if (IsSymbol(0, ")")) Drop(1);
      return absl::OkStatus();
    }
    if (name == "CAST") return Cast();
    if (name == "VALUE" && IsInsert() && !in_[at_ - 1].Is("INTO")) {  // as VALUES
      Replace(1, Sql("VALUES"));
      return absl::OkStatus();
    }
    if (name == "LAST_INSERT_ID" && !is_empty) {
      return absl::UnimplementedError(
          "LAST_INSERT_ID(value) is not supported: use LAST_INSERT_ID()");
    }
    if (is_empty && CallFact(name)) return absl::OkStatus();
    for (const Function& function : kFunctions) {
      if (function.name != name) continue;
      if (function.has_arguments) {
        Replace(1, Sql(function.sql));
      } else if (is_empty) {
        Replace(3, Sql(function.sql));
      } else if (function.sql == "CURRENT_TIMESTAMP" && IsSymbol(3, ")")) {  // NOW(6)
        Replace(4, Sql("(strftime('%Y-%m-%d %H:%M:%f', 'now'))"));
      } else {
        Copy();
      }
      return absl::OkStatus();
    }
    Copy();
    return absl::OkStatus();
  }

  bool IsInsert() const { return in_[0].Is("INSERT") || in_[0].Is("REPLACE"); }

  absl::Status Cast() {
    const size_t end = Behind(at_ + 1) - 1;
    size_t as = end - 1;
    while (as > at_ && end - as <= kMaxTypeTokens && !in_[as].Is("AS")) --as;
    for (const CastType& type : kCastTypes) {
      if (!in_[as].Is("AS") || !in_[as + 1].Is(type.name)) continue;
      cast_types_[as] = {end - as, type.is_function ? "" : Text("AS ", type.sql)};
      is_changed_ = true;
      if (!type.is_function) break;
      Replace(1, Sql(type.sql));
      return absl::OkStatus();
    }
    Copy();
    return absl::OkStatus();
  }

  // Functions whose value the connection knows.
  bool CallFact(const std::string& name) {
    if (name == "LAST_INSERT_ID" || name == "LAST_INSERT_ROWID") {
      Replace(3, FactToken(Fact::kLastInsertId));
    } else if (name == "ROW_COUNT" || name == "CHANGES") {
      Replace(3, FactToken(Fact::kRowCount));
    } else if (name == "CONNECTION_ID") {
      Replace(3, Sql(Text(session_.connection_id)));
    } else if (name == "VERSION") {
      Replace(3, Literal(kServerVersion));
    } else if (name == "USER" || name == "CURRENT_USER" || name == "SESSION_USER" ||
               name == "SYSTEM_USER") {
      Replace(3, Literal(Text(session_.user, "@%")));
    } else {
      return false;
    }
    return true;
  }

  // In MySQL a backslash escapes in patterns, too, unless ESCAPE says otherwise.
  absl::Status Like() {
    Copy();
    size_t end = OperandEnd(at_);
    while (end < in_.size() && in_[end].IsSymbol("||")) {  // binds closer than LIKE
      end = OperandEnd(end + 1);
    }
    if (end == in_.size() || !in_[end].Is("ESCAPE")) pattern_ends_.push_back(end);
    return absl::OkStatus();
  }

  // Never passes another LIKE except within parentheses, so no token is scanned twice.
  size_t OperandEnd(size_t at) {
    if (at == in_.size() || in_[at].Is("LIKE")) return at;
    if (in_[at].IsName()) {
      ++at;
      while (at + 1 < in_.size() && in_[at].IsSymbol(".") && !in_[at + 1].Is("LIKE")) at += 2;
      if (at == in_.size() || !in_[at].IsSymbol("(")) return at;
    }
    return in_[at].IsSymbol("(") ? Behind(at) : at + 1;
  }

  absl::Status Catalog() {
    const std::string name = at_ + 2 < in_.size() ? Upper(in_[at_ + 2].text) : "";
    const std::string_view sql = CatalogSql(name);
    if (sql.empty()) {
      return absl::UnimplementedError(
          Text("information_schema.", name,
               " is not supported: the available tables are SCHEMATA, TABLES, VIEWS, COLUMNS, "
               "STATISTICS and KEY_COLUMN_USAGE"));
    }
    Replace(3, Sql(Text("(", sql, ")")));
    const bool has_alias = at_ < in_.size() && in_[at_].IsName() && !IsOneOf(in_[at_], kAfterTable);
    if (!has_alias) out_.Add(Sql(Text("AS ", name)));
    return absl::OkStatus();
  }

  // ... ON DUPLICATE KEY UPDATE a = VALUES(a)
  void OnDuplicate() {
    // After a SELECT without WHERE, SQLite would take ON for a join's.
    if (has_select_ && !has_clause_) out_.Add(Sql("WHERE true"));
    Copy();
    Replace(3, Sql("CONFLICT DO UPDATE SET"));
    is_on_duplicate_ = true;
  }

  // --- names of the outermost SELECT's columns
  void NoteColumn(const Token& token) {
    if (!concats_.empty()) return;
    if (column_ == kNone) {
      if (token.Is("SELECT") && !had_select_) {
        had_select_ = true;
        BeginColumn(at_ + 1);
      }
      return;
    }
    if (at_ == column_ && (token.Is("DISTINCT") || token.Is("ALL"))) return BeginColumn(at_ + 1);
    const bool is_end = IsOneOf(token, kEndsOfSelectList) || token.IsSymbol(";");
    if (!is_end && !token.IsSymbol(",")) return;
    CloseColumn();
    if (!is_end) BeginColumn(at_ + 1);
  }
  void BeginColumn(size_t at) {
    column_ = at;
    is_changed_ = false;
  }
  void CloseColumn() {
    const size_t begin = std::exchange(column_, kNone);
    if (begin == kNone || begin >= at_ || !is_changed_ || HasName(begin)) return;
    const bool is_text = at_ == begin + 1 && in_[begin].kind == Token::kText;
    std::string_view name =
        is_text ? in_[begin].text
                : source_.substr(in_[begin].begin, in_[at_ - 1].end - in_[begin].begin);
    size_t size = std::min(name.size(), kMaxColumnNameBytes);
    while (size > 0 && size < name.size() && (name[size] & 0xc0) == 0x80) --size;  // UTF-8
    name = name.substr(0, size);
    if (name.empty() || name.find('\0') != std::string::npos || !IsUtf8(name)) return;
    out_.Add(Sql("AS"));
    out_.Add({.kind = Token::kName, .has_space = true, .text = name});
  }
  // x AS name, x name
  bool HasName(size_t begin) const {
    if (at_ - begin < 2) return false;
    const Token& last = in_[at_ - 1];
    const Token& before = in_[at_ - 2];
    if (before.Is("AS")) return true;
    const bool may_be_name = last.IsName() || last.kind == Token::kText;
    const bool ends_value =
        before.kind == Token::kSymbol ? before.text == ")" : !IsOneOf(before, kOperators);
    return may_be_name && ends_value && !last.Is("END");
  }

  static constexpr size_t kNone = ~size_t{0};

  const Tokens& in_;
  const std::string_view source_;
  const Session& session_;
  Renderer out_;
  size_t at_ = 0;
  std::vector<bool> concats_;                     // open parentheses: whether each is a CONCAT's
  std::vector<uint32_t> behind_;                  // see Behind()
  std::vector<size_t> pattern_ends_;              // of the open LIKEs that need an ESCAPE
  bool has_select_ = false, has_clause_ = false;  // so far; a clause: WHERE or what follows it
  bool is_on_duplicate_ = false;
  // Where "AS type" of a CAST begins, how many tokens it has, and what stands there instead.
  std::map<size_t, std::pair<size_t, std::string>> cast_types_;

  bool had_select_ = false;
  size_t column_ = kNone;    // where the one under way begins
  bool is_changed_ = false;  // its text is not the client's any more
};

}  // namespace

absl::StatusOr<Rendered> TranslateExpressions(const Tokens& tokens, std::string_view source,
                                              const Session& session, bool takes_parameters,
                                              TokenMemory* memory) {
  return Translation(tokens, source, session, takes_parameters).Run(memory);
}

}  // namespace sextant::mysql
