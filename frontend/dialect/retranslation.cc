// See retranslation.h.
#include "frontend/dialect/retranslation.h"

#include <sqlite3.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/name_list.h"
#include "frontend/dialect/trigger_clauses.h"
#include "sql/schema/sql_reader.h"

namespace sextant::mysql {
namespace {

// CREATE VIEW name rest, or CREATE TRIGGER name rest.
struct Definition {
  explicit Definition(std::string_view sql) {
    schema::SqlReader in(sql);
    verb = in.AcceptAny({"CREATE VIEW", "CREATE TRIGGER"});
    in.Name();
    rest = in.rest();
    if (!verb.empty()) source = in.TakeNote();
  }

  std::string_view verb, rest;
  std::optional<std::string> source;  // of the rest
};

// The object's definition, with its note translated anew.
std::optional<std::string> Renewed(const schema::Object& object,
                                   const Retranslation::Translate& translate) {
  const Definition stored(object.sql);
  if (!stored.source.has_value()) return std::nullopt;
  const std::optional<std::string> sql =
      translate(Text(stored.verb, " ", schema::Quoted(object.name), " ", *stored.source));
  if (!sql.has_value()) return std::nullopt;
  const size_t head = object.sql.size() - stored.rest.size();
  const std::string renewed = Text(object.sql.substr(0, head), Definition(*sql).rest);
  // A trigger of a shard must stay equal to that of the others, which has no safeguards.
  return WithoutSafeguards(object.sql) == object.sql ? WithoutSafeguards(renewed) : renewed;
}

// Its tokens, without those of calls.
std::vector<sql::Token> TermsOf(std::string_view sql) {
  std::vector<sql::Token> terms;
  for (schema::SqlReader in(sql); in.Peek().kind != sql::Token::kEnd;) {
    const sql::Token token = in.Take();
    const bool is_function =
        token.kind == sql::Token::kWord && in.Is("(") &&
        (token.IsAnyOf({"CAST", "REPLACE"}) ||
         sqlite3_keyword_check(token.text.data(), static_cast<int>(token.text.size())) == 0);
    if (!is_function && !token.IsAnyOf({"(", ")", ","})) terms.push_back(token);
  }
  return terms;
}

std::string Folded(const sql::Token& token) { return schema::Lower(schema::Unquoted(token)); }

// Conversions have such tokens, whether or not the source does.
bool IsOfConversions(const sql::Token& token) {
  constexpr std::string_view kWords =
      "0 1 6 + - . | as binary blob collate integer is nocase null numeric or text";
  const std::string word = Folded(token);
  return IsListed(kWords, word, ' ') || word.starts_with("sextant_");
}

// Whether both are translations of the source. A later release keeps what the source says in its
// order, and adds no name or value of it. A renamed column or an edit by hand breaks that.
bool AreOfSource(std::string_view stored, std::string_view renewed, std::string_view source) {
  if (stored == renewed) return true;
  std::set<std::string> said, kept;
  for (const sql::Token& token : TermsOf(source)) said.insert(Folded(token));
  const std::vector<sql::Token> terms = TermsOf(renewed);
  auto next = terms.begin();
  for (const sql::Token& token : TermsOf(stored)) {
    const std::string term = *kept.insert(Folded(token)).first;
    const bool is_name = token.kind == sql::Token::kWord || token.kind == sql::Token::kQuotedName;
    if (!said.contains(term) && (!is_name || IsOfConversions(token))) continue;
    next = std::find_if(next, terms.end(), [&](auto& other) { return Folded(other) == term; });
    if (next++ == terms.end()) return false;
  }
  return std::ranges::all_of(terms, [&](const sql::Token& token) {
    return IsOfConversions(token) || !said.contains(Folded(token)) || kept.contains(Folded(token));
  });
}

// The views and triggers that name the table, or such a view.
std::vector<const schema::Object*> DependentsOf(const schema::Database& database,
                                                std::string_view table) {
  std::vector<const schema::Object*> found;
  std::set<const schema::Object*> seen;
  for (std::vector<std::string_view> open = {table}; !open.empty();) {
    const std::string_view name = open.back();
    open.pop_back();
    for (const schema::Object& object : database.objects) {
      if (object.type != "view" && object.type != "trigger") continue;
      if (!schema::HasName(object.sql, name) || !seen.insert(&object).second) continue;
      found.push_back(&object);
      if (object.type == "view") open.emplace_back(object.name);
    }
  }
  return found;
}

}  // namespace

Retranslation::Retranslation(const schema::Database& before, std::string_view table,
                             const Translate& translate)
    : table_(before.LoadOrEmpty(table)) {
  for (const schema::Object* const object : DependentsOf(before, table)) {
    const std::optional<std::string> renewed = Renewed(*object, translate);
    if (renewed.has_value() &&
        AreOfSource(WithoutSafeguards(object->sql), WithoutSafeguards(*renewed),
                    Definition(object->sql).source.value_or(""))) {
      dependents_.push_back(*object);
    } else if (WithoutUpsertKeys(object->sql) != object->sql) {
      fixed_upserts_.push_back(object->Path());
    }
  }
}

bool Retranslation::LosesKey(const schema::Database& after) const {
  const schema::Table now = after.LoadOrEmpty(table_.name);
  return !now.columns.empty() && std::ranges::any_of(table_.indexes, [&](const schema::Index& key) {
    const auto kept = schema::FindNamed(now.indexes, key.name);
    return key.is_unique && (kept == now.indexes.end() || !kept->is_unique ||
                             kept->parts.size() != key.parts.size());
  });
}

// All triggers of a table are created again, because they fire in the order of their creation.
schema::Steps Retranslation::StepsFor(schema::Database after, const Translate& translate) const {
  schema::Steps steps;
  std::set<std::string> owners;  // of triggers, in lower case
  for (schema::Object& object : after.objects) {
    const auto is_it = [&](const schema::Object& old) {
      return old.Path() == object.Path() && Definition(old.sql).rest == Definition(object.sql).rest;
    };
    std::optional<std::string> sql;
    if (std::ranges::any_of(dependents_, is_it)) sql = Renewed(object, translate);
    if (std::ranges::count(fixed_upserts_, object.Path()) > 0 && LosesKey(after))
      sql = WithoutUpsertKeys(object.sql);
    if (!sql.has_value() || *sql == object.sql) continue;
    object.sql = *std::move(sql);
    owners.insert(schema::Lower(object.table));
    if (object.type != "view") continue;
    steps.push_back("DROP VIEW " + object.Path());
    steps.push_back(Text("CREATE VIEW ", object.Path(), Definition(object.sql).rest));
  }
  for (const schema::Object& trigger : after.objects) {
    if (trigger.type != "trigger" || !owners.contains(schema::Lower(trigger.table))) continue;
    steps.push_back("DROP TRIGGER IF EXISTS " + trigger.Path());
    steps.push_back(Text("CREATE TRIGGER ", trigger.Path(), Definition(trigger.sql).rest));
  }
  return steps;
}

}  // namespace sextant::mysql
