// See limits.h.
#include "common/raw/limits.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/base/printable.h"
#include "common/base/text.h"

namespace sextant::raw {

absl::Status CheckName(std::string_view kind, std::string_view name) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '-' || c == '.' || c == '/';
  };
  if (!name.empty() && name.size() <= kMaxNameBytes && absl::ascii_isalnum(name.front()) &&
      std::ranges::all_of(name, is_allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      Text("\"", Printable(name.substr(0, kMaxNameBytes)), "\" cannot be the name of a ", kind,
           ": use up to ", kMaxNameBytes,
           " ASCII letters, digits and the signs _ - . /, and begin with a letter or a digit"));
}

absl::Status CheckRecordSize(size_t bytes) {
  if (bytes <= kMaxRecordBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(Text("a record has ", bytes, " bytes, and the limit is ",
                                         kMaxRecordBytes, ": split it into several records"));
}

}  // namespace sextant::raw
