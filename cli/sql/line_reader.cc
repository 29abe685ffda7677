// LineReader over read(2) and poll(2).
#include "cli/sql/line_reader.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/base/text.h"

namespace sextant::cli {

bool LineReader::Fill() {
  buffer_.erase(0, at_);
  at_ = 0;
  char chunk[64 * 1024];
  ssize_t count = 0;
  do {
    count = read(fd_, chunk, sizeof chunk);
  } while (count < 0 && errno == EINTR);
  if (count < 0)
    status_ = absl::UnavailableError(Text("cannot read input: ", std::strerror(errno)));
  if (count > 0) {
    bytes_read_ += static_cast<uint64_t>(count);
    status_ = decoder_.Decode({chunk, static_cast<size_t>(count)}, &buffer_);
    if (!status_.ok()) buffer_.clear();
  }
  is_at_end_ = count <= 0 || !status_.ok();
  return !is_at_end_;
}

bool LineReader::Next(std::string* line) {
  size_t searched = at_;
  while (true) {
    const size_t end = buffer_.find('\n', searched);
    if (end != std::string::npos) {
      line->assign(buffer_, at_, end + 1 - at_);
      at_ = end + 1;
      return true;
    }
    searched = buffer_.size() - at_;
    if (is_at_end_ || !Fill()) break;
  }
  line->assign(buffer_, at_);
  at_ = buffer_.size();
  return !line->empty();
}

bool LineReader::HasMoreNow() {
  if (is_at_end_ || buffer_.find('\n', at_) != std::string::npos) return true;
  pollfd entry{fd_, POLLIN, 0};
  return poll(&entry, 1, 0) != 0;
}

}  // namespace sextant::cli
