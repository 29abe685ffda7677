// See lock_calls.h.
#include "frontend/dialect/lock_calls.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"

namespace sextant::mysql {
namespace {

// MySQL has no error with this number.
constexpr uint16_t kLockQuestionNumber = 9001;
constexpr int64_t kNullAnswer = -1;

struct LockFunction {
  std::string_view name;
  sql::LockCall::Function function;
  size_t arguments;
};
constexpr LockFunction kLockFunctions[] = {{"GET_LOCK", sql::LockCall::kGet, 2},
                                           {"RELEASE_LOCK", sql::LockCall::kRelease, 1},
                                           {"RELEASE_ALL_LOCKS", sql::LockCall::kReleaseAll, 0},
                                           {"IS_FREE_LOCK", sql::LockCall::kIsFree, 1},
                                           {"IS_USED_LOCK", sql::LockCall::kIsUsed, 1}};

}  // namespace

bool IsLockFunction(std::string_view name) {
  return std::ranges::find(kLockFunctions, name, &LockFunction::name) != std::end(kLockFunctions);
}

std::optional<sql::LockCall::Function> LockFunctionOf(const Expr& expr) {
  const auto* const lock = std::ranges::find(kLockFunctions, expr.text, &LockFunction::name);
  if (expr.kind != Expr::kCall || lock == std::end(kLockFunctions) ||
      expr.args.size() != lock->arguments)
    return std::nullopt;
  return lock->function;
}

bool HasLockCall(const Expr& expr) {
  return LockFunctionOf(expr).has_value() || std::ranges::any_of(expr.args, HasLockCall);
}

std::string LockCallTemplate(const Expr& call) {
  const std::string answers = Text("$", call.args.size() + 1), place = Text("call", call.slot);
  const std::string name =
      call.args.empty() ? "''" : Text("substr(hex(@1), 1, ", 2 * sql::LockCall::kMaxNameBytes, ")");
  return Text("nullif(coalesce(", answers, " ->> '", place, "', ", answers, " ->> ('", place,
              "_' || ", name, "), mysql_fail('mysql:", kLockQuestionNumber, " ", place, " ",
              int{LockFunctionOf(call).value_or(sql::LockCall::kGet)}, " ' || ", name,
              " || ' ' || ", call.args.size() == 2 ? "ifnull(#2 + 0, 0)" : "0", ")), ", kNullAnswer,
              ")");
}

std::optional<LockQuestion> LockQuestionOf(const sql::Error& error) {
  if (error.mysql_number != kLockQuestionNumber) return std::nullopt;
  const std::vector<std::string> words = absl::StrSplit(error.message, ' ');
  uint32_t function = 0;
  if (words.size() < 4 || words[0].size() > 20 ||
      !std::ranges::all_of(words[0], absl::ascii_isalnum) ||
      !absl::SimpleAtoi(words[1], &function) || function > sql::LockCall::kIsUsed ||
      !std::ranges::all_of(words[2], absl::ascii_isxdigit)) {
    return std::nullopt;
  }
  return LockQuestion{words[0], static_cast<sql::LockCall::Function>(function),
                      absl::HexStringToBytes(words[2]), words[3]};
}

void LockAnswers::Add(const LockQuestion& question, const sql::Value& answer, bool is_called_once) {
  const std::string name = "_" + absl::AsciiStrToUpper(absl::BytesToHexString(question.name));
  const auto* const number = std::get_if<int64_t>(&answer);
  members_ += Text(size_++ > 0 ? ",\"" : "\"", question.place, is_called_once ? "" : name,
                   "\":", number != nullptr ? *number : kNullAnswer);
}

}  // namespace sextant::mysql
