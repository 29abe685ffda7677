// See retranslation.h.
#include "frontend/dialect/retranslation.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"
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
                             const Translate& translate) {
  for (const schema::Object* const object : DependentsOf(before, table)) {
    const std::string renewed = Renewed(*object, translate).value_or("");
    if (WithoutSafeguards(renewed) == WithoutSafeguards(object->sql))
      dependents_.push_back(*object);
  }
}

// All triggers of a table are created again, because they fire in the order of their creation.
schema::Steps Retranslation::StepsFor(schema::Database after, const Translate& translate) const {
  schema::Steps steps;
  std::set<std::string> owners;  // of triggers, in lower case
  for (schema::Object& object : after.objects) {
    const auto is_it = [&](const schema::Object& old) {
      return old.Path() == object.Path() && Definition(old.sql).rest == Definition(object.sql).rest;
    };
    if (std::ranges::none_of(dependents_, is_it)) continue;
    std::optional<std::string> sql = Renewed(object, translate);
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
