// See message.h.
#include "frontend/planetscale/message.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/json_document.h"

namespace sextant::planetscale {
namespace {

using frontend::JsonDocument;
using frontend::JsonValue;

constexpr char kOpen = '@', kLost = '!', kTimeLimit = 't';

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

}  // namespace

std::string TokenText(const SessionToken& token) {
  std::string text = token.settings.is_autocommit ? "1" : "0";
  if (const auto limit = token.settings.max_execution_ms) text += kTimeLimit + Text(*limit);
  text += Text(".", token.settings.last_insert_id, ".", token.settings.row_count, ".");
  if (!token.open.empty()) return text + kOpen + token.open;
  return token.lost.empty() ? text : text + kLost + token.lost;
}

absl::StatusOr<SessionToken> ParseToken(std::string_view text) {
  std::vector<std::string> parts =
      absl::StrSplit(absl::string_view(text.data(), text.size()), absl::MaxSplits('.', 3));
  SessionToken token;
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
