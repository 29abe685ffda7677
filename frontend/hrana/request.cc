// See request.h.
#include "frontend/hrana/request.h"

#include <nlohmann/json.hpp>

#include "common/base/exception_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "frontend/hrana/values.h"

namespace sextant::hrana {
namespace {

using Json = nlohmann::json;

constexpr int kDeepestCondition = 64;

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

// The field, or null where it is missing or says null.
const Json* Find(const Json& object, const char* name) {
  if (!object.is_object()) return nullptr;
  const auto found = object.find(name);
  return found == object.end() || found->is_null() ? nullptr : &*found;
}

absl::StatusOr<std::string> ParseType(const Json& object, const char* of_what) {
  const Json* const type = Find(object, "type");
  if (type != nullptr && type->is_string()) return type->get<std::string>();
  return InvalidRequest(Text(of_what, " is an object with a \"type\""));
}

// A missing list is empty.
absl::StatusOr<const Json*> FindList(const Json& object, const char* name) {
  static const Json kNone = Json::array();
  const Json* const list = Find(object, name);
  if (list == nullptr) return &kNone;
  if (!list->is_array()) return InvalidRequest(Text("\"", name, "\" is a list"));
  return list;
}

absl::StatusOr<int32_t> ParseSqlId(const Json& id) {
  if (id.is_number_integer()) {
    const auto wide = id.get<int64_t>();
    if (wide >= INT32_MIN && wide <= INT32_MAX) return static_cast<int32_t>(wide);
  }
  return InvalidRequest("\"sql_id\" is a number of 32 bits");
}

absl::StatusOr<SqlText> ParseSqlText(const Json& object) {
  SqlText text;
  const Json* const sql = Find(object, "sql");
  const Json* const id = Find(object, "sql_id");
  if (sql != nullptr) {
    if (!sql->is_string()) return InvalidRequest("\"sql\" is a string");
    text.sql = sql->get<std::string>();
  }
  if (id != nullptr) {
    ASSIGN_OR_RETURN(text.id, ParseSqlId(*id));
  }
  return text;
}

absl::StatusOr<SqlText> ParseOneSqlText(const Json& object) {
  if ((Find(object, "sql") != nullptr) == (Find(object, "sql_id") != nullptr)) {
    return InvalidRequest("a statement has either \"sql\" or \"sql_id\"");
  }
  return ParseSqlText(object);
}

absl::StatusOr<Stmt> ParseStmt(const Json* json) {
  if (json == nullptr || !json->is_object()) return InvalidRequest("\"stmt\" is an object");
  Stmt stmt;
  ASSIGN_OR_RETURN(stmt.text, ParseOneSqlText(*json));
  ASSIGN_OR_RETURN(const Json* const args, FindList(*json, "args"));
  for (const Json& arg : *args) {
    ASSIGN_OR_RETURN(sql::Value value, ParseValue(arg));
    stmt.args.push_back(std::move(value));
  }
  ASSIGN_OR_RETURN(const Json* const named_args, FindList(*json, "named_args"));
  for (const Json& arg : *named_args) {
    const Json* const name = Find(arg, "name");
    const Json* const value = Find(arg, "value");
    if (name == nullptr || !name->is_string() || value == nullptr) {
      return InvalidRequest("one of \"named_args\" has a \"name\" and a \"value\"");
    }
    ASSIGN_OR_RETURN(sql::Value parsed, ParseValue(*value));
    stmt.named_args.emplace_back(name->get<std::string>(), std::move(parsed));
  }
  const Json* const wants_rows = Find(*json, "want_rows");
  if (wants_rows != nullptr && !wants_rows->is_boolean()) {
    return InvalidRequest("\"want_rows\" is true or false");
  }
  stmt.wants_rows = wants_rows == nullptr || wants_rows->get<bool>();
  return stmt;
}

// `step`: the one that it belongs to, which can depend on earlier ones alone.
absl::StatusOr<Condition> ParseCondition(const Json& json, size_t step, int depth) {
  if (depth > kDeepestCondition) {
    return InvalidRequest(Text("conditions are nested more than ", kDeepestCondition, " deep"));
  }
  ASSIGN_OR_RETURN(const std::string type, ParseType(json, "a condition"));
  Condition condition;
  bool is_known = false;
  for (const auto& [name, kind] : kConditions) {
    if (type != name) continue;
    condition.kind = kind;
    is_known = true;
  }
  if (!is_known) return InvalidRequest(Text("no condition has the type ", type));
  if (condition.kind == Condition::kOk || condition.kind == Condition::kError) {
    const Json* const of = Find(json, "step");
    if (of == nullptr || !of->is_number_unsigned() || of->get<uint64_t>() >= step) {
      return InvalidRequest(Text("the condition of step ", step, " names no step before it"));
    }
    condition.step = of->get<size_t>();
  } else if (condition.kind == Condition::kNot) {
    const Json* const part = Find(json, "cond");
    if (part == nullptr) return InvalidRequest("a condition \"not\" has a \"cond\"");
    ASSIGN_OR_RETURN(Condition parsed, ParseCondition(*part, step, depth + 1));
    condition.parts.push_back(std::move(parsed));
  } else if (condition.kind != Condition::kIsAutocommit) {
    ASSIGN_OR_RETURN(const Json* const parts, FindList(json, "conds"));
    for (const Json& part : *parts) {
      ASSIGN_OR_RETURN(Condition parsed, ParseCondition(part, step, depth + 1));
      condition.parts.push_back(std::move(parsed));
    }
  }
  return condition;
}

absl::StatusOr<std::vector<Step>> ParseBatch(const Json& object) {
  const Json* const batch = Find(object, "batch");
  if (batch == nullptr || !batch->is_object()) return InvalidRequest("\"batch\" is an object");
  ASSIGN_OR_RETURN(const Json* const list, FindList(*batch, "steps"));
  std::vector<Step> steps;
  for (const Json& json : *list) {
    Step step;
    ASSIGN_OR_RETURN(step.stmt, ParseStmt(Find(json, "stmt")));
    if (const Json* const condition = Find(json, "condition")) {
      ASSIGN_OR_RETURN(step.condition, ParseCondition(*condition, steps.size(), 1));
    }
    steps.push_back(std::move(step));
  }
  return steps;
}

absl::StatusOr<StreamRequest> ParseRequest(const Json& json) {
  ASSIGN_OR_RETURN(const std::string type, ParseType(json, "a request"));
  for (const auto& [name, kind] : kKinds) {
    if (type != name) continue;
    StreamRequest request{.kind = kind};
    if (kind == StreamRequest::kExecute) {
      ASSIGN_OR_RETURN(Stmt stmt, ParseStmt(Find(json, "stmt")));
      request.steps.push_back({std::nullopt, std::move(stmt)});
    } else if (kind == StreamRequest::kBatch) {
      ASSIGN_OR_RETURN(request.steps, ParseBatch(json));
    } else if (kind == StreamRequest::kSequence || kind == StreamRequest::kDescribe) {
      ASSIGN_OR_RETURN(request.text, ParseOneSqlText(json));
    } else if (kind == StreamRequest::kStoreSql || kind == StreamRequest::kCloseSql) {
      ASSIGN_OR_RETURN(request.text, ParseSqlText(json));
      const bool has_sql = kind == StreamRequest::kCloseSql || Find(json, "sql") != nullptr;
      if (!request.text.id.has_value() || !has_sql) {
        return InvalidRequest(Text("a request ", type, " lacks \"sql_id\" or \"sql\""));
      }
    }
    return request;
  }
  return InvalidRequest(Text("no request has the type ", type));
}

absl::StatusOr<Json> ParseObject(std::string_view text) {
  try {
    Json json = ParseJson(text);
    if (json.is_object()) return json;
  } catch (const Json::exception& error) {
    return InvalidRequest(Text("the body is not JSON in UTF-8: ", ExceptionText(error.what())));
  }
  return InvalidRequest("the body is a JSON object");
}

absl::StatusOr<std::string> ParseBaton(const Json& json) {
  const Json* const baton = Find(json, "baton");
  if (baton == nullptr) return std::string();
  if (!baton->is_string() || baton->get_ref<const std::string&>().empty()) {
    return InvalidRequest("\"baton\" is null, or the string that the last answer had");
  }
  return baton->get<std::string>();
}

}  // namespace

const char* NameOf(StreamRequest::Kind kind) {
  for (const auto& [name, known] : kKinds) {
    if (kind == known) return name;
  }
  return "";
}

absl::StatusOr<Body> ParsePipeline(std::string_view text) {
  ASSIGN_OR_RETURN(const Json json, ParseObject(text));
  Body body;
  ASSIGN_OR_RETURN(body.baton, ParseBaton(json));
  ASSIGN_OR_RETURN(const Json* const requests, FindList(json, "requests"));
  for (const Json& request : *requests) {
    ASSIGN_OR_RETURN(StreamRequest parsed, ParseRequest(request));
    body.requests.push_back(std::move(parsed));
  }
  return body;
}

absl::StatusOr<Body> ParseCursor(std::string_view text) {
  ASSIGN_OR_RETURN(const Json json, ParseObject(text));
  Body body;
  ASSIGN_OR_RETURN(body.baton, ParseBaton(json));
  ASSIGN_OR_RETURN(std::vector<Step> steps, ParseBatch(json));
  body.requests.push_back({.kind = StreamRequest::kBatch, .steps = std::move(steps)});
  return body;
}

}  // namespace sextant::hrana
