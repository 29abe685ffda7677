// See parser.h: expressions.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/lock_calls.h"
#include "frontend/dialect/parser.h"
#include "frontend/dialect/sql_mode.h"

namespace sextant::mysql {
namespace {

// A larger BLOB is bound as a parameter, because its hexadecimal literal has twice the size.
constexpr size_t kMaxBlobLiteralBytes = 4 << 10;

// MySQL's precedences, with || as under PIPES_AS_CONCAT.
enum Binding {
  kOr = 1,
  kXor,
  kAnd,
  kNot,
  kCompare,
  kPredicate,
  kBitOr,
  kBitAnd,
  kShift,
  kSum,
  kProduct,
  kBitXor,
  kPipes,
  kSign
};

struct Infix {
  std::string_view token;
  Binding binding;
  std::string_view name = token;
};
constexpr Infix kInfixes[] = {{"=", kCompare},
                              {"AND", kAnd},
                              {"OR", kOr},
                              {"XOR", kXor},
                              {"&&", kAnd, "AND"},
                              {"==", kCompare, "="},
                              {"<>", kCompare},
                              {"!=", kCompare, "<>"},
                              {"<", kCompare},
                              {"<=", kCompare},
                              {">", kCompare},
                              {">=", kCompare},
                              {"<=>", kCompare, "IS"},
                              {"|", kBitOr},
                              {"&", kBitAnd},
                              {"<<", kShift},
                              {">>", kShift},
                              {"+", kSum},
                              {"-", kSum},
                              {"*", kProduct},
                              {"/", kProduct},
                              {"%", kProduct},
                              {"MOD", kProduct, "%"},
                              {"DIV", kProduct},
                              {"^", kBitXor},
                              {"||", kPipes}};

constexpr std::pair<std::string_view, Fact> kFactFunctions[] = {
    {"LAST_INSERT_ID", Fact::kLastInsertId},
    {"LAST_INSERT_ROWID", Fact::kLastRowid},
    {"ROW_COUNT", Fact::kRowCount},
    {"CHANGES", Fact::kRowCount},
    {"FOUND_ROWS", Fact::kFoundRows},
    {"CONNECTION_ID", Fact::kConnectionId},
    {"USER", Fact::kUser},
    {"CURRENT_USER", Fact::kUser},
    {"SESSION_USER", Fact::kUser},
    {"SYSTEM_USER", Fact::kUser}};

template <typename... Exprs>
std::vector<Expr> ListOf(Exprs... exprs) {
  std::vector<Expr> list;
  list.reserve(sizeof...(exprs));
  (list.push_back(std::move(exprs)), ...);
  return list;
}

class ExpressionParser {
 public:
  explicit ExpressionParser(Cursor& cursor) : in_(cursor) {}

  // Takes the operators that bind at least so closely.
  Expr Parse(int weakest = kOr) {
    const Cursor::Level level(in_);
    if (IsAtLoneLiteral()) return Primary();
    Expr left = Prefixed();
    while (!in_.AtEnd() && !in_.Is(",") && !in_.Is(")")) {
      if (!TakeInfix(weakest, &left) && !(weakest <= kCompare && TakeIs(&left)) &&
          !(weakest <= kPredicate && TakePredicate(&left))) {
        break;
      }
    }
    return left;
  }

  Expr Operand() {
    const std::string_view sign = in_.AcceptAny({"-", "+"});
    return sign.empty() ? Primary() : Node(Expr::kUnary, sign, ListOf(Primary()));
  }

