// The Unicode collations never change, and their functions agree with each other.
#include "sql/collation/unicode_text.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "sql/collation/names.h"

namespace sextant::sql {
namespace {

std::string EveryCharacter() {
  std::string text;
  for (char32_t code = 0; code < 0x110000;
       code += code < 0x30000 || code / 0x200 == 0x700 ? 1 : 97) {
    int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    text.push_back(static_cast<char>((more == 0 ? 0 : 0xff80U >> more) | code >> 6 * more));
    while (more-- > 0) text.push_back(static_cast<char>(0x80 | (code >> 6 * more & 0x3f)));
  }
  for (int byte = 0xff; byte >= 0x80; --byte) text += {static_cast<char>(byte), '.'};
  return text;
}

// If one of these sums changes, stored indexes and shards are wrong. Add a collation instead.
TEST(UnicodeTextTest, TheTablesAreFrozen) {
  const std::string all = EveryCharacter();
  const std::string folded = all.substr(0, 30'000) + all.substr(all.size() - 300);
  std::vector<std::string> sums;
  for (const Collation collation : kUnicodeCollations) {
    std::string& line = sums.emplace_back(SqliteName(collation));
    for (const std::string& result : {SortKey(all, collation), FoldedText(folded, collation),
                                      UpperCase(all, collation), LowerCase(all, collation)}) {
      line += " " + std::to_string(Crc32c(result));
    }
  }
  EXPECT_EQ(sums, (std::vector<std::string>{
                      "sextant_general_300 2429515839 1215705144 2886007120 1324702627",
                      "sextant_uca_400 4289857700 3251056434 2886007120 1324702627",
                      "sextant_uca_520 2086313953 341717570 4052040449 1193517006",
                      "sextant_uca_900 29297834 809540258 2988891120 1811702502"}));
}

std::string RandomPieces(Prng* prng, size_t kinds) {
  static const std::vector<std::string> kPieces = {
      "a",   "A", "ä", "s", "ß",  " ", " ", "\t",   "\u00a0", "\u0301",   std::string(1, '\0'),
      "я",   "Я", "😀", "😁", "漢", "%", "_", "\xc3", "\xa4",   "\xf0\x9f", "\xfe",
      "\xff"};
  std::string text;
  for (uint64_t left = prng->Next() % 4; left > 0; --left) text += kPieces[prng->Next() % kinds];
  return text;
}
constexpr size_t kCharacters = 18, kWithStrayBytes = 23;

int SignOf(int number) { return number < 0 ? -1 : number > 0 ? 1 : 0; }

TEST(UnicodeTextTest, KeysAndFoldedTextsAgreeWithTheOrder) {
  Prng prng(1);
  for (const Collation collation : kUnicodeCollations) {
    for (int round = 0; round < 10'000; ++round) {
      const std::string common = RandomPieces(&prng, kWithStrayBytes);
      const std::string a = common + RandomPieces(&prng, kWithStrayBytes);
      const std::string b = common + RandomPieces(&prng, kWithStrayBytes);
      const int order = CompareUnicode(a, b, collation);
      ASSERT_EQ(order, SignOf(SortKey(a, collation).compare(SortKey(b, collation))))
          << ::testing::PrintToString(std::vector{a, b});
      const auto trimmed = [collation](const std::string& text) {
        const std::string folded = FoldedText(text, collation);
        return folded.substr(0, folded.find_last_not_of(' ') + 1);
      };
      ASSERT_TRUE(order != 0 || trimmed(a) == trimmed(b))
          << ::testing::PrintToString(std::vector{a, b});
    }
    EXPECT_EQ(FoldedText("Ann@Example.COM ~_1", collation), "ann@example.com ~_1");
  }
}

TEST(UnicodeTextTest, TheRangeOfAPatternHoldsAllThatIsLikeIt) {
  Prng prng(2);
  for (const Collation collation : kUnicodeCollations) {
    int matches = 0;
    for (int round = 0; round < 20'000; ++round) {
      const std::string text = RandomPieces(&prng, kCharacters);
      const std::string pattern = RandomPieces(&prng, kCharacters) + (round % 2 == 0 ? "%" : "");
      if (!IsLike(text, pattern, "\\", collation)) continue;
      ++matches;
      const LikeRange range = RangeOfLike(pattern, "\\", collation);
      ASSERT_TRUE(CompareUnicode(range.low, text, collation) <= 0 &&
                  CompareUnicode(text, range.high, collation) <= 0)
          << ::testing::PrintToString(std::vector{text, pattern});
    }
    EXPECT_GT(matches, 1000);
    const LikeRange range = RangeOfLike("ä\\%b%c", "\\", collation);
    EXPECT_GT(CompareUnicode(range.low, "a%azzz", collation), 0);
    EXPECT_LT(CompareUnicode(range.high, "a%c", collation), 0);
  }
}

// Debian's MariaDB lacks this collation. These are the answers of MySQL 8.4.
TEST(UnicodeTextTest, TheNewestCollationMindsTrailingBlanksAndEmoji) {
  const auto order = [](const char* a, const char* b) {
    return CompareUnicode(a, b, Collation::kUca900);
  };
  EXPECT_EQ(order("Straße", "STRASSE"), 0);
  EXPECT_EQ(order("가", "\u1100\u1161"), 0);
  EXPECT_LT(order("a", "a "), 0);
  EXPECT_LT(order("😀", "😁"), 0);
  EXPECT_FALSE(IsLike("ß", "ss", "", Collation::kUca900));
}

}  // namespace
}  // namespace sextant::sql
