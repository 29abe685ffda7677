// See translation_cache.h.
#include "frontend/dialect/translation_cache.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "frontend/dialect/printer.h"
#include "sql/request/outline.h"
#include "sql/request/value_bytes.h"
#include "sql/text/sqlite_message.h"

namespace sextant::mysql {
namespace {

// The lexer refuses it between tokens, so no statement reads like the shape of another.
constexpr char kClassMark = '\1';

// What a translation depends on, beside the source and the schema.
std::string KeyPrefix(const sql::MysqlMode& mode) {
  return mode.database + (mode.modes != 0 ? " " + std::to_string(mode.modes) : "") + kClassMark;
}

// The literals of a source. It has none if it is too long to be bound.
class Shape {
 public:
  explicit Shape(const sql::MysqlMode& mode) : mode_(mode) {
    const ParsedStatement* const parsed = ParsedSource(mode);
    if (parsed == nullptr) {
      own_.emplace(mode.source);
      while (!own_->AtEnd() && own_->is_short()) own_->Take();
    }
    const Cursor& cursor = parsed != nullptr ? parsed->cursor : *own_;
    if (cursor.ok()) literals_ = cursor.literals();
    keeps_flags_ = cursor.has_order();
  }

  bool empty() const { return literals_.empty(); }

  // With the classes of those literals, or with null, of all that have one.
  std::string Key(const std::vector<BoundLiteral>* bound) const {
    std::string key = KeyPrefix(mode_);
    key.reserve(key.size() + mode_.source.size() + literals_.size());
    size_t copied = 0;
    for (size_t i = 0; i < literals_.size(); ++i) {
      const Token& token = literals_[i];
      const char kind = ClassOfLiteral(token.kind == Token::kText, token.text);
      const bool stays =
          bound != nullptr && std::ranges::count(*bound, i + 1, &BoundLiteral::number) == 0;
      if (kind == kNeverBound || stays || (keeps_flags_ && IsFlag(token.text))) continue;
      key.append(mode_.source, copied, token.begin - copied).append({kClassMark, kind});
      copied = token.end;
    }
    return key.append(mode_.source, copied);
  }

  Translation With(std::shared_ptr<const TypedSql> typed) const {
    Translation translation{std::move(typed)};
    if (translation.typed == nullptr) return translation;
    for (const BoundLiteral& bound : translation.typed->bound) {
      SEXTANT_CHECK(bound.number <= literals_.size());
      const std::string_view text = literals_[bound.number - 1].text;
      int64_t integer = 0;
      std::from_chars(text.begin(), text.end(), integer);
      translation.literals.push_back(bound.is_integer ? sql::Value(integer) : std::string(text));
    }
    return translation;
  }

 private:
  const sql::MysqlMode& mode_;
  std::optional<Cursor> own_;
  std::span<const Token> literals_;
  bool keeps_flags_ = false;
};

// Of a translation that was made for this very source.
Translation Exactly(std::shared_ptr<const TypedSql> typed) {
  sql::Row literals = typed->packed_rows;
  return {std::move(typed), std::move(literals)};
}

}  // namespace

void Translation::ApplyTo(sql::Statement* statement) const {
  statement->sql = typed->sql;
  std::vector<sql::LockingClause> locking = std::exchange(statement->kind, typed->kind).locking;
  if (typed->kind.locking.empty()) {  // a query that is its own source has lost them
    for (sql::LockingClause& clause : locking) clause.offset = sql::LockingClause::kAtEnd;
    statement->kind.locking = std::move(locking);
  }
  statement->mysql->is_definition = typed->is_definition;
  statement->mysql->parsed = nullptr;
  sql::Row& values = statement->parameters;
  const size_t given = typed->parameters - literals.size();
  if (values.size() < given) return;  // it fails, unless it is only described
  values.resize(given);
  values.insert(values.end(), literals.begin(), literals.end());
  const absl::Status met = MeetDemands(typed->demands, &values);
  if (met.ok()) return;
  // The statement fails where it would have run.
  const sql::Error error = sql::ToError(met);
  statement->sql = Text("SELECT mysql_fail(",
                        QuoteText(sql::WithMysqlNumber(error.mysql_number, error.message)), ")");
  statement->kind = {};
  values.clear();
  sql::Outline(statement);
}

bool Translation::IsAppliedTo(const sql::Statement& statement) const {
  const sql::Row& values = statement.parameters;
  const bool has_literals = values.size() >= literals.size() &&
                            std::equal(literals.rbegin(), literals.rend(), values.rbegin());
  return statement.sql == typed->sql && (has_literals || statement.is_only_described);
}

bool Translation::ChangesValuesOf(const sql::Statement& statement) const {
  return std::ranges::any_of(typed->demands, [&](const Demand& demand) {
    return demand.slot < statement.parameters.size() &&
           std::holds_alternative<std::string>(statement.parameters[demand.slot]);
  });
}

Translation TranslationCache::Find(const sql::MysqlMode& mode) const {
  if (!entries_.Admits(mode.source.size())) return {};
  std::shared_ptr<const TypedSql> found = entries_.Find(KeyPrefix(mode) + mode.source);
  if (found != nullptr && found->bound.empty()) return Exactly(std::move(found));
  const Shape shape(mode);
  const std::string general = shape.Key(nullptr);
  found = shape.empty() ? nullptr : entries_.Find(general);
  if (found == nullptr) return {};
  const std::string key = shape.Key(&found->bound);
  return shape.With(key == general ? std::move(found) : entries_.Find(key));
}

Translation TranslationCache::Keep(const sql::MysqlMode& mode,
                                   std::shared_ptr<const TypedSql> typed) {
  size_t bytes = sizeof(TypedSql) + mode.source.size() + typed->sql.size();
  for (const sql::Value& value : typed->packed_rows) bytes += sql::TextOrBlobOf(value).size();
  if (typed->bound.empty()) {
    if (entries_.Admits(bytes)) entries_.Keep(KeyPrefix(mode) + mode.source, typed, bytes);
    return Exactly(std::move(typed));
  }
  const Shape shape(mode);
  entries_.Keep(shape.Key(&typed->bound), typed, bytes);
  entries_.Keep(shape.Key(nullptr), typed, bytes);
  return shape.With(std::move(typed));
}

}  // namespace sextant::mysql