 private:
  Expr Node(Expr::Kind kind, std::string_view text, std::vector<Expr> args,
            bool is_negated = false) {
    Expr node{.kind = kind, .is_negated = is_negated, .text = text, .args = std::move(args)};
    for (const Expr& arg : node.args) RaiseAbove(arg.height, &node);
    return node;
  }
  Expr Binary(std::string_view name, Expr left, Expr right, bool is_negated = false) {
    return Node(Expr::kBinary, name, ListOf(std::move(left), std::move(right)), is_negated);
  }
  void RaiseAbove(int height, Expr* node) {
    node->height = static_cast<uint16_t>(std::max<int>(node->height, height + 1));
    in_.tallest() = std::max<int>(in_.tallest(), node->height);
    if (node->height <= kMaxHeight) return;
    in_.Fail(absl::InvalidArgumentError(Text("Expression tree is too large (maximum depth ",
                                             kMaxHeight, "); simplify the statement")));
  }
  // Runs `parse`, which reads expressions that belong to the node but are not its arguments.
  template <typename Parser>
  void Within(Expr* node, Parser parse) {
    const int outside = std::exchange(in_.tallest(), 0);
    parse();
    RaiseAbove(std::exchange(in_.tallest(), outside), node);
  }
  Expr WithSubquery(Expr node) {
    Within(&node, [&] { node.select = std::make_shared<Select>(ParseSelect(in_)); });
    in_.Expect(")");
    return node;
  }

  // A dump consists of these, and trying each operator would take most of its time.
  bool IsAtLoneLiteral() {
    const Token::Kind kind = in_.Peek().kind;
    if (kind != Token::kNumber && kind != Token::kText) return false;
    const Token& next = in_.Peek(1);
    return next.IsSymbol(",") || next.IsSymbol(")");
  }

  bool StartsOperand(size_t ahead) {
    const Token& token = in_.Peek(ahead);
    if (token.kind == Token::kSymbol) return token.text == "(";
    return token.kind != Token::kEnd &&
           (!IsReserved(token) || token.Is("CASE") || token.Is("NULL"));
  }

  Expr Prefixed() {
    if (in_.Accept("NOT")) return Node(Expr::kUnary, "NOT", ListOf(Parse(kNot)));
    if (in_.Accept("!")) return Node(Expr::kUnary, "NOT", ListOf(Parse(kSign)));
    if (in_.IsAny({"-", "+", "~"}) || (in_.Is("BINARY") && StartsOperand(1))) {
      const std::string_view sign = in_.AcceptAny({"-", "+", "~", "BINARY"});
      return Node(Expr::kUnary, sign, ListOf(Parse(kSign)));
    }
    Expr value = Primary();
    for (;;) {
      if (in_.Accept("COLLATE")) {
        value = Node(Expr::kCollate, in_.ExpectName(), ListOf(std::move(value)));
      } else if (const std::string_view arrow = in_.AcceptAny({"->", "->>"}); !arrow.empty()) {
        value = Binary(arrow, std::move(value), Operand());
      } else {
        return value;
      }
    }
  }

  bool TakeInfix(int weakest, Expr* left) {
    const bool is_or = in_.has_mode(kPipesAsOr) && in_.Is("||");
    const auto* const infix = std::ranges::find_if(
        kInfixes, [&](const Infix& one) { return is_or ? one.binding == kOr : in_.Is(one.token); });
    if (infix == std::end(kInfixes) || infix->binding < weakest) return false;
    in_.Take();
    if (infix->binding == kCompare && in_.IsAny({"ANY (", "SOME (", "ALL ("})) {
      const bool is_all = in_.Take().Is("ALL");
      if (infix->name != (is_all ? "<>" : "=")) {
        in_.Refuse(Text(infix->name, is_all ? " ALL" : " ANY"), "use EXISTS, MIN() or MAX()");
      }
      *left = In(std::move(*left), is_all);
    } else {
      Expr right = Parse(infix->binding + 1);
      // SQLite's IS TRUE holds for any number but 0.
      if (infix->token == "<=>" && right.kind == Expr::kBoolean)
        right = {.kind = Expr::kNumber, .text = right.text == "TRUE" ? "1" : "0"};
      *left = Binary(infix->name, std::move(*left), std::move(right));
    }
    return true;
  }

