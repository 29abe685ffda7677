// See server_log.h.
#include "agent/server/server_log.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "common/base/printable.h"
#include "common/process/process.h"
#include "common/rpc/log_queue.h"

namespace sextant::fleet {

std::string LastLine(const std::string& path, uint64_t begin) {
  constexpr uint64_t kTailBytes = 1000;
  std::ifstream log(path);
  log.seekg(
      static_cast<std::streamoff>(std::max(begin + kTailBytes, cli::SizeOfLog(path)) - kTailBytes));
  std::string last;
  for (std::string line; std::getline(log, line);) {
    if (!line.empty()) last = line;
  }
  return Printable(last);
}

// The server appends to its open file, so that file is emptied instead of renamed.
void RotateLog(const std::string& path) {
  constexpr uint64_t kMaxLogBytes = 64ull << 20;
  if (cli::SizeOfLog(path) < kMaxLogBytes) return;
  std::error_code ignored;  // on a full disk the older half is lost
  std::filesystem::copy_file(path, path + ".1", std::filesystem::copy_options::overwrite_existing,
                             ignored);
  std::filesystem::resize_file(path, 0, ignored);
}

void ForwardLog(const std::string& path, uint64_t* offset) {
  const uint64_t size = cli::SizeOfLog(path);
  if (size < *offset) *offset = 0;  // The file was rotated.
  std::ifstream log(path);
  log.seekg(static_cast<std::streamoff>(*offset));
  for (std::string line; *offset < size && std::getline(log, line) && !log.eof();) {
    *offset += line.size() + 1;
    rpc::StandardErrorQueue().Add(line + "\n");
  }
}

}  // namespace sextant::fleet
