// The rest of an open file as text.
#pragma once

#include <istream>
#include <sstream>
#include <string>
#include <utility>

namespace sextant::cli {

// It ends where a read fails, as that of a process's file in /proc does when the process has gone.
// A stream iterator would throw there.
inline std::string FileText(const std::istream& file) {
  std::ostringstream text;
  text << file.rdbuf();
  return std::move(text).str();
}

}  // namespace sextant::cli
