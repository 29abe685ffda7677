// See table.h.
#include "status/table.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "common/base/printable.h"
#include "status/progress_meter.h"

namespace sextant::cli {

std::string AlignedRows(const std::vector<TextRow>& rows) {
  std::vector<size_t> widths(rows.front().size());
  for (const TextRow& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text;
  for (const TextRow& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string cell = row[i].empty() ? "-" : row[i];
      text += Printable(cell);
      text += i + 1 < row.size() ? std::string(widths[i] + 2 - cell.size(), ' ') : "\n";
    }
  }
  return text;
}

std::string RoundedSize(uint64_t bytes) {
  const auto size = static_cast<double>(bytes);
  if (size >= 1e12) return absl::StrFormat("%.1f TB", size / 1e12);
  return size >= 1e9 ? absl::StrFormat("%.1f GB", size / 1e9) : DecimalSize(bytes);
}

}  // namespace sextant::cli
