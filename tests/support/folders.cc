// See folders.h.
#include "tests/support/folders.h"

namespace sextant::testing {

std::string SourceFolder() { return SEXTANT_SOURCE_DIR; }
std::string BuildFolder() { return SEXTANT_BUILD_DIR; }
std::string ProgramFolder() { return SEXTANT_BIN_DIR; }

}  // namespace sextant::testing
