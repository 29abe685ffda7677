// LineRecords: turns the bytes of a file into records, one for each line.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cli/sql/text_decoder.h"

namespace sextant::cli {

// Text becomes UTF-8 without byte order mark and line ends. Binary input is only split at line
// feeds. INVALID_ARGUMENT names the line and the remedy; the lines before it have been delivered.
class LineRecords {
 public:
  // `file` is the name for messages.
  LineRecords(const std::string& file, bool is_binary)
      : file_(file), is_binary_(is_binary), decoder_(file) {}

  // Appends the lines that `bytes` complete.
  absl::Status Add(std::string_view bytes, std::vector<std::string>* records);
  // Appends a last line that has no line end.
  absl::Status Finish(std::vector<std::string>* records);

 private:
  absl::Status Split(std::string_view bytes, std::vector<std::string>* records);
  absl::Status TakeLine(std::string_view line, std::vector<std::string>* records);
  absl::Status Check(std::string_view line) const;
  absl::Status LineError(std::string_view what) const;

  const std::string file_;
  const bool is_binary_;
  TextDecoder decoder_;
  bool is_encoding_known_ = false;
  std::string start_;  // of the file, until it shows the encoding
  std::string text_;   // decoded, from the start of an incomplete line
  uint64_t lines_ = 0;
};

}  // namespace sextant::cli
