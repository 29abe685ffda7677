// See text_decoder.h.
#include "cli/sql/text_decoder.h"

#include <algorithm>
#include <cerrno>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {

TextDecoder::~TextDecoder() {
  if (utf16_ != nullptr) iconv_close(utf16_);
}

absl::Status TextDecoder::Recognize(std::string_view* bytes) {
  const std::string_view start = bytes->substr(0, 2);
  if (bytes->starts_with("SQLite format 3")) {
    return absl::InvalidArgumentError(
        Text(file_, " is an SQLite database, not text: .restore loads it"));
  }
  if (bytes->starts_with("\xef\xbb\xbf")) {
    bytes->remove_prefix(3);
    return absl::OkStatus();
  }
  if (start == "\xff\xfe" || start == "\xfe\xff") {
    bytes->remove_prefix(2);
    utf16_ = iconv_open("UTF-8", start[0] == '\xff' ? "UTF-16LE" : "UTF-16BE");
    if (utf16_ != iconv_t(-1)) return absl::OkStatus();
    utf16_ = nullptr;
    return absl::InvalidArgumentError(Text(file_, " is UTF-16: convert it to UTF-8"));
  }
  if (start.size() == 2 && (start[0] == '\0') != (start[1] == '\0')) {
    return absl::InvalidArgumentError(
        Text(file_, " looks like UTF-16 without a byte order mark: convert it with iconv -f UTF-16",
             start[0] == '\0' ? "BE" : "LE", " -t UTF-8 ", file_));
  }
  return absl::OkStatus();
}

absl::Status TextDecoder::Convert(std::string_view bytes, std::string* text) {
  rest_ += bytes;
  char* in = rest_.data();
  size_t in_size = rest_.size();
  while (in_size > 0) {
    char buffer[4096];
    char* out = buffer;
    size_t out_size = sizeof buffer;
    const bool is_done = iconv(utf16_, &in, &in_size, &out, &out_size) != size_t(-1);
    const int error = errno;
    text->append(buffer, out);
    if (is_done || error == EINVAL) break;  // all, or all but half a character
    if (error != E2BIG) {
      return absl::InvalidArgumentError(Text(file_, " begins as UTF-16, but is not valid UTF-16"));
    }
  }
  rest_.erase(0, rest_.size() - in_size);
  return absl::OkStatus();
}

absl::Status TextDecoder::Decode(std::string_view bytes, std::string* text) {
  if (is_at_start_) RETURN_IF_ERROR(Recognize(&bytes));
  is_at_start_ = false;
  const size_t before = text->size();
  if (utf16_ != nullptr) {
    RETURN_IF_ERROR(Convert(bytes, text));
  } else {
    text->append(bytes);
  }
  const size_t nul = text->find('\0', before);
  const auto end = nul == std::string::npos ? text->end() : text->begin() + static_cast<long>(nul);
  lines_ += static_cast<uint64_t>(std::count(text->begin() + static_cast<long>(before), end, '\n'));
  if (nul == std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError(Text(file_, " is not a text file: line ", lines_ + 1,
                                         " has a NUL byte (tr -d '\\0' removes them)"));
}

std::string HowToConvert(const std::string& file) {
  const bool is_word =
      file.find_first_of(" '\"|") == std::string::npos;  // no command, nor a phrase
  return Text("is not valid UTF-8. If the file is Windows-1252, convert it: iconv -f WINDOWS-1252 ",
              "-t UTF-8", is_word ? Text(" ", file, " > ", file, ".utf8") : "");
}

}  // namespace sextant::cli
