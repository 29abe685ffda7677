// See request.h.
#include "frontend/hrana/request.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/json_document.h"

namespace sextant::hrana {
namespace {

using frontend::JsonDocument;
using frontend::JsonValue;

constexpr int kDeepestCondition = 64;
// What a value or key of the JSON takes at most, once it is part of a request, besides its text.
constexpr size_t kBytesPerJsonValue = 48;

constexpr std::pair<const char*, StreamRequest::Kind> kKinds[] = {
    {"execute", StreamRequest::kExecute},
    {"batch", StreamRequest::kBatch},
    {"sequence", StreamRequest::kSequence},
    {"describe", StreamRequest::kDescribe},
    {"store_sql", StreamRequest::kStoreSql},
    {"close_sql", StreamRequest::kCloseSql},
    {"get_autocommit", StreamRequest::kGetAutocommit},
    {"close", StreamRequest::kClose}};

constexpr std::pair<const char*, Condition::Kind> kConditions[] = {
    {"ok", Condition::kOk},   {"error", Condition::kError},
    {"not", Condition::kNot}, {"and", Condition::kAnd},
    {"or", Condition::kOr},   {"is_autocommit", Condition::kIsAutocommit}};

absl::Status InvalidRequest(const std::string& what) { return absl::InvalidArgumentError(what); }

absl::StatusOr<std::string_view> ParseType(const JsonValue& object, const char* of_what) {
  if (const auto type = object.FindText("type")) return *type;
  return InvalidRequest(Text(of_what, " must be an object with a \"type\""));
}

// Calls `parse` with each element of the list `name`, and collects the results. A missing list is
// empty.
template <typename Element, typename Parse>
absl::Status ParseList(const JsonValue& object, const char* name, std::vector<Element>* elements,
                       const Parse& parse) {
  const JsonValue* const list = object.Find(name);
  if (list == nullptr) return absl::OkStatus();
  if (!list->is_array()) return InvalidRequest(Text("\"", name, "\" must be a list"));
  for (const JsonValue& json : *list) {
    ASSIGN_OR_RETURN(Element element, parse(json));
    elements->push_back(std::move(element));
  }
  return absl::OkStatus();
}

absl::StatusOr<int32_t> ParseSqlId(const JsonValue& json) {
  const std::optional<int64_t> id = json.integer();
  if (id.has_value() && *id >= INT32_MIN && *id <= INT32_MAX) return static_cast<int32_t>(*id);
  return InvalidRequest("\"sql_id\" must be a 32-bit integer");
}

absl::StatusOr<SqlText> ParseSqlText(const JsonValue& object) {
  SqlText text;
  if (const JsonValue* const json = object.Find("sql")) {
    const std::optional<std::string_view> sql = json->text();
    if (!sql.has_value()) return InvalidRequest("\"sql\" must be a string");
    text.sql = *sql;
  }
  if (const JsonValue* const id = object.Find("sql_id")) {
    ASSIGN_OR_RETURN(text.id, ParseSqlId(*id));
  }
  return text;
}

absl::StatusOr<SqlText> ParseOneSqlText(const JsonValue& object) {
  if ((object.Find("sql") != nullptr) == (object.Find("sql_id") != nullptr)) {
    return InvalidRequest("a statement must have either \"sql\" or \"sql_id\"");
  }
  return ParseSqlText(object);
}

absl::StatusOr<std::pair<std::string, sql::Value>> ParseNamedValue(const JsonValue& json) {
  const std::optional<std::string_view> name = json.FindText("name");
  const JsonValue* const value = json.Find("value");
  if (!name.has_value() || value == nullptr) {
    return InvalidRequest("each of \"named_args\" must have a \"name\" and a \"value\"");
  }
  // No parameter has such a name, so routers use them to talk to shards.
  if (name->starts_with("sextant "))
    return InvalidRequest("the name of a parameter cannot contain a blank");
  ASSIGN_OR_RETURN(sql::Value parsed, ParseValue(*value));
  return std::pair(std::string(*name), std::move(parsed));
}

absl::StatusOr<Stmt> ParseStmt(const JsonValue* json) {
  if (json == nullptr || !json->is_object()) return InvalidRequest("\"stmt\" must be an object");
  Stmt stmt;
  ASSIGN_OR_RETURN(stmt.text, ParseOneSqlText(*json));
  RETURN_IF_ERROR(ParseList(*json, "args", &stmt.args, ParseValue));
  RETURN_IF_ERROR(ParseList(*json, "named_args", &stmt.named_args, ParseNamedValue));
  if (const JsonValue* const wants_rows = json->Find("want_rows")) {
    if (!wants_rows->boolean().has_value())
      return InvalidRequest("\"want_rows\" must be true or false");
    stmt.wants_rows = wants_rows->boolean() == true;
  }
  return stmt;
}

// `step`: the one that it belongs to, which can depend on earlier ones alone.
absl::StatusOr<Condition> ParseCondition(const JsonValue& json, size_t step, int depth) {
  if (depth > kDeepestCondition) {
    return InvalidRequest(Text("conditions are nested more than ", kDeepestCondition, " deep"));
  }
  ASSIGN_OR_RETURN(const std::string_view type, ParseType(json, "a condition"));
  const auto* const known =
      std::ranges::find(kConditions, type, [](auto& entry) { return entry.first; });
  if (known == std::end(kConditions)) return InvalidRequest(Text("unknown condition type ", type));
  Condition condition{.kind = known->second};
  if (condition.kind == Condition::kOk || condition.kind == Condition::kError) {
    const JsonValue* const of = json.Find("step");
    const int64_t named = of != nullptr ? of->integer().value_or(-1) : -1;
    if (named < 0 || static_cast<size_t>(named) >= step) {
      return InvalidRequest(Text("the condition of step ", step, " must refer to an earlier step"));
    }
    condition.step = static_cast<size_t>(named);
  } else if (condition.kind == Condition::kNot) {
    const JsonValue* const part = json.Find("cond");
    if (part == nullptr) return InvalidRequest("a condition \"not\" must have a \"cond\"");
    ASSIGN_OR_RETURN(Condition parsed, ParseCondition(*part, step, depth + 1));
    condition.parts.push_back(std::move(parsed));
  } else if (condition.kind != Condition::kIsAutocommit) {
    const auto parse = [&](const JsonValue& part) { return ParseCondition(part, step, depth + 1); };
    RETURN_IF_ERROR(ParseList(json, "conds", &condition.parts, parse));
  }
  return condition;
}

absl::StatusOr<std::vector<Step>> ParseBatch(const JsonValue& object) {
  const JsonValue* const batch = object.Find("batch");
  if (batch == nullptr || !batch->is_object()) return InvalidRequest("\"batch\" must be an object");
  std::vector<Step> steps;
  const auto parse = [&steps](const JsonValue& json) -> absl::StatusOr<Step> {
    Step step;
    ASSIGN_OR_RETURN(step.stmt, ParseStmt(json.Find("stmt")));
    if (const JsonValue* const condition = json.Find("condition")) {
      ASSIGN_OR_RETURN(step.condition, ParseCondition(*condition, steps.size(), 1));
    }
    return step;
  };
  RETURN_IF_ERROR(ParseList(*batch, "steps", &steps, parse));
  return steps;
}

absl::StatusOr<StreamRequest> ParseRequest(const JsonValue& json) {
  ASSIGN_OR_RETURN(const std::string_view type, ParseType(json, "a request"));
  for (const auto& [name, kind] : kKinds) {
    if (type != name) continue;
    StreamRequest request{.kind = kind};
    if (kind == StreamRequest::kExecute) {
      ASSIGN_OR_RETURN(Stmt stmt, ParseStmt(json.Find("stmt")));
      request.steps.push_back({std::nullopt, std::move(stmt)});
    } else if (kind == StreamRequest::kBatch) {
      ASSIGN_OR_RETURN(request.steps, ParseBatch(json));
    } else if (kind == StreamRequest::kSequence || kind == StreamRequest::kDescribe) {
      ASSIGN_OR_RETURN(request.text, ParseOneSqlText(json));
    } else if (kind == StreamRequest::kStoreSql || kind == StreamRequest::kCloseSql) {
      ASSIGN_OR_RETURN(request.text, ParseSqlText(json));
      const bool has_sql = kind == StreamRequest::kCloseSql || json.Find("sql") != nullptr;
      if (!request.text.id.has_value() || !has_sql) {
        return InvalidRequest(Text("a request ", type, " lacks \"sql_id\" or \"sql\""));
      }
    }
    return request;
  }
  return InvalidRequest(Text("unknown request type ", type));
}

// What both kinds of body have, and the memory for their requests.
absl::StatusOr<Body> BeginBody(const JsonDocument& json, size_t text_bytes) {
  if (!json.root().is_object()) return InvalidRequest("the body must be a JSON object");
  Body body;
  if (const JsonValue* const baton = json.root().Find("baton")) {
    body.baton = baton->text().value_or("");
    if (body.baton.empty()) {
      return InvalidRequest("\"baton\" must be null, or the string from the last response");
    }
  }
  RETURN_IF_ERROR(body.memory.Resize(text_bytes + json.size() * kBytesPerJsonValue));
  return body;
}

}  // namespace

const char* NameOf(StreamRequest::Kind kind) {
  for (const auto& [name, known] : kKinds) {
    if (kind == known) return name;
  }
  return "";
}

absl::StatusOr<Body> ParsePipeline(std::string_view text) {
  ASSIGN_OR_RETURN(const JsonDocument json, JsonDocument::Parse(text));
  ASSIGN_OR_RETURN(Body body, BeginBody(json, text.size()));
  RETURN_IF_ERROR(ParseList(json.root(), "requests", &body.requests, ParseRequest));
  return body;
}

absl::StatusOr<Body> ParseCursor(std::string_view text) {
  ASSIGN_OR_RETURN(const JsonDocument json, JsonDocument::Parse(text));
  ASSIGN_OR_RETURN(Body body, BeginBody(json, text.size()));
  ASSIGN_OR_RETURN(std::vector<Step> steps, ParseBatch(json.root()));
  body.requests.push_back({.kind = StreamRequest::kBatch, .steps = std::move(steps)});
  return body;
}

}  // namespace sextant::hrana
