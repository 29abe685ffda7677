// OutputFile: where output goes that does not go to the screen: a file, or a command that reads it.
#pragma once

#include <ext/stdio_filebuf.h>

#include <memory>
#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/process/system_command.h"

namespace sextant::cli {

class OutputFile {
 public:
  // `name` is a file, or | and a command. Only its owner can read the file: it may get a dump.
  static absl::StatusOr<std::unique_ptr<OutputFile>> Open(const std::string& name);
  ~OutputFile() { Close().IgnoreError(); }
  OutputFile(const OutputFile&) = delete;
  OutputFile& operator=(const OutputFile&) = delete;

  std::ostream& stream() { return stream_; }
  // Ends it, and waits for the command's end. UNAVAILABLE: the file has not taken everything.
  absl::Status Close();

 private:
  OutputFile(std::string name, int fd, std::unique_ptr<SystemCommand> command);

  const std::string name_;
  std::unique_ptr<SystemCommand> command_;  // null for a file
  __gnu_cxx::stdio_filebuf<char> buffer_;
  std::ostream stream_;
};

}  // namespace sextant::cli
