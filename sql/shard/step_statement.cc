// See step_statement.h.
#include "sql/shard/step_statement.h"

#include <string_view>

namespace sextant::shard {
namespace {

// No parameter of SQLite can have these names.
constexpr std::string_view kAddressName = "sextant volume", kVersionName = "sextant version";
// Without a value, so that the client library sees a statement that changes nothing.
constexpr std::string_view kStepSql = "PRAGMA shard_step";
constexpr size_t kStepFields = 7, kAnswerFields = 4;
constexpr int64_t kNoTimeLimit = -1;

int64_t Signed(uint64_t number) { return static_cast<int64_t>(number); }

// Empty unless all values are integers.
std::vector<int64_t> IntegersOf(const std::vector<sql::Value>& values) {
  std::vector<int64_t> integers;
  for (const sql::Value& value : values) {
    const auto* const integer = std::get_if<int64_t>(&value);
    if (integer == nullptr) return {};
    integers.push_back(*integer);
  }
  return integers;
}

const int64_t* LastParameter(const sql::Statement& statement, std::string_view name) {
  const auto& named = statement.named_parameters;
  if (named.empty() || named.back().first != name) return nullptr;
  return std::get_if<int64_t>(&named.back().second);
}

// 0: it has none of that name.
int64_t TakeLastParameter(sql::Statement* statement, std::string_view name) {
  const int64_t* const found = LastParameter(*statement, name);
  if (found == nullptr) return 0;
  const int64_t value = *found;
  statement->named_parameters.pop_back();
  return value;
}

}  // namespace

void Address(sql::Request* request, Destination destination) {
  auto& named = request->statements.front().named_parameters;
  if (destination.version != 0) named.emplace_back(kVersionName, destination.version);
  named.emplace_back(kAddressName, Signed(destination.volume));
}

bool IsAddressed(const sql::Request& request) {
  return !request.statements.empty() &&
         LastParameter(request.statements.front(), kAddressName) != nullptr;
}

std::optional<Destination> TakeAddress(sql::Request* request) {
  if (!IsAddressed(*request)) return std::nullopt;
  sql::Statement* const first = &request->statements.front();
  const auto volume = static_cast<uint64_t>(TakeLastParameter(first, kAddressName));
  return Destination{volume, TakeLastParameter(first, kVersionName)};
}

sql::Statement ToStatement(const StepCall& call) {
  const Step& step = call.step;
  const int64_t time_us =
      step.time == absl::InfiniteDuration() ? kNoTimeLimit : absl::ToInt64Microseconds(step.time);
  sql::Statement statement{.sql = std::string(kStepSql),
                           .parameters = {int64_t{step.kind}, int64_t{step.shard}, step.promise.id,
                                          int64_t{step.promise.home}, Signed(call.home_volume),
                                          time_us, Signed(step.hold)}};
  for (const ShardNumber other : step.others) statement.parameters.emplace_back(int64_t{other});
  return statement;
}

bool IsStep(const sql::Statement& statement) { return statement.sql == kStepSql; }

std::optional<StepCall> ParseStep(const sql::Statement& statement) {
  if (!IsStep(statement)) return std::nullopt;
  const std::vector<int64_t> fields = IntegersOf(statement.parameters);
  if (fields.size() < kStepFields || fields[0] < 0 || fields[0] >= Step::kCommit) {
    return std::nullopt;
  }
  return StepCall{
      .step = {.kind = static_cast<Step::Kind>(fields[0]),
               .shard = static_cast<ShardNumber>(fields[1]),
               .promise = {fields[2], static_cast<ShardNumber>(fields[3])},
               .others = std::vector<ShardNumber>(fields.begin() + kStepFields, fields.end()),
               .time = fields[5] < 0 ? absl::InfiniteDuration() : absl::Microseconds(fields[5]),
               .hold = static_cast<uint64_t>(fields[6])},
      .home_volume = static_cast<uint64_t>(fields[4])};
}

sql::Row ToRow(const Answer& answer) {
  const Promise promise = answer.promise.value_or(Promise());
  sql::Row row = {Signed(answer.lsn.value()), promise.id, int64_t{promise.home},
                  Signed(answer.hold)};
  for (const auto& [shard, id] : answer.decisions) {
    row.emplace_back(int64_t{shard});
    row.emplace_back(id);
  }
  return row;
}

std::optional<Answer> ParseAnswer(const std::vector<sql::Row>& rows) {
  if (rows.size() != 1) return std::nullopt;
  const std::vector<int64_t> fields = IntegersOf(rows[0]);
  if (fields.size() < kAnswerFields || fields.size() % 2 != 0) return std::nullopt;
  Answer answer{.lsn = Lsn(static_cast<uint64_t>(fields[0])),
                .hold = static_cast<uint64_t>(fields[3])};
  if (fields[1] != 0) answer.promise = {fields[1], static_cast<ShardNumber>(fields[2])};
  for (size_t i = kAnswerFields; i < fields.size(); i += 2) {
    answer.decisions[static_cast<ShardNumber>(fields[i])] = fields[i + 1];
  }
  return answer;
}

}  // namespace sextant::shard
