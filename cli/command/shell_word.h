// Quotes the words of a command that is printed for the user to run.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"

namespace sextant::cli {

inline std::string ShellWord(const std::string& word) {
  const bool is_plain = std::ranges::all_of(word, [](char c) {
    return absl::ascii_isalnum(c) || std::string_view("_-=./:,").find(c) != std::string_view::npos;
  });
  return is_plain ? word : Text("'", absl::StrReplaceAll(word, {{"'", "'\\''"}}), "'");
}

}  // namespace sextant::cli
