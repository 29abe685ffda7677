// Fuzzes what a client of PlanetScale's API sends: a body, and the session in it. Whatever comes,
// the answer is JSON, and a session that is taken comes back as it was.
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "common/json/json_text.h"
#include "frontend/mysql/statements.h"
#include "frontend/planetscale/message.h"
#include "frontend/planetscale/result.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/nested_input.h"
#include "tests/fuzz/sql_answer.h"

namespace sextant::fuzz {
namespace {

void CheckToken(const planetscale::SessionToken& token) {
  const std::string text = TokenText(token);
  const auto again = planetscale::ParseToken(text);
  SEXTANT_CHECK(again.ok() && TokenText(*again) == text) << text;
}

void Run(const planetscale::ExecuteCall& call, FuzzInput* input) {
  planetscale::Result result;
  mysql::Statements statements(call.session.settings, &result);
  if (!call.session.lost.empty()) statements.Lose({call.session.lost});
  statements.AddText(call.query, /*takes_many=*/false);
  for (int steps = 0; const auto request = statements.Next(); ++steps) {
    SEXTANT_CHECK(steps < 1000) << "a statement has no end";
    statements.Take(AnswerTo(*request, input));
  }
  const std::string text = "{" + result.Take() + "}";
  const auto json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  SEXTANT_CHECK(json.is_object() && json.contains("result") != json.contains("error")) << text;
}

}  // namespace
}  // namespace sextant::fuzz

// What SQL answers is in front, up to the body.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace sextant;
  const std::string text = fuzz::ExpandNesting(data, size);
  const std::string_view bytes = text;
  const size_t begin = std::min(bytes.find('{'), bytes.size());
  fuzz::FuzzInput input(reinterpret_cast<const uint8_t*>(text.data()), begin);
  if (const auto token = planetscale::ParseToken(bytes); token.ok()) fuzz::CheckToken(*token);
  const auto call = planetscale::ParseExecute(bytes.substr(begin));
  if (!call.ok()) return 0;
  SEXTANT_CHECK(MeasureJson(bytes.substr(begin)).depth <= kMaxJsonDepth);
  fuzz::CheckToken(call->session);
  fuzz::Run(*call, &input);
  return 0;
}
