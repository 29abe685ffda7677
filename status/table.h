// Tables as the status commands print them. Pure.
#pragma once

#include <string>
#include <vector>

namespace sextant::cli {

using TextRow = std::vector<std::string>;

// The first row is the heading. Cells are escaped, and an empty one is "-".
std::string AlignedRows(const std::vector<TextRow>& rows);

}  // namespace sextant::cli
