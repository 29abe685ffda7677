// Canvas: lines of text with a colour for each part. Pure.
#pragma once

#include <string>

#include "common/base/printable.h"
#include "common/base/text.h"

namespace sextant::cli {

enum class Tone { kPlain, kGood, kWarning, kBad, kFaint, kBold };

// The output so far. All text passes through here and is escaped, whoever wrote it.
class Canvas {
 public:
  explicit Canvas(bool color) : color_(color) {}

  Canvas& Add(const std::string& text, Tone tone = Tone::kPlain) {
    const char* code = tone == Tone::kGood      ? "32"
                       : tone == Tone::kWarning ? "33"
                       : tone == Tone::kBad     ? "31"
                       : tone == Tone::kFaint   ? "2"
                                                : "1";
    const bool is_plain = !color_ || tone == Tone::kPlain;
    text_ += is_plain ? Printable(text) : Text("\x1b[", code, "m", Printable(text), "\x1b[0m");
    return *this;
  }
  void EndLine() { text_ += "\n"; }
  // A line that continues the one above it; nothing if `text` is empty.
  void AddNote(const std::string& text) {
    if (!text.empty()) Add("         " + text).EndLine();
  }
  const std::string& text() const { return text_; }

 private:
  const bool color_;
  std::string text_;
};

}  // namespace sextant::cli
