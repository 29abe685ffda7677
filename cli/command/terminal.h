// Keeps control characters in names, statements and errors away from the user's terminal.
#pragma once

#include <string_view>

namespace sextant::cli {

// Passes everything that is written to std::cout and std::cerr from now on through PrintableLines.
// Code that steers the terminal itself writes with WriteUnescaped, or to std::clog.
void EscapeStandardStreams();

// Writes to standard output and flushes it. The caller has escaped the untrusted parts of `text`.
// Returns false if the output is closed.
bool WriteUnescaped(std::string_view text);

// Reports progress on standard error: rewrites one line on a terminal, and appends lines elsewhere.
class ProgressLine {
 public:
  ProgressLine();
  ~ProgressLine() { Clear(); }

  void Show(std::string_view text);
  void Clear();

 private:
  const bool is_terminal_;
  bool is_shown_ = false;
};

}  // namespace sextant::cli
