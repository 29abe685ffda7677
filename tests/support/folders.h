// The folders in which tests find sources and programs.
//
// Only folders.cc is compiled with their paths, so the compiler's cache serves the tests of every
// checkout.
#pragma once

#include <string>

namespace sextant::testing {

std::string SourceFolder();
std::string BuildFolder();
// It holds the programs that are shipped.
std::string ProgramFolder();

}  // namespace sextant::testing
