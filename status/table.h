// Tables and quantities as the status commands print them. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace sextant::cli {

using TextRow = std::vector<std::string>;

// The first row is the heading. Cells are escaped, and an empty one is "-".
std::string AlignedRows(const std::vector<TextRow>& rows);

// As DecimalSize, but also in GB and TB.
std::string RoundedSize(uint64_t bytes);

}  // namespace sextant::cli
