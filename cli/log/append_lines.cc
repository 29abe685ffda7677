// See append_lines.h.
#include "cli/log/append_lines.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <deque>
#include <functional>
#include <iostream>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "cli/command/terminal.h"
#include "cli/log/interruption.h"
#include "cli/log/line_records.h"
#include "client/errors.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/deadline.h"

namespace sextant::cli {
namespace {

constexpr size_t kInputChunkBytes = 64 << 10;  // the lines of one chunk are one append
constexpr int kIdleInputMs = 200;

struct LineInput {
  file::File file;  // not open for standard input
  std::string name;
  bool is_binary = false;
  std::optional<uint64_t> size;  // of a regular file, from its offset on

  int fd() const { return file.is_open() ? file.fd() : STDIN_FILENO; }
};

absl::Status UnreadableInput(const std::string& name, int error) {
  return absl::InvalidArgumentError(Text("cannot read ", name, ": ", std::strerror(error)));
}

absl::StatusOr<LineInput> OpenLineInput(const std::string& path, bool is_binary) {
  LineInput input;
  input.name = path == "-" ? "standard input" : path;
  input.is_binary = is_binary;
  if (path != "-") {
    absl::StatusOr<file::File> file = file::File::Open(path, O_RDONLY);
    if (!file.ok()) return absl::InvalidArgumentError(file.status().message());
    input.file = *std::move(file);
  }
  struct stat facts {};
  if (fstat(input.fd(), &facts) != 0) return UnreadableInput(input.name, errno);
  if (S_ISDIR(facts.st_mode)) return UnreadableInput(input.name, EISDIR);
  if (S_ISREG(facts.st_mode)) input.size = facts.st_size - lseek(input.fd(), 0, SEEK_CUR);
  return input;
}

// One line on a terminal, unless the user types the input there.
class InputProgress {
 public:
  explicit InputProgress(const LineInput& input)
      : is_shown_(isatty(STDERR_FILENO) == 1 && isatty(input.fd()) != 1),
        size_(input.size.value_or(0)) {}

  void Show(uint64_t lines, const char* state, uint64_t bytes) {
    if (!is_shown_ || absl::Now() < next_) return;
    next_ = absl::Now() + absl::Milliseconds(kIdleInputMs);
    line_.Show(Text(Counted(lines, "line ", "lines "), state, ", ", SizeText(bytes), " read",
                    size_ > 0 ? Text(" (", 100 * bytes / size_, " %)") : ""));
  }

 private:
  const bool is_shown_;
  const uint64_t size_;
  run::Deadline next_ = absl::Now() + absl::Milliseconds(kIdleInputMs);
  ProgressLine line_;
};

// Gets the lines that have just been completed, and the bytes read so far. While the input is idle,
// it is called without lines. It returns false to end the reading.
using TakeLines = std::function<bool(const client::RecordAppend& lines, uint64_t bytes)>;

absl::Status ReadLines(const LineInput& input, const TakeLines& take) {
  LineRecords splitter(input.name, input.is_binary);
  std::string chunk(kInputChunkBytes, '\0');
  client::RecordAppend lines;
  for (uint64_t bytes = 0;; lines.records.clear()) {
    pollfd readable{input.fd(), POLLIN, 0};
    const bool is_ready = poll(&readable, 1, kIdleInputMs) > 0;
    const ssize_t count = is_ready ? read(input.fd(), chunk.data(), chunk.size()) : -1;
    // Ctrl-C also ends the program that feeds the pipe, perhaps in the middle of a line.
    if (InterruptingSignal() != 0) return absl::CancelledError("interrupted");
    if (is_ready && count < 0 && errno != EAGAIN) return UnreadableInput(input.name, errno);
    absl::Status status;
    if (count == 0) status = splitter.Finish(&lines.records);
    if (count > 0) {
      bytes += count;
      status = splitter.Add(std::string_view(chunk.data(), count), &lines.records);
    }
    if (!take(lines, bytes) || !status.ok() || count == 0) return status;
  }
}

absl::Status CheckLines(const LineInput& input) {
  const off_t offset = lseek(input.fd(), 0, SEEK_CUR);
  InputProgress progress(input);
  uint64_t checked = 0;
  RETURN_IF_ERROR(ReadLines(input, [&](const client::RecordAppend& lines, uint64_t bytes) {
    checked += lines.records.size();
    progress.Show(checked, "checked", bytes);
    return true;
  }));
  if (lseek(input.fd(), offset, SEEK_SET) != offset) return UnreadableInput(input.name, errno);
  return absl::OkStatus();
}

// Keeps lines until they are durable, so that a new producer can send them if a shared log has
// forgotten this one.
class LineSender {
 public:
  using Writer = std::unique_ptr<client::RecordWriter>;