  bool TakeIs(Expr* left) {
    const std::string_view test = in_.AcceptAny({"ISNULL", "NOTNULL", "NOT NULL"});
    if (test.empty() && !in_.Accept("IS")) return false;
    bool is_negated = test.empty() ? in_.Accept("NOT") : test != "ISNULL";
    if (test.empty() && in_.Accept("DISTINCT FROM")) is_negated = !is_negated;
    const bool is_null = !test.empty() || !in_.AcceptAny({"NULL", "UNKNOWN"}).empty();
    *left = Binary("IS", std::move(*left), is_null ? Expr() : Parse(kPredicate), is_negated);
    return true;
  }

  bool TakePredicate(Expr* left) {
    if (in_.Accept("MEMBER OF")) {
      *left = Node(Expr::kCall, "MEMBER_OF", ListOf(std::move(*left), Primary()));
      return true;
    }
    const bool is_negated = in_.Is("NOT");
    constexpr std::string_view kNames[] = {"IN",    "LIKE", "BETWEEN", "REGEXP",
                                           "RLIKE", "GLOB", "MATCH"};
    const auto* const name = std::find_if(std::begin(kNames), std::end(kNames), [&](auto word) {
      return in_.Is(word, is_negated ? 1 : 0);
    });
    if (name == std::end(kNames)) return false;
    if (is_negated) in_.Take();
    in_.Take();
    if (*name == "IN") {
      *left = In(std::move(*left), is_negated);
      return true;
    }
    std::vector<Expr> args = ListOf(std::move(*left), Parse(kBitOr));
    if (*name == "BETWEEN") {
      in_.Expect("AND");
      args.push_back(Parse(kBitOr));
    } else if (*name == "LIKE" && in_.Accept("ESCAPE")) {
      args.push_back(Parse(kBitOr));
    }
    *left = Node(*name == "BETWEEN" ? Expr::kBetween : Expr::kBinary,
                 *name == "RLIKE" ? "REGEXP" : *name, std::move(args), is_negated);
    return true;
  }

  Expr In(Expr value, bool is_negated) {
    Expr in = Node(Expr::kIn, "", ListOf(std::move(value)), is_negated);
    if (!in_.Accept("(")) {  // SQLite's "IN table"
      Select all{.cores = {{.columns = {{.value = {.kind = Expr::kStar}}}}}};
      Source& table = all.cores[0].from.emplace_back(Source{.name = in_.ExpectTableName()});
      if (in_.Accept("(")) {
        Within(&in, [&] { table.arguments = ParseExpressions(in_); });
        in_.Expect(")");
      }
      in.select = std::make_shared<Select>(std::move(all));
      return in;
    }
    if (in_.IsAny({"SELECT", "WITH", "VALUES"})) return WithSubquery(std::move(in));
    if (in_.Accept(")")) return in;
    do {
      RaiseAbove(in.args.emplace_back(Parse()).height, &in);
    } while (in_.Accept(","));
    if (in.args.size() == 2 && in.args[1].kind == Expr::kSubquery && in.args[1].text.empty()) {
      in.select = ContinueQuery(std::move(in.args[1])).select;  // IN ((SELECT ...))
      in.args.pop_back();
    }
    in_.Expect(")");
    return in;
  }

  // (SELECT ...) turns out to be the first operand of a UNION.
  Expr ContinueQuery(Expr first) {
    if (!in_.IsAny({"UNION", "INTERSECT", "EXCEPT", "ORDER", "LIMIT"})) return first;
    Within(&first, [&] {
      first.select = std::make_shared<Select>(ParseSelectAfter(in_, {.nested = first.select}));
    });
    RaiseAbove(first.height, &first);
    return first;
  }

  Expr Bound(Expr::Kind kind, std::string_view text, Hidden hidden) {
    return {.kind = kind,
            .slot = static_cast<uint32_t>(in_.AddHidden(std::move(hidden))),
            .text = text};
  }

  Expr Literal(Expr::Kind kind) {
    const std::string_view text = in_.Take().text;
    return {.kind = kind, .text = text, .literal = static_cast<uint16_t>(in_.literals().size())};
  }

