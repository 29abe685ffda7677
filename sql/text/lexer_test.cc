// The tokens of SQLite's SQL. tests/fuzz/sql_text_target.cc compares them with SQLite's own.
#include "sql/text/lexer.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace sextant::sql {
namespace {

// Each token that is not blank as a letter for its kind, and its text.
std::string Tokens(std::string_view sql) {
  constexpr std::string_view kLetters = "   wqsbnpy!";
  std::string tokens;
  Lexer lexer(sql);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (!tokens.empty()) tokens += ' ';
    tokens += kLetters[token.kind];
    tokens += token.text;
  }
  return tokens;
}

TEST(Lexer, QuotesAndComments) {
  EXPECT_EQ(Tokens("'a''b' \"c\"\"\" `d` [it's] x'00' X''"),
            "s'a''b' q\"c\"\"\" q`d` q[it's] bx'00' bX''");
  EXPECT_EQ(Tokens("a--'\nb/*/'*/c/**/-/"), "wa wb wc y- y/");
  EXPECT_EQ(Tokens("a 'b; c''"), "wa !'b; c''");
  EXPECT_TRUE(Lexer("/* a").NextRaw().is_unclosed);
  EXPECT_FALSE(Lexer("-- a").NextRaw().is_unclosed);
}

TEST(Lexer, NumbersAndParameters) {
  EXPECT_EQ(Tokens("1 1.5e-3 .5 1. 0xfF 1-2 t.c2 1x 1e"),
            "n1 n1.5e-3 n.5 n1. n0xfF n1 y- n2 wt y. wc2 !1x !1e");
  EXPECT_EQ(Tokens("? ?12a :a @b$ $c::d(';) a$b : $e( f)"),
            "p? p?12 wa p:a p@b$ p$c::d(';) wa$b !: !$e( wf y)");
}

TEST(Lexer, AByteOrderMarkIsBlankOnlyBeforeAToken) {
  EXPECT_EQ(Tokens("\xEF\xBB\xBFx \xEF\xBB\xBFy\xEF\xBB\xBF"), "wx wy\xEF\xBB\xBF");
}

TEST(Lexer, NothingIsReadAfterANul) {
  using std::string_literals::operator""s;
  EXPECT_EQ(Tokens("a --\0\nb"s), "wa !\0\nb"s);
  EXPECT_EQ(Tokens("'a\0' b"s), "!'a !\0' b"s);
}

TEST(Lexer, KeywordsAreWholeUnquotedWords) {
  Lexer lexer("--x\nsavepoint savepoints \"savepoint\"");
  EXPECT_TRUE(lexer.Take("SAVEPOINT"));
  EXPECT_FALSE(lexer.Take("SAVEPOINT"));
  EXPECT_EQ(lexer.Next().text, "savepoints");
  EXPECT_FALSE(lexer.Peek().Is("SAVEPOINT"));
  EXPECT_TRUE(lexer.Next().Unquoted().Is("SAVEPOINT"));
}

}  // namespace
}  // namespace sextant::sql
