// Escaping of untrusted text.
#include "common/base/printable.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "common/json/json_text.h"

namespace sextant {
namespace {

TEST(Printable, EscapesControlsAndKeepsText) {
  const std::string text = "gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80 C:\\dir";
  EXPECT_EQ(Printable(text), text);
  EXPECT_EQ(Printable("a\x1b[2J\a\r\n\t\x7f"), "a\\x1b[2J\\x07\\r\\n\\t\\u007f");
  EXPECT_EQ(Printable(std::string(1, '\0')), "\\x00");
  EXPECT_EQ(Printable("\xc2\x9b"), "\\u009b");
  EXPECT_EQ(Printable(std::string{'\xe2', '\x80', '\xae'}), "\\u202e");
  EXPECT_EQ(PrintableLines("a\n\tb\r\x1b"), "a\n\tb\\r\\x1b");
}

TEST(Printable, EscapesMalformedUtf8ByteByByte) {
  EXPECT_EQ(Printable("\x9b"), "\\x9b");
  EXPECT_EQ(Printable("\xc0\x9b"), "\\xc0\\x9b") << "an overlong ESC";
  EXPECT_EQ(Printable("\xed\xa0\x80"), "\\xed\\xa0\\x80") << "a surrogate";
  EXPECT_EQ(Printable("\xe2\x1b["), "\\xe2\\x1b[");
  EXPECT_EQ(Printable("\xf8\x90\x80\x80"), "\\xf8\\x90\\x80\\x80");
  EXPECT_EQ(Printable("\xe2\x82"), "\\xe2\\x82");
}

TEST(Printable, ASecondPassChangesNothing) {
  for (int pair = 0; pair < 0x10000; ++pair) {
    const std::string shown =
        Printable(std::string{static_cast<char>(pair >> 8), static_cast<char>(pair)});
    ASSERT_EQ(Printable(shown), shown) << pair;
  }
}

TEST(Printable, JsonKeepsItsValue) {
  const nlohmann::json value = {{"name", "a\x1b\n\x7f\xc2\x9b\\"}};
  const std::string shown = PrintableLines(JsonText(value, 2));
  EXPECT_EQ(shown.find("\xc2\x9b"), std::string::npos);
  EXPECT_EQ(ParseJson(shown), value);
}

TEST(Printable, FindsAnIncompleteLastCharacter) {
  EXPECT_EQ(CompleteUtf8Length(""), 0u);
  EXPECT_EQ(CompleteUtf8Length("a\xf0\x9f\x98"), 1u);
  EXPECT_EQ(CompleteUtf8Length("a\xf0\x9f\x98\x80"), 5u);
  EXPECT_EQ(CompleteUtf8Length("a\xc3"), 1u);
  EXPECT_EQ(CompleteUtf8Length("a\x80"), 2u);
}

}  // namespace
}  // namespace sextant
