// See parameters.h.
#include "frontend/dialect/parameters.h"

#include <string>
#include <variant>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/stored_value.h"
#include "sql/schema/time_scanner.h"

namespace sextant::mysql {

absl::Status MeetDemands(std::span<const Demand> demands, sql::Row* values) {
  for (const Demand& demand : demands) {
    sql::Value& value = (*values)[demand.slot];
    auto* const text = std::get_if<std::string>(&value);
    if (demand.kind == "DATETIME") {
      const std::string given = sql::ToText(value);
      const bool is_number = text == nullptr && !std::holds_alternative<sql::Blob>(value);
      if (!std::holds_alternative<std::monostate>(value) &&
          !schema::ScanDateTime(given, is_number).has_value()) {
        return IncorrectDate(1292, given);
      }
    } else if (text != nullptr && !schema::IsNumberText(*text)) {
      if (demand.is_strict) RETURN_IF_ERROR(schema::CheckNumber(*text, demand.kind));
      *text = schema::LeadingNumberOf(*text);
    }
  }
  return absl::OkStatus();
}

absl::Status IncorrectDate(int number, std::string_view text) {
  const std::string_view shown = text.substr(0, 128);
  return schema::NumberedError(
      number, Text("Incorrect DATETIME value: '", IsUtf8(shown) ? shown : "?", "'"));
}

}  // namespace sextant::mysql
