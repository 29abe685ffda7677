// `sextant log read`: the records of a log as lines on standard output.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "client/record_logs.h"

namespace sextant::cli {

enum class RecordFormat {
  kText,    // a record that is not a line of text is printed with escapes
  kBinary,  // unchanged, and a line feed
  kJson,    // {"position": N, "time": ..., "text": ...}, or "base64" if it is not UTF-8
};

struct RecordPrintOptions {
  client::ReadOptions read;
  uint64_t limit = UINT64_MAX;
  RecordFormat format = RecordFormat::kText;
};

// Creates the cursor if it is missing, and moves it past the records that were written completely.
// A signal (interruption.h) or a closed pipe ends the call without an error.
absl::Status PrintRecords(client::RecordLogs* logs, const std::string& log,
                          const RecordPrintOptions& options);

}  // namespace sextant::cli
