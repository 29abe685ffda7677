// See release_0_4_0.h. A message is "callPLACE FUNCTION NAME SECONDS", with the name in hex.
#include "sql/request/release_0_4_0.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"

namespace sextant::sql::release_0_4_0 {
namespace {

constexpr uint16_t kQuestionNumber = 9001;
constexpr std::string_view kPlacePrefix = "call";

}  // namespace

void WriteLockQuestion(Error* error) {
  if (error->lock_question == nullptr || error->mysql_number != LockQuestion::kErrorNumber) return;
  const auto& [place, call] = *error->lock_question;
  error->mysql_number = kQuestionNumber;
  error->message = Text(kPlacePrefix, place, " ", int{call.function}, " ",
                        absl::BytesToHexString(call.name), " ", call.timeout_ms, "e-3");
}

std::shared_ptr<const LockQuestion> ReadLockQuestion(const Error& error) {
  if (error.mysql_number != kQuestionNumber || !error.message.starts_with(kPlacePrefix))
    return nullptr;
  const std::vector<std::string> words =
      absl::StrSplit(error.message.substr(kPlacePrefix.size()), ' ');
  uint32_t place = 0, function = 0;
  double seconds = 0;
  if (words.size() < 4 || !absl::SimpleAtoi(words[0], &place) ||
      !absl::SimpleAtoi(words[1], &function) || function > LockCall::kIsUsed ||
      !std::ranges::all_of(words[2], absl::ascii_isxdigit) ||
      !absl::SimpleAtod(words[3], &seconds)) {
    return nullptr;
  }
  return std::make_shared<LockQuestion>(
      LockQuestion{place,
                   {static_cast<LockCall::Function>(function), absl::HexStringToBytes(words[2]),
                    LockCall::TimeoutMs(seconds)}});
}

std::string LockQuestionSql(uint32_t place, LockCall::Function function, std::string_view hex_name,
                            std::string_view seconds) {
  return Text("mysql_fail('mysql:", kQuestionNumber, " ", kPlacePrefix, place, " ", int{function},
              " ' || ", hex_name, " || ' ' || ", seconds, ")");
}

}  // namespace sextant::sql::release_0_4_0
