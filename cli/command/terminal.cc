// See terminal.h.
#include "cli/command/terminal.h"

#include <unistd.h>

#include <cstdio>
#include <iostream>
#include <mutex>
#include <streambuf>
#include <string>
#include <utility>

#include "common/base/printable.h"

namespace sextant::cli {
namespace {

constexpr char kEraseLine[] = "\r\x1b[K";

// Thread-safe, as the standard streams are.
class EscapingBuffer final : public std::streambuf {
 public:
  explicit EscapingBuffer(std::FILE* file) : file_(file) {}

 private:
  std::streamsize xsputn(const char* data, std::streamsize size) override {
    std::lock_guard lock(mutex_);
    pending_.append(data, size);
    const size_t complete = CompleteUtf8Length(pending_);
    const std::string shown = PrintableLines(std::string_view(pending_).substr(0, complete));
    pending_.erase(0, complete);
    return std::fwrite(shown.data(), 1, shown.size(), file_) == shown.size() ? size : 0;
  }
  int_type overflow(int_type c) override {
    if (c == traits_type::eof()) return traits_type::not_eof(c);
    const char byte = traits_type::to_char_type(c);
    return xsputn(&byte, 1) == 1 ? c : traits_type::eof();
  }
  int sync() override { return std::fflush(file_); }

  std::FILE* const file_;
  std::mutex mutex_;
  std::string pending_;  // the first bytes of a character that is split between two writes
};

}  // namespace

void EscapeStandardStreams() {
  // Never destroyed, because the streams are flushed at exit.
  static auto* const output = new EscapingBuffer(stdout);
  static auto* const errors = new EscapingBuffer(stderr);
  std::cout.rdbuf(output);
  std::cerr.rdbuf(errors);
}

bool WriteUnescaped(std::string_view text) {
  const size_t written = std::fwrite(text.data(), 1, text.size(), stdout);
  return std::fflush(stdout) == 0 && written == text.size();
}

ProgressLine::ProgressLine() : is_terminal_(isatty(STDERR_FILENO) == 1) {}

void ProgressLine::Show(std::string_view text) {
  is_shown_ = is_terminal_;
  std::clog << (is_terminal_ ? kEraseLine + Printable(text) : Printable(text) + "\n") << std::flush;
}

void ProgressLine::Clear() {
  if (std::exchange(is_shown_, false)) std::clog << kEraseLine << std::flush;
}

}  // namespace sextant::cli
