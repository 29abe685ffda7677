// See table.h.
#include "status/table.h"

#include <algorithm>

#include "common/base/printable.h"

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

}  // namespace sextant::cli
