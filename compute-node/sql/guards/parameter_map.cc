// See parameter_map.h.
#include "compute-node/sql/guards/parameter_map.h"

#include <algorithm>
#include <charconv>
#include <system_error>

#include "common/base/text.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

// A comment after each rewritten parameter holds its typed text, for TypedColumnName.
constexpr std::string_view kTypedBegin = "/*\x01";
constexpr std::string_view kTypedEnd = "*/";

// An upper bound that saves most statements the lexer.
bool HasManyParameterSigns(std::string_view sql) {
  size_t count = 0;
  for (const char sign : {'?', ':', '@', '$', '#'}) {
    for (size_t at = 0; (at = sql.find(sign, at)) != std::string_view::npos; ++at) {
      if (++count > ParameterMap::kFewParameters) return true;
    }
  }
  return false;
}

}  // namespace

std::unique_ptr<const ParameterMap> ParameterMap::For(const std::string& sql, int max_count) {
  if (!HasManyParameterSigns(sql) || Lexer(sql).Take("CREATE")) return nullptr;
  std::unique_ptr<ParameterMap> map(new ParameterMap(sql));
  std::vector<Occurrence> occurrences;
  size_t listed = 0;
  Lexer lexer(map->typed_sql_);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (token.kind != Token::kParameter) continue;
    const int index = map->Assign(token.text, max_count);
    if (map->count() > max_count) return map;
    if (index == 0) continue;  // it stays as it is, and SQLite refuses it
    occurrences.push_back({token.text, index});
    if (token.text != "?") ++listed;
  }
  if (listed <= kFewParameters) return nullptr;
  map->Rewrite(occurrences);
  return map;
}

// Numbers a parameter as SQLite does. Returns 0 for a number that is out of range.
int ParameterMap::Assign(std::string_view text, int max_count) {
  int index = count() + 1;
  if (text[0] != '?') {
    if (const int known = IndexOf(text); known != 0) return known;
  } else if (text.size() > 1) {
    const auto parsed = std::from_chars(text.data() + 1, text.data() + text.size(), index);
    if (parsed.ec != std::errc() || index < 1 || index > max_count) return 0;
  }
  if (index > count()) names_.resize(index);
  if (text != "?" && names_[index - 1].empty()) {
    names_[index - 1] = text;
    by_name_.emplace(text, index);
  }
  return index;
}

int ParameterMap::IndexOf(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? 0 : found->second;
}

// The first few parameters that occur more than once get a number, so that SQLite still sees equal
// expressions, as between a compound SELECT and its ORDER BY.
void ParameterMap::Rewrite(const std::vector<Occurrence>& occurrences) {
  std::vector<int> uses(names_.size() + 1);
  for (const Occurrence& occurrence : occurrences) ++uses[occurrence.index];
  std::unordered_map<int, size_t> numbers;
  const char* copied = typed_sql_.data();
  for (const Occurrence& occurrence : occurrences) {
    rewritten_sql_.append(copied, occurrence.text.data()).append("?");
    copied = occurrence.text.data() + occurrence.text.size();
    auto number = numbers.find(occurrence.index);
    if (number == numbers.end()) {
      sources_.push_back(occurrence.index);
      if (uses[occurrence.index] > 1 && numbers.size() < kFewParameters) {
        number = numbers.emplace(occurrence.index, sources_.size()).first;
      }
    }
    if (number != numbers.end()) rewritten_sql_ += Text(number->second);
    const bool fits_in_comment = occurrence.text.find(kTypedEnd) == std::string_view::npos;
    rewritten_sql_.append(kTypedBegin).append(fits_in_comment ? occurrence.text : "?");
    rewritten_sql_.append(kTypedEnd);
  }
  rewritten_sql_.append(copied, typed_sql_.data() + typed_sql_.size());
}

std::string TypedColumnName(std::string_view name) {
  std::string typed;
  for (;;) {
    const size_t begin = name.find(kTypedBegin);
    const size_t end = name.find(kTypedEnd, begin);
    if (end == std::string_view::npos) return typed.append(name);
    const size_t sign = name.rfind('?', begin);
    if (sign == std::string_view::npos || end < begin + kTypedBegin.size())
      return typed.append(name);
    typed.append(name.substr(0, sign));
    typed.append(name.substr(0, end).substr(begin + kTypedBegin.size()));
    name.remove_prefix(end + kTypedEnd.size());
  }
}

}  // namespace sextant::sql
