// See value.h.
#include "sql/request/value.h"

#include "common/base/text.h"

namespace sextant::sql {

std::string ToText(const Value& value) {
  if (const auto* integer = std::get_if<int64_t>(&value)) return Text(*integer);
  if (const auto* real = std::get_if<double>(&value)) return Text(*real);
  if (const auto* text = std::get_if<std::string>(&value)) return *text;
  if (const auto* blob = std::get_if<Blob>(&value)) return blob->bytes;
  return "NULL";
}

}  // namespace sextant::sql
