// Fuzzes what a client of libSQL sends: the body of a pipeline or a cursor. Whatever comes, the
// answer is JSON, and JsonDocument reads what nlohmann's parser reads, up to the depth limit.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/json/json_text.h"
#include "frontend/hrana/cursor.h"
#include "frontend/hrana/pipeline.h"
#include "frontend/json_document.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/nested_input.h"

namespace sextant::fuzz {
namespace {

using Json = nlohmann::json;

void CheckSame(const frontend::JsonValue* ours, const Json& theirs, size_t depth) {
  SEXTANT_CHECK(depth <= kMaxJsonDepth);
  if (theirs.is_null()) return;
  SEXTANT_CHECK(ours != nullptr && ours->is_array() == theirs.is_array());
  if (theirs.is_string()) SEXTANT_CHECK(ours->text() == theirs.get<std::string>());
  if (theirs.is_number()) SEXTANT_CHECK(ours->number() == theirs.get<double>());
  if (theirs.is_object()) {
    for (auto member = theirs.begin(); member != theirs.end(); ++member) {
      CheckSame(ours->Find(member.key()), member.value(), depth + 1);
    }
  }
  size_t count = 0;
  for (const frontend::JsonValue& element : *ours)
    CheckSame(&element, theirs.at(count++), depth + 1);
  SEXTANT_CHECK(!theirs.is_array() || count == theirs.size());
}

// False: it is no JSON.
bool CheckDocument(std::string_view text) {
  const auto document = frontend::JsonDocument::Parse(text);
  const Json json = TryParseJson(text);
  SEXTANT_CHECK(document.ok() != json.is_discarded());
  if (!document.ok()) return false;
  SEXTANT_CHECK(document->size() <= MeasureJson(text).nodes);
  CheckSame(&document->root(), json, 0);
  return true;
}

// libSQL's texts are not translated, so they may hold what sql_answer.h refuses.
sql::Response AnyAnswer(FuzzInput* input) {
  sql::Response response{.in_transaction = input->Flag(), .is_last = true};
  response.results.push_back({.columns = {{"a", "INT"}}, .description = sql::Description()});
  if (input->Flag()) response.results[0].rows = {{int64_t{1}}, {"x"}, {sql::Blob{"y"}}};
  if (input->Flag()) response.error = {.code = absl::StatusCode::kAborted, .message = "conflict"};
  return response;
}

void RunPipeline(hrana::Body body, FuzzInput* input) {
  const size_t count = body.requests.size();
  hrana::Stream stream;
  hrana::Pipeline pipeline(std::move(body.requests), &stream);
  while (pipeline.Next().has_value()) pipeline.Take(AnyAnswer(input));
  const std::string text = pipeline.TakeResults();
  const Json results = TryParseJson(text);
  SEXTANT_CHECK(results.is_array() && results.size() == count) << text;
}

void RunCursor(hrana::Body body, FuzzInput* input) {
  hrana::Stream stream;
  hrana::Cursor cursor(std::move(body.requests[0].steps), &stream);
  while (cursor.Next().has_value()) cursor.Take(AnyAnswer(input));
  const std::string text = cursor.TakeLines();
  for (std::string_view rest = text; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    SEXTANT_CHECK(rest.ends_with('\n') && TryParseJson(rest.substr(0, rest.find('\n'))).is_object())
        << text;
  }
}

}  // namespace
}  // namespace sextant::fuzz

// What SQL answers is in front, up to the body.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace sextant;
  const std::string text = fuzz::ExpandNesting(data, size);
  const size_t begin = std::min(text.find('{'), text.size());
  const std::string_view json = std::string_view(text).substr(begin);
  if (!fuzz::CheckDocument(json)) return 0;
  fuzz::FuzzInput input(reinterpret_cast<const uint8_t*>(text.data()), begin);
  if (auto body = hrana::ParsePipeline(json); body.ok())
    fuzz::RunPipeline(*std::move(body), &input);
  if (auto body = hrana::ParseCursor(json); body.ok()) fuzz::RunCursor(*std::move(body), &input);
  return 0;
}