  Expr Primary() {
    const Token token = in_.Peek();
    switch (token.kind) {
      case Token::kNumber:
        return Literal(Expr::kNumber);
      case Token::kText:
        return in_.Is(".", 1) ? Column() : TextLiteral();
      case Token::kBlob:
      case Token::kHex:
        if (in_.Take().text.size() > kMaxBlobLiteralBytes) {
          in_.NoteBoundBlob(token.begin);
          return Bound(Expr::kBlob, token.text, {.value = sql::Blob{std::string(token.text)}});
        }
        return {.kind = token.kind == Token::kHex ? Expr::kHex : Expr::kBlob, .text = token.text};
      case Token::kParameter:
        return {.kind = Expr::kParameter,
                .slot = static_cast<uint32_t>(in_.AddParameter()),
                .text = in_.Take().text};
      case Token::kVariable:
        in_.Take();
        if (in_.Accept(":="))
          return Binary(":=", {.kind = Expr::kParameter, .text = token.text}, Parse());
        return Bound(Expr::kParameter, token.text, {Fact::kVariable, std::string(token.text)});
      case Token::kName:
        return in_.Is("(", 1) ? Call() : Column();
      case Token::kWord:
        return in_.Is(".", 1) ? Column() : Word();
      default:
        return Parenthesized();
    }
  }

  Expr Parenthesized() {
    if (!in_.Accept("(")) {
      in_.FailExpected("an expression");
      return {};
    }
    if (in_.IsAny({"SELECT", "WITH"}) || (in_.Is("VALUES") && !in_.Peek(2).IsName())) {
      return WithSubquery({.kind = Expr::kSubquery});
    }
    std::vector<Expr> list = ParseExpressions(in_);
    if (list[0].kind == Expr::kSubquery) list[0] = ContinueQuery(std::move(list[0]));
    in_.Expect(")");
    return list.size() == 1 ? std::move(list[0]) : Node(Expr::kRow, "", std::move(list));
  }

  // 'a' 'b' is 'ab'.
  Expr TextLiteral() {
    Expr value = Literal(Expr::kText);
    if (in_.Peek().kind == Token::kText) {
      std::string joined(value.text);
      while (in_.Peek().kind == Token::kText) joined += in_.Take().text;
      value = {.kind = Expr::kText, .text = in_.Keep(std::move(joined))};
    }
    // SQL text ends at a NUL.
    if (value.text.find('\0') == std::string::npos) return value;
    return Bound(Expr::kText, value.text, {.value = std::string(value.text)});
  }

  // DATE '2026-01-31'. A TIME keeps its fraction, which a CAST to that type drops.
  Expr TemporalLiteral() {
    std::string_view type = UpperName();
    Expr text = TextLiteral();
    if (const size_t point = text.text.find('.'); type == "TIME" && point != std::string::npos)
      type = in_.Keep(Text("TIME(", std::min<size_t>(text.text.size() - point - 1, 6), ")"));
    return Node(Expr::kCast, type, ListOf(std::move(text)));
  }

  // The database before a table's name is dropped.
  Expr Column() {
    Expr column{.kind = Expr::kColumn, .text = in_.ExpectName()};
    for (int parts = 1; parts < 3 && column.kind == Expr::kColumn && in_.Accept("."); ++parts) {
      column.table = column.text;
      if (in_.Accept("*")) {
        column.kind = Expr::kStar;
      } else {
        column.text = in_.ExpectName();
      }
    }
    return column;
  }

