// `sextant log append`: the lines of a file or a pipe become records of a log.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/record_logs.h"

namespace sextant::cli {

struct AppendedLines {
  absl::Status status;           // CANCELLED: a signal has come (interruption.h)
  std::optional<uint64_t> term;  // absent: the log was not opened
  uint64_t position = 0;         // of the first line
  uint64_t durable = 0;          // lines, from the first one on
  uint64_t unknown = 0;    // lines after those, of which the first few or all may be in the log
  bool is_shared = false;  // then `term` is the id of the producer, and `position` is not known
};

struct LineAppendOptions {
  std::string path;  // "-" is standard input
  bool is_binary = false;
  client::OpenOptions open;
  bool is_shared = false;  // false: the log is shared only if it exists as such
};

// A regular file is checked to its end before the log is opened, so a bad line appends nothing and
// fences no writer.
AppendedLines AppendLines(client::RecordLogs* logs, const std::string& log,
                          const LineAppendOptions& options);

}  // namespace sextant::cli
