// See output_file.h.
#include "cli/sql/output_file.h"

#include <fcntl.h>

#include <cerrno>
#include <cstring>
#include <iostream>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"

namespace sextant::cli {

OutputFile::OutputFile(std::string name, int fd, std::unique_ptr<SystemCommand> command)
    : name_(std::move(name)),
      command_(std::move(command)),
      buffer_(fd, std::ios::out),
      stream_(&buffer_) {}

absl::StatusOr<std::unique_ptr<OutputFile>> OutputFile::Open(const std::string& name) {
  if (name.substr(0, 1) == "|") {
    std::cout.flush();  // the command writes there as well
    ASSIGN_OR_RETURN(auto command,
                     SystemCommand::Start(name.substr(1), SystemCommand::Pipe::kToIt));
    const int fd = command->TakeFd();
    return std::unique_ptr<OutputFile>(new OutputFile(name, fd, std::move(command)));
  }
  const int fd = open(name.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, file::kPrivate);
  if (fd < 0) return absl::UnavailableError(file::Error("write", name, errno).message());
  file::RestrictToOwner(name);  // if it existed
  return std::unique_ptr<OutputFile>(new OutputFile(name, fd, nullptr));
}

absl::Status OutputFile::Close() {
  if (!buffer_.is_open()) return absl::OkStatus();
  const bool has_all = buffer_.close() != nullptr && stream_.good();
  if (command_ != nullptr) {  // it may end before it has read everything, as `head` does
    command_->Wait();
    return absl::OkStatus();
  }
  if (has_all) return absl::OkStatus();
  return absl::UnavailableError(Text(name_, " did not accept all output: ", std::strerror(errno)));
}

}  // namespace sextant::cli