  Expr Word() {
    if (in_.Accept("NULL")) return {};
    if (in_.Accept("CASE")) return Case();
    if (in_.Accept("EXISTS (")) return WithSubquery({.kind = Expr::kSubquery, .text = "EXISTS"});
    if (in_.Is("ROW (")) in_.Take();
    if (in_.Is("(")) return Parenthesized();
    if (const auto truth = in_.AcceptAny({"TRUE", "FALSE"}); !truth.empty()) {
      return {.kind = Expr::kBoolean, .text = truth};
    }
    if (in_.Is("INTERVAL") && (StartsOperand(1) || (in_.Is("-", 1) && in_.Peek(3).IsName() &&
                                                    !IsReserved(in_.Peek(3))))) {
      in_.Take();
      Expr amount = Parse();
      return Node(Expr::kInterval, UpperName(), ListOf(std::move(amount)));
    }
    const bool is_reserved = IsReserved(in_.Peek());
    if (in_.Is("(", 1) &&
        (!is_reserved || in_.IsAny({"VALUES", "DEFAULT", "INSERT", "ISNULL", "LIKE"})))
      return Call();
    if (in_.Accept("DEFAULT")) return {.kind = Expr::kDefault};
    if (in_.Peek(1).kind == Token::kText && in_.IsAny({"DATE", "TIME", "TIMESTAMP"})) {
      return TemporalLiteral();
    }
    if (in_.Peek(1).kind == Token::kHex && in_.Accept("_BINARY")) {
      Expr bytes = Primary();
      bytes.kind = Expr::kBlob;
      return bytes;
    }
    if (in_.IsAny({"CURRENT_TIMESTAMP", "CURRENT_DATE", "CURRENT_TIME", "LOCALTIMESTAMP",
                   "LOCALTIME", "UTC_TIMESTAMP"})) {
      return {.kind = Expr::kCall, .text = UpperName()};
    }
    if (in_.Accept("CURRENT_USER")) return Bound(Expr::kParameter, "CURRENT_USER", {Fact::kUser});
    if (is_reserved) in_.FailExpected("an expression");
    return Column();
  }

  std::string_view UpperName() { return in_.Keep(Upper(in_.ExpectName())); }

  Expr Case() {
    std::vector<Expr> args;
    const bool has_operand = !in_.Is("WHEN");
    if (has_operand) args.push_back(Parse());
    in_.Expect("WHEN");
    do {
      args.push_back(Parse());
      in_.Expect("THEN");
      args.push_back(Parse());
    } while (in_.Accept("WHEN"));
    args.push_back(in_.Accept("ELSE") ? Parse() : Expr());
    in_.Expect("END");
    return Node(Expr::kCase, has_operand ? "CASE" : "", std::move(args));
  }

  Expr Call() {
    std::string_view name = UpperName();
    in_.Expect("(");
    for (const auto& [function, fact] : kFactFunctions) {
      if (name == function && in_.Accept(")")) return Bound(Expr::kParameter, function, {fact});
    }
    if (name == "CAST" || name == "CONVERT") return Cast();
    CallClauses clauses{.is_distinct = in_.AcceptAny({"DISTINCT", "ALL"}) == "DISTINCT"};
    std::vector<Expr> args = Arguments(&name);
    Expr call = Node(Expr::kCall, name, std::move(args));
    if (IsLockFunction(name)) call.slot = in_.AddLockCall();
    Within(&call, [&] { Clauses(&clauses); });
    if (in_.Is("AGAINST"))
      in_.Refuse("MATCH ... AGAINST", "use an FTS5 table and its MATCH operator");
    if (clauses.is_distinct || !clauses.order.empty() || clauses.separator || clauses.filter ||
        clauses.over) {
      call.clauses = std::make_shared<CallClauses>(std::move(clauses));
    }
    return call;
  }

