// See message.h.
#include "frontend/planetscale/message.h"

#include <bit>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/json_document.h"
#include "frontend/mysql/wire.h"

namespace sextant::planetscale {
namespace {

using frontend::JsonDocument;
using frontend::JsonValue;

constexpr char kOpen = '@', kLost = '!', kTimeLimit = 't', kVariables = 'v';

// Vitess's names of what MySQL has numbers for.
constexpr std::pair<uint16_t, std::string_view> kCodes[] = {
    {1040, "RESOURCE_EXHAUSTED"}, {1041, "RESOURCE_EXHAUSTED"},
    {1045, "UNAUTHENTICATED"},    {1053, "UNAVAILABLE"},
    {1062, "ALREADY_EXISTS"},     {1094, "NOT_FOUND"},
    {1095, "PERMISSION_DENIED"},  {1114, "RESOURCE_EXHAUSTED"},
    {1142, "PERMISSION_DENIED"},  {1146, "NOT_FOUND"},
    {1153, "RESOURCE_EXHAUSTED"}, {1180, "UNKNOWN"},
    {1205, "DEADLINE_EXCEEDED"},  {1213, "ABORTED"},
    {1235, "UNIMPLEMENTED"},      {1290, "FAILED_PRECONDITION"},
    {1317, "CANCELED"},           {1927, "CANCELED"},
    {3024, "DEADLINE_EXCEEDED"}};

std::string_view CodeOf(uint16_t number) {
  for (const auto& [known, code] : kCodes) {
    if (known == number) return code;
  }
  return "INVALID_ARGUMENT";
}

absl::Status NoToken() {
  return absl::InvalidArgumentError(
      "\"session\" is not a session of this database: send null, or the value from the last "
      "response");
}

// For each: its name, the index of its value's type, and the value.
std::string VariablesText(const mysql::Session& session) {
  std::string bytes;
  for (const auto& [name, value] : session.variables) {
    mysql::AppendText(name, &bytes);
    mysql::AppendInteger(value.index(), 1, &bytes);
    if (const auto* integer = std::get_if<int64_t>(&value)) {
      mysql::AppendInteger(*integer, 8, &bytes);
    } else if (const auto* real = std::get_if<double>(&value)) {
      mysql::AppendInteger(std::bit_cast<uint64_t>(*real), 8, &bytes);
    } else {
      mysql::AppendText(sql::ToText(value), &bytes);
    }
  }
  return absl::WebSafeBase64Escape(bytes);
}

// They are set as by a statement, because the client may have changed them.
bool ParseVariables(const std::string& text, mysql::Session* session) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(text, &bytes)) return false;
  std::vector<std::string> warnings;
  for (mysql::PacketReader in(bytes); !in.AtEnd(); warnings.clear()) {
    const std::string_view name = in.Text();
    const uint64_t type = in.Integer(1);
    const sql::Value value = type == 1   ? sql::Value(static_cast<int64_t>(in.Integer(8)))
                             : type == 2 ? sql::Value(std::bit_cast<double>(in.Integer(8)))
                             : type == 3 ? sql::Value(std::string(in.Text()))
                                         : sql::Value(sql::Blob{std::string(in.Text())});
    const std::string typed = Text(name.starts_with('@') ? "" : "@@", name);
    if (in.is_short() || !mysql::SetVariable(typed, value, session, &warnings).ok()) return false;
  }
  return true;
}

}  // namespace

std::string TokenText(const SessionToken& token) {
  std::string text = token.settings.is_autocommit ? "1" : "0";
  if (const auto limit = token.settings.max_execution_ms) text += kTimeLimit + Text(*limit);
  if (!token.settings.variables.empty()) text += kVariables + VariablesText(token.settings);
  text += Text(".", token.settings.last_insert_id, ".", token.settings.row_count, ".");
  if (!token.open.empty()) return text + kOpen + token.open;
  return token.lost.empty() ? text : text + kLost + token.lost;
}

absl::StatusOr<SessionToken> ParseToken(std::string_view text) {
  std::vector<std::string> parts =
      absl::StrSplit(absl::string_view(text.data(), text.size()), absl::MaxSplits('.', 3));
  SessionToken token;
  if (const size_t at = parts[0].find(kVariables); at != std::string::npos) {
    if (!ParseVariables(parts[0].substr(at + 1), &token.settings)) return NoToken();
    parts[0].resize(at);
  }
  if (parts[0].size() > 1 && parts[0][1] == kTimeLimit) {
    if (!absl::SimpleAtoi(parts[0].substr(2), &token.settings.max_execution_ms.emplace())) {
      return NoToken();
    }
    parts[0].resize(1);
  }
  const bool is_good = parts.size() == 4 && (parts[0] == "0" || parts[0] == "1") &&
                       absl::SimpleAtoi(parts[1], &token.settings.last_insert_id) &&
                       absl::SimpleAtoi(parts[2], &token.settings.row_count);
  if (!is_good) return NoToken();
  token.settings.is_autocommit = parts[0] == "1";
  const std::string& rest = parts[3];
  if (rest.empty()) return token;
  if (rest.size() == 1 || (rest[0] != kOpen && rest[0] != kLost)) return NoToken();
  (rest[0] == kOpen ? token.open : token.lost) = rest.substr(1);
  return token;
}

absl::StatusOr<ExecuteCall> ParseExecute(std::string_view body) {
  ASSIGN_OR_RETURN(const JsonDocument document, JsonDocument::Parse(body));
  const JsonValue& json = document.root();
  if (!json.is_object()) return absl::InvalidArgumentError("the body is not a JSON object");
  const std::optional<std::string_view> query = json.FindText("query");
  if (!query.has_value())
    return absl::InvalidArgumentError("\"query\" must be a string with the statement");
  ExecuteCall call{.query = std::string(*query)};
  if (const JsonValue* const session = json.Find("session")) {
    ASSIGN_OR_RETURN(call.session, ParseToken(session->text().value_or("")));
  }
  return call;
}

std::string ErrorText(const mysql::MysqlError& error) {
  std::string text = Text(R"({"code":")", CodeOf(error.number), R"(","message":)");
  hrana::AppendText(Text(error.message, " (errno ", error.number, ") (sqlstate ", error.state, ")"),
                    &text);
  return text + "}";
}

}  // namespace sextant::planetscale
