// See print_records.h.
#include "cli/log/print_records.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/time/clock.h"
#include "cli/log/interruption.h"
#include "common/base/format.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/json/json_text.h"
#include "common/run/deadline.h"
#include "common/run/periodic_task.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kCursorPeriod = absl::Seconds(1);
constexpr absl::Duration kOutputWatchPeriod = absl::Milliseconds(100);

bool IsLineOfText(std::string_view record) {
  if (std::ranges::all_of(record, [](char c) { return c >= ' ' && c <= '~'; })) return true;
  return record.find('\n') == std::string_view::npos && PrintableLines(record) == record;
}

std::string RecordJson(const client::RecordBatch& batch, size_t index) {
  const std::string& record = batch.records[index];
  nlohmann::ordered_json line;
  line["position"] = batch.position + index;
  line["time"] = nullptr;
  if (const std::optional<absl::Time>& time = batch.times[index]) {
    line["time"] = UtcText(*time, 6);
  }
  if (IsUtf8(record)) {
    line["text"] = record;
  } else {
    line["base64"] = absl::Base64Escape(record);
  }
  return PrintableLines(JsonText(line));
}

bool IsOutputClosed() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return poll(&output, 1, 0) > 0;
}

absl::Status OutputError() {
  return absl::UnknownError(Text("cannot write the output: ", std::strerror(errno)));
}

// CANCELLED: a signal has come, or the pipe is closed.
absl::Status WriteOutput(std::string_view bytes) {
  while (!bytes.empty()) {
    if (InterruptingSignal() != 0) return absl::CancelledError("interrupted");
    const ssize_t count = write(STDOUT_FILENO, bytes.data(), bytes.size());
    if (count >= 0) {
      bytes.remove_prefix(count);
    } else if (errno == EAGAIN) {
      pollfd writable{STDOUT_FILENO, POLLOUT, 0};
      poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return errno == EPIPE ? absl::CancelledError("the output was closed") : OutputError();
    }
  }
  return absl::OkStatus();
}

class RecordPrinter {
 public:
  explicit RecordPrinter(RecordFormat format) : format_(format) {}

  // The position after the last record that was written completely; 0 before the first.
  uint64_t written() const { return written_; }

  // A pipe takes PIPE_BUF bytes whole or not at all, so a signal cuts no shorter line.
  absl::Status Print(const client::RecordBatch& batch, size_t count) {
    std::string lines;
    uint64_t position = batch.position;
    for (size_t index = 0; index < count; ++index) {
      const size_t before = lines.size();
      Format(batch, index, &lines);
      if (lines.size() > PIPE_BUF && before > 0) RETURN_IF_ERROR(Write(&lines, before, position));
      ++position;
    }
    return Write(&lines, lines.size(), position);
  }

 private:
  void Format(const client::RecordBatch& batch, size_t index, std::string* lines) {
    const std::string& record = batch.records[index];
    if (format_ == RecordFormat::kJson) {
      *lines += RecordJson(batch, index);
    } else if (format_ == RecordFormat::kBinary || IsLineOfText(record)) {
      *lines += record;
    } else {
      *lines += Printable(record);
      if (!std::exchange(has_warned_, true)) {
        std::cerr << "sextant: record " << batch.position + index
                  << " is not a line of text. Such records are "
                  << "printed with escapes; --output json prints them exactly.\n";
      }
    }
    *lines += '\n';
  }

  absl::Status Write(std::string* lines, size_t bytes, uint64_t end) {
    RETURN_IF_ERROR(WriteOutput(std::string_view(*lines).substr(0, bytes)));
    lines->erase(0, bytes);
    written_ = end;
    return absl::OkStatus();
  }

  const RecordFormat format_;
  uint64_t written_ = 0;
  bool has_warned_ = false;
};

// Does nothing if the cursor's name is empty.
class OutputCursor {
 public:
  OutputCursor(client::RecordLogs* logs, std::string log, std::string name)
      : logs_(logs), log_(std::move(log)), name_(std::move(name)) {}

  // Stores it where it is. A user who may not move it then learns so before anything is printed.
  absl::Status Begin() {
    if (name_.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const client::LogFacts log, logs_->Describe(log_));
    const auto cursor = std::ranges::find(log.cursors, name_, &client::LogFacts::Cursor::name);
    position_ = cursor == log.cursors.end() ? log.start : cursor->position;
    return logs_->SetCursor(log_, name_, position_);
  }

  void SetHistory(std::string history) { history_ = std::move(history); }
  bool IsDue() const { return absl::Now() >= due_; }

  absl::Status MoveTo(uint64_t position) {
    // What a closed pipe still holds has reached nobody.
    if (name_.empty() || position <= position_ || IsOutputClosed()) return absl::OkStatus();
    position_ = position;
    due_ = absl::Now() + kCursorPeriod;
    // Pipes and terminals cannot be synced.
    if (fdatasync(STDOUT_FILENO) != 0 && errno != EINVAL && errno != EROFS) return OutputError();
    return logs_->SetCursor(log_, name_, position, {.history = history_});
  }

 private:
  client::RecordLogs* const logs_;
  const std::string log_, name_;
  uint64_t position_ = 0;
  std::string history_;  // of the last batch
  run::Deadline due_ = absl::Now() + kCursorPeriod;
};

absl::Status CopyRecords(client::RecordReader* reader, uint64_t limit, RecordPrinter* printer,
                         OutputCursor* cursor) {
  while (limit > 0) {
    ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
    if (batch.records.empty()) break;
    const size_t count = std::min<uint64_t>(batch.records.size(), limit);
    limit -= count;
    cursor->SetHistory(batch.history);
    RETURN_IF_ERROR(printer->Print(batch, count));
    if (printer->written() == batch.end || cursor->IsDue()) {
      RETURN_IF_ERROR(cursor->MoveTo(printer->written()));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status PrintRecords(client::RecordLogs* logs, const std::string& log,
                          const RecordPrintOptions& options) {
  OutputCursor cursor(logs, log, options.read.cursor);
  RETURN_IF_ERROR(cursor.Begin());
  CatchInterruptions();
  const std::unique_ptr<client::RecordReader> reader = logs->Read(log, options.read);
  run::PeriodicTask watch;
  watch.Start("log-output", [&reader] {
    if (InterruptingSignal() != 0 || IsOutputClosed()) reader->Cancel();
    return kOutputWatchPeriod;
  });
  RecordPrinter printer(options.format);
  absl::Status status = CopyRecords(reader.get(), options.limit, &printer, &cursor);
  if (absl::IsCancelled(status)) status = absl::OkStatus();
  // A second wait for the cluster would be in vain, too.
  if (!absl::IsUnavailable(status)) status.Update(cursor.MoveTo(printer.written()));
  return status;
}

}  // namespace sextant::cli