  // `shared_in` is null unless the log is shared.
  LineSender(Writer writer, client::RecordLogs* shared_in, std::string log)
      : shared_in_(shared_in), log_(std::move(log)), writer_(std::move(writer)) {}

  AppendedLines Run(const LineInput& input) {
    const uint64_t position = writer_->end();
    InputProgress progress(input);
    const absl::Status read = ReadLines(input, [&](const auto& lines, uint64_t bytes) {
      progress.Show(durable_, "durable", bytes);
      DropDurable();
      if (!lines.records.empty()) Send(kept_.emplace_back(lines));
      return !has_failed_ || Settle().ok();
    });
    absl::Status status = Settle();
    status.Update(read);
    return {status, writer_->term(), position, durable_, unknown_, shared_in_ != nullptr};
  }

 private:
  void Send(const client::RecordAppend& lines) {
    writer_->AppendAsync(lines, [this, count = lines.records.size()](const auto& answer) {
      if (answer.ok()) durable_ += count;
      if (client::IsOutcomeUnknown(answer.status())) unknown_ += count;
      if (!answer.ok()) has_failed_ = true;
    });
  }

  void DropDurable() {
    for (; dropped_ < durable_; kept_.pop_front()) dropped_ += kept_.front().records.size();
  }

  // Waits for all answers. A new producer would store a line of unknown outcome twice.
  absl::Status Settle() {
    if (!failure_.ok()) return failure_;
    failure_ = writer_->Flush();
    // The log withholds this advice from a producer whose records it has lost. Only the text tells
    // the two apart.
    const bool is_forgotten =
        client::IsFenced(failure_) && absl::StrContains(failure_.message(), "Join the log again");
    if (shared_in_ == nullptr || !is_forgotten || unknown_ > 0) return failure_;
    absl::StatusOr<Writer> joined = shared_in_->Join(log_);
    if (!joined.ok()) return failure_;
    std::cerr << "note: log " << log_ << " no longer knew this producer after line " << durable_
              << ", so it has joined again\n";
    writer_ = *std::move(joined);
    has_failed_ = false;
    DropDurable();
    for (const client::RecordAppend& lines : kept_) Send(lines);
    return failure_ = writer_->Flush();
  }

  client::RecordLogs* const shared_in_;
  const std::string log_;
  std::deque<client::RecordAppend> kept_;
  uint64_t dropped_ = 0;  // This many lines precede those that are kept.
  absl::Status failure_;
  std::atomic<uint64_t> durable_ = 0, unknown_ = 0;
  std::atomic<bool> has_failed_ = false;
  Writer writer_;  // It is last, because its callbacks use the counters.
};

absl::StatusOr<AppendedLines> OpenAndSend(client::RecordLogs* logs, const std::string& log,
                                          const LineAppendOptions& options) {
  ASSIGN_OR_RETURN(const LineInput input, OpenLineInput(options.path, options.is_binary));
  if (input.size.has_value()) RETURN_IF_ERROR(CheckLines(input));
  auto writer = options.is_shared ? logs->Join(log) : logs->Open(log, options.open);
  const bool exists_as_shared = absl::IsAlreadyExists(writer.status()) && !options.is_shared &&
                                !options.open.replaces.has_value();
  if (exists_as_shared) writer = logs->Join(log);
  RETURN_IF_ERROR(writer.status());
  CatchInterruptions();
  const bool is_shared = options.is_shared || exists_as_shared;
  return LineSender(*std::move(writer), is_shared ? logs : nullptr, log).Run(input);
}

}  // namespace

AppendedLines AppendLines(client::RecordLogs* logs, const std::string& log,
                          const LineAppendOptions& options) {
  const absl::StatusOr<AppendedLines> appended = OpenAndSend(logs, log, options);
  return appended.ok() ? *appended : AppendedLines{appended.status(), std::nullopt};
}

}  // namespace sextant::cli
