// TextDecoder: the bytes of a file as UTF-8, or why they are no text.
//
// UTF-8 and UTF-16 are told by the mark at the start that Windows programs write. Nothing is
// guessed: UTF-8 without a mark is what everything else is taken for.
#pragma once

#include <iconv.h>

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace sextant::cli {

class TextDecoder {
 public:
  explicit TextDecoder(std::string file) : file_(std::move(file)) {}  // its name, for messages
  ~TextDecoder();
  TextDecoder(const TextDecoder&) = delete;
  TextDecoder& operator=(const TextDecoder&) = delete;

  // Appends what the next bytes of the file mean. INVALID_ARGUMENT: it is no text; what to do.
  absl::Status Decode(std::string_view bytes, std::string* text);
  bool is_inside_character() const { return !rest_.empty(); }

 private:
  absl::Status Recognize(std::string_view* bytes);
  absl::Status Convert(std::string_view bytes, std::string* text);

  const std::string file_;
  bool is_at_start_ = true;
  uint64_t lines_ = 0;
  iconv_t utf16_ = nullptr;
  std::string rest_;  // of a character that the next bytes go on with
};

// What is wrong with text that is not UTF-8, and what to do.
std::string HowToConvert(const std::string& file);

}  // namespace sextant::cli