  // Keywords between the arguments become plain arguments, or another name of the function.
  std::vector<Expr> Arguments(std::string_view* name) {
    if (in_.Is(")")) return {};
    if (in_.Accept("*")) return ListOf(Expr{.kind = Expr::kStar});
    std::vector<Expr> args;
    if (*name == "EXTRACT" || *name == "TIMESTAMPDIFF" || *name == "TIMESTAMPADD") {
      args.push_back({.kind = Expr::kText, .text = UpperName()});
      in_.Expect(*name == "EXTRACT" ? "FROM" : ",");
    } else if (*name == "RAISE") {
      args.push_back({.kind = Expr::kVerbatim,
                      .text = in_.AcceptAny({"IGNORE", "ROLLBACK", "ABORT", "FAIL"})});
      if (!in_.Accept(",")) return args;
    } else if (*name == "POSITION") {
      args.push_back(Parse(kBitOr));
      in_.Expect("IN");
    } else if (*name == "TRIM") {
      const std::string_view side = in_.AcceptAny({"LEADING", "TRAILING", "BOTH"});
      args.push_back(in_.Is("FROM") ? Expr{.kind = Expr::kText, .text = " "} : Parse());
      if (in_.Accept("FROM")) {
        *name = in_.Keep(Text("TRIM_", side.empty() ? "BOTH" : side));
      } else if (!in_.Accept(",")) {
        return args;
      }
    }
    const bool is_substring = *name == "SUBSTRING" || *name == "SUBSTR" || *name == "MID";
    do {
      args.push_back(Parse());
    } while (in_.Accept(",") || (is_substring && !in_.AcceptAny({"FROM", "FOR"}).empty()));
    if (*name == "CHAR" && in_.Accept("USING"))
      *name = Charset() == "BINARY" ? "CHAR" : "CHAR_USING";
    return args;
  }

  void Clauses(CallClauses* clauses) {
    if (in_.Accept("ORDER BY")) clauses->order = ParseOrderings(in_);
    if (in_.Accept("SEPARATOR")) clauses->separator = Primary();
    in_.Expect(")");
    if (in_.Accept("FILTER ( WHERE")) {
      clauses->filter = Parse();
      in_.Expect(")");
    }
    if (in_.Accept("OVER (")) {
      clauses->over = ParseWindow(in_);
      in_.Expect(")");
    } else if (in_.Is("OVER") && in_.Peek(1).IsName() && !IsReserved(in_.Peek(1))) {
      in_.Take();
      clauses->over = Window{.name = in_.ExpectName()};
    }
  }

  // The type that a conversion to this character set gives.
  std::string_view Charset() {
    const std::string_view name = UpperName();
    if (name == "BINARY") return name;
    if (!name.starts_with("UTF8")) in_.Refuse(Text("character set ", name), "text is always UTF-8");
    return "CHAR";
  }

  Expr Cast() {
    Expr value = Parse();
    std::string type;
    if (in_.Accept("USING")) {
      type = Charset();
    } else {
      if (!in_.Accept(",")) in_.Expect("AS");
      if (in_.Peek().kind != Token::kWord) in_.FailExpected("a type");
      type = UpperName();
      while (in_.Peek().kind == Token::kWord && !in_.IsAny({"CHARACTER SET", "CHARSET"}))
        type += Text(" ", UpperName());
      if (in_.Accept("(")) {
        char before = '(';
        do {
          if (in_.Peek().kind != Token::kNumber) in_.FailExpected("a number");
          type += std::exchange(before, ',') + std::string(in_.Take().text);
        } while (in_.Accept(","));
        in_.Expect(")");
        type += ')';
      }
      if (!in_.AcceptAny({"CHARACTER SET", "CHARSET"}).empty() && Charset() == "BINARY")
        type.replace(0, type.find('('), "BINARY");
    }
    in_.Expect(")");
    return Node(Expr::kCast, in_.Keep(std::move(type)), ListOf(std::move(value)));
  }

  Cursor& in_;
};

}  // namespace

Expr ParseExpression(Cursor& cursor) { return ExpressionParser(cursor).Parse(); }

Expr ParseOperand(Cursor& cursor) { return ExpressionParser(cursor).Operand(); }

std::vector<Expr> ParseExpressions(Cursor& cursor) {
  std::vector<Expr> list;
  do {
    list.push_back(ParseExpression(cursor));
  } while (cursor.Accept(","));
  return list;
}

}  // namespace sextant::mysql
