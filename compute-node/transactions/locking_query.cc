// See locking_query.h.
#include "compute-node/transactions/locking_query.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// What is open within one pair of parentheses.
struct Nesting {
  enum Part { kColumns, kFrom, kWhere, kRest };
  Part part = kRest;
  bool expects_source = false;
  bool is_join = false;  // the parentheses group sources of the query around them
  LockedQuery query;
};

// [schema.]name [[AS] alias]. A function has no rows to lock.
void TakeSource(const Token& first, Lexer* lexer, std::vector<LockedQuery::Source>* sources) {
  LockedQuery::Source source{.table = first.FoldedName()};
  if (lexer->Take(".") && lexer->Peek().CanBeName()) {
    source.schema = std::exchange(source.table, lexer->Next().FoldedName());
  }
  if (lexer->Peek().Is("(")) return;
  const bool has_as = lexer->Take("AS");
  const Token next = lexer->Peek();
  const bool is_keyword =
      next.IsAnyOf({"WHERE",   "JOIN",  "INNER", "LEFT",    "RIGHT",     "FULL",   "CROSS",
                    "NATURAL", "ON",    "USING", "INDEXED", "NOT",       "GROUP",  "HAVING",
                    "WINDOW",  "ORDER", "LIMIT", "UNION",   "INTERSECT", "EXCEPT", "RETURNING"});
  const bool has_alias = next.CanBeName() && (has_as || !is_keyword);
  source.alias = has_alias ? lexer->Next().FoldedName() : source.table;
  sources->push_back(std::move(source));
}

void Read(const Token& token, Lexer* lexer, std::vector<Nesting>* open) {
  Nesting& now = open->back();
  const bool expects_source = std::exchange(now.expects_source, false);
  if (token.Is("(")) {
    const bool is_join = expects_source && !lexer->Peek().IsAnyOf({"SELECT", "WITH", "VALUES"});
    now.query.has_derived |= expects_source && !is_join;
    open->push_back({is_join ? Nesting::kFrom : Nesting::kRest, is_join, is_join});
  } else if (token.Is(")") && open->size() > 1) {
    const Nesting closed = std::move(now);
    open->pop_back();
    if (!closed.is_join) return;
    LockedQuery& outer = open->back().query;
    outer.sources.insert(outer.sources.end(), closed.query.sources.begin(),
                         closed.query.sources.end());
    outer.has_derived |= closed.query.has_derived;
  } else if (token.Is("SELECT")) {
    now = {.part = Nesting::kColumns};
  } else if (token.Is("IS")) {
    lexer->Take("NOT");
    if (lexer->Take("DISTINCT")) lexer->Take("FROM");
  } else if (now.part == Nesting::kColumns
                 ? token.Is("FROM")
                 : now.part == Nesting::kFrom && token.IsAnyOf({",", "JOIN"})) {
    now.part = Nesting::kFrom;
    now.expects_source = true;
  } else if (expects_source && token.CanBeName()) {
    TakeSource(token, lexer, &now.query.sources);
  } else if (token.Is("WHERE") && now.part == Nesting::kFrom) {
    now.part = Nesting::kWhere;
  } else if (token.IsAnyOf({"GROUP", "HAVING", "ORDER", "LIMIT", ";"}) ||
             (token.Is("WINDOW") && lexer->Peek().CanBeName())) {
    now.part = Nesting::kRest;
  }
}

}  // namespace

std::vector<LockedQuery> FindLockedQueries(std::string_view sql,
                                           std::span<const LockingClause> clauses) {
  std::vector<LockedQuery> queries;
  std::vector<Nesting> open(1);
  for (Lexer lexer(sql); queries.size() < clauses.size();) {
    const LockingClause& clause = clauses[queries.size()];
    if (sql.size() - lexer.rest().size() >= clause.offset || lexer.Peek().kind == Token::kEnd) {
      std::erase_if(
          queries.emplace_back(open.back().query).sources, [&](const LockedQuery::Source& source) {
            return !clause.tables.empty() && std::ranges::count(clause.tables, source.alias) == 0;
          });
      continue;
    }
    const Token token = lexer.Next();
    Read(token, &lexer, &open);
    Nesting& now = open.back();
    const size_t offset = sql.size() - lexer.rest().size();
    if (now.part == Nesting::kWhere && now.query.where == 0) now.query.where = offset;
    if (now.part == Nesting::kFrom || now.part == Nesting::kWhere) now.query.end = offset;
    if (token.Is("LIMIT") && lexer.Peek().kind == Token::kNumber) now.query.limit = offset;
  }
  return queries;
}

std::string WithLockCalls(std::string_view sql, std::span<const LockedQuery> queries) {
  std::map<size_t, std::string> additions;  // by offset
  for (size_t i = 0; i < queries.size(); ++i) {
    const LockedQuery& query = queries[i];
    if (query.arguments.empty()) continue;
    std::string& at_end = additions[query.end];
    if (at_end.empty()) {  // a query may have several clauses
      at_end = query.where != 0 ? ")" : " WHERE 1";
      if (query.where != 0) additions[query.where] = " (";
      if (query.limit != 0) additions[query.limit] = " 0 +";
    }
    at_end += Text(" AND likelihood((SELECT ", kLockFunction, "(", i, query.arguments, ")), 1.0)");
  }
  std::string rewritten;
  size_t copied = 0;
  for (const auto& [offset, text] : additions) {
    rewritten.append(sql.substr(copied, offset - copied)).append(text);
    copied = offset;
  }
  return rewritten.append(sql.substr(copied));
}

}  // namespace sextant::sql
