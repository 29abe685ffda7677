// See step_statement.h.
#include "sql/shard/step_statement.h"

#include <memory>

namespace sextant::shard {
namespace {

constexpr size_t kAnswerFields = 4;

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

}  // namespace

sql::Statement ToStatement(const StepCall& call) {
  return {.step = std::make_shared<StepCall>(call)};
}

sql::Row ToRow(const Answer& answer) {
  const Promise promise = answer.promise.value_or(Promise());
  sql::Row row = {Signed(answer.lsn.value()), promise.id, int64_t{promise.home.value()},
                  Signed(answer.hold)};
  for (const auto& [shard, id] : answer.decisions) {
    row.emplace_back(int64_t{shard.value()});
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
  if (fields[1] != 0) answer.promise = {fields[1], ShardNumber(fields[2])};
  for (size_t i = kAnswerFields; i < fields.size(); i += 2) {
    answer.decisions[ShardNumber(fields[i])] = fields[i + 1];
  }
  return answer;
}

}  // namespace sextant::shard
