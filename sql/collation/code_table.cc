// See code_table.h. sql/collation/make_tables.py generates the tables.
#include "sql/collation/code_table.h"

#include <charconv>

#include "common/base/check.h"

namespace sextant::sql {
namespace {

#include "sql/collation/tables.inc"

// Never destroyed, because other threads may still compare texts when the process exits.
template <const char* kText>
const CodeTable& Unpacked() {
  static const CodeTable* const kTable = new CodeTable(kText);
  return *kTable;
}

}  // namespace

const CodeTable& CodeTable::Weights(Collation collation) {
  return collation == Collation::kGeneral  ? Unpacked<kGeneral300Text>()
         : collation == Collation::kUca400 ? Unpacked<kUca400Text>()
         : collation == Collation::kUca520 ? Unpacked<kUca520Text>()
                                           : Unpacked<kUca900Text>();
}

const CodeTable& CodeTable::Capitals(Collation collation) {
  return collation == Collation::kUca900   ? Unpacked<kUpper900Text>()
         : collation == Collation::kUca520 ? Unpacked<kUpper520Text>()
                                           : Unpacked<kUpper300Text>();
}

const CodeTable& CodeTable::SmallLetters(Collation collation) {
  return collation == Collation::kUca900   ? Unpacked<kLower900Text>()
         : collation == Collation::kUca520 ? Unpacked<kLower520Text>()
                                           : Unpacked<kLower300Text>();
}

CodeTable::CodeTable(std::string_view text) {
  const auto take = [&text](char mark) {
    const bool is_next = text.starts_with(mark);
    text.remove_prefix(is_next ? 1 : 0);
    return is_next;
  };
  const auto number = [&text] {
    int32_t value = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), value, 16);
    SEXTANT_CHECK(parsed.ptr != text.data());
    text.remove_prefix(parsed.ptr - text.data());
    return value;
  };
  std::vector<int32_t> numbers;
  for (char32_t code = 0; take(' ') || take('\n');) {
    if (take('@')) {
      code = number();
      continue;
    }
    numbers.clear();
    for (bool has_more = !take('-'); has_more; has_more = take('.')) numbers.push_back(number());
    const bool rises = take('+');
    for (int32_t more = rises || take('*') ? number() : 0; more >= 0; --more) {
      Add(code++, numbers);
      if (rises) ++numbers.back();
    }
  }
  SEXTANT_CHECK(text.empty());
}

void CodeTable::Add(char32_t code, Numbers numbers) {
  if (code / kPageSize >= pages_.size()) {
    pages_.resize(code / kPageSize);
    pages_.push_back(cells_.size());
    cells_.resize(cells_.size() + kPageSize);
  }
  cells_[pages_.back() + code % kPageSize] = numbers_.size() * kSizes + numbers.size();
  numbers_.insert(numbers_.end(), numbers.begin(), numbers.end());
  if (code < ascii_.size() && numbers.size() == 1) ascii_[code] = numbers[0];
}

}  // namespace sextant::sql
