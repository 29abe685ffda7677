// See cursor.h.
#include "frontend/dialect/cursor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "frontend/dialect/tree.h"

namespace sextant::mysql {
namespace {

// Four for each pair of parentheses that the lexer allows.
constexpr int kMaxLevels = 4 * kMaxNesting;

}  // namespace

const Token& Cursor::Peek(size_t ahead) {
  while (ok() && ahead >= ahead_.size()) {
    if (!ahead_.empty() && ahead_.back().kind == Token::kEnd) return ahead_.back();
    const absl::StatusOr<Token> token = lexer_.Next();
    if (token.ok()) {
      ahead_.push_back(*token);
    } else {
      Fail(token.status());
    }
  }
  return ok() ? ahead_[ahead] : end_;
}

Token Cursor::Take() {
  const Token token = Peek();
  if (token.kind == Token::kEnd) return token;
  ahead_.pop_front();
  initial_ = '\0';
  ++taken_;
  const bool is_literal = token.kind == Token::kNumber || token.kind == Token::kText;
  if (is_literal && literals_.size() <= kMaxLiterals) literals_.push_back(token);
  has_order_ |= token.Is("ORDER");
  taken_end_ = token.end;
  Fail(trees_.Grow(sizeof(Expr)));
  return token;
}

size_t Cursor::MatchTokens(std::string_view words, size_t ahead) {
  if (const std::string_view next = Peek().text; !next.empty())
    initial_ = absl::ascii_toupper(next[0]);
  for (size_t count = 0;; ++count) {
    const Token& token = Peek(ahead + count);
    const size_t size = token.text.size();
    if (size > words.size() || (size < words.size() && words[size] != ' ')) return 0;
    const std::string_view word = words.substr(0, size);
    if (!token.Is(word) && !token.IsSymbol(word)) return 0;
    if (size == words.size()) return count + 1;
    words.remove_prefix(size + 1);
  }
}

bool Cursor::IsAny(std::initializer_list<std::string_view> choices) {
  return std::any_of(choices.begin(), choices.end(), [this](auto words) { return Is(words); });
}

bool Cursor::Accept(std::string_view words) {
  const size_t count = Match(words, 0);
  for (size_t i = 0; i < count; ++i) Take();
  return count > 0;
}

std::string_view Cursor::AcceptAny(std::initializer_list<std::string_view> choices) {
  for (const std::string_view words : choices) {
    if (Accept(words)) return words;
  }
  return {};
}

void Cursor::Expect(std::string_view words) {
  if (!Accept(words)) FailExpected(words);
}

void Cursor::ExpectEnd() {
  if (!AtEnd()) FailExpected("the end of the statement");
}

std::string_view Cursor::ExpectName() {
  const Token& token = Peek();
  const bool is_text = token.kind == Token::kText && token.text.find('\0') == std::string::npos;
  if (!token.IsName() && !is_text) FailExpected("a name");
  return Take().text;
}

void Cursor::FailUnknownDatabase(std::string_view name) {
  Fail(absl::FailedPreconditionError(
      Text("Unknown database '", name, "': this connection has only ", database_)));
}

void Cursor::ExpectOwnDatabase() {
  const std::string_view name = ExpectName();
  if (!EqualsIgnoringCase(name, database_)) FailUnknownDatabase(name);
}

void Cursor::ResolveDatabase(size_t ahead) {
  if (database_ == kMainDatabase || !Peek(ahead).IsName() || !Is(".", ahead + 1)) return;
  std::string_view& name = ahead_[ahead].text;
  if (EqualsIgnoringCase(name, kMainDatabase)) FailUnknownDatabase(name);
  if (EqualsIgnoringCase(name, database_)) name = kMainDatabase;
}

std::string_view Cursor::ExpectTableName() {
  if (!Is(".", 1)) return ExpectName();
  ExpectOwnDatabase();
  Expect(".");
  return ExpectName();
}

std::vector<std::string_view> Cursor::ExpectNames() {
  std::vector<std::string_view> names;
  Expect("(");
  do {
    names.push_back(ExpectName());
  } while (Accept(","));
  Expect(")");
  return names;
}

Tokens Cursor::Rest() {
  Tokens tokens;
  while (!AtEnd()) tokens.push_back(Take());
  return tokens;
}

bool Cursor::AcceptSemicolon() {
  if (!AtEnd() || Peek().text.empty()) return false;
  taken_end_ = Peek().end;
  ahead_.pop_front();
  initial_ = '\0';
  return true;
}

void Cursor::Fail(absl::Status status) {
  if (ok()) status_ = std::move(status);
}

void Cursor::FailExpected(std::string_view what) {
  constexpr size_t kMaxShownBytes = 80;
  const Token& token = Peek();
  std::string_view near = source_.substr(token.begin, token.end - token.begin);
  if (near.size() > kMaxShownBytes || token.kind == Token::kBlob) near = "a literal";
  Fail(absl::InvalidArgumentError(
      near.empty() ? Text("incomplete input: syntax error, expected ", what)
                   : Text("near \"", near, "\": syntax error, expected ", what)));
}

void Cursor::Refuse(std::string_view what, std::string_view advice) {
  Fail(absl::UnimplementedError(Text(what, " is not supported: ", advice)));
}

std::string_view Cursor::SourceFrom(size_t offset) const {
  return offset < taken_end_ ? source_.substr(offset, taken_end_ - offset) : std::string_view();
}

std::string Cursor::SourceWithoutBlobs() const {
  std::string text;
  const char* next = source_.data();
  for (const std::string_view blob : bound_blobs_) {
    text.append(next, blob.data()).append(" CAST(? AS BINARY) ");
    next = blob.data() + blob.size();
  }
  return text.append(next, unread().data());
}

std::string_view Cursor::Keep(std::string text) {
  const absl::StatusOr<std::string*> kept = memory_.Keep(std::move(text));
  Fail(kept.status());
  return kept.ok() ? **kept : std::string_view();
}

size_t Cursor::AddHidden(Hidden hidden) {
  Fail(memory_.Reserve(BytesOf(hidden)));
  hidden.position = parameters_ + hidden_.size();
  return hidden_.emplace_back(std::move(hidden)).position;
}

Cursor::Level::Level(Cursor& cursor) : cursor_(cursor) {
  if (++cursor_.depth_ <= kMaxLevels) return;
  cursor_.Fail(absl::InvalidArgumentError(
      "parser stack overflow: the statement is nested too deeply; simplify it"));
}

}  // namespace sextant::mysql
