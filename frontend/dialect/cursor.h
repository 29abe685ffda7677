// Cursor: the tokens of one statement, read as a parser asks for them.
//
// The first error sticks: from then on every token is kEnd, so loops end by themselves, and a
// parser checks status() once, when it is done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/base/database.h"
#include "frontend/dialect/lexer.h"
#include "frontend/dialect/tokens.h"

namespace sextant::mysql {

// Tokens and trees refer to the source and to the cursor, which must outlive them.
class Cursor {
 public:
  // `database`: the client's name for what SQLite calls main. It outlives the cursor.
  explicit Cursor(std::string_view source, std::string_view database = kMainDatabase)
      : source_(source), database_(database), lexer_(source, &memory_) {}
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  // kEnd at a semicolon, at the end of the source, and after an error.
  const Token& Peek(size_t ahead = 0);
  Token Take();
  bool AtEnd() { return Peek().kind == Token::kEnd; }

  // `words`: keywords in upper case or symbols, separated by blanks, such as "NOT NULL" or "(".
  bool Is(std::string_view words, size_t ahead = 0) { return Match(words, ahead) > 0; }
  bool IsAny(std::initializer_list<std::string_view> choices);
  bool Accept(std::string_view words);
  // The choice that was taken, or an empty text.
  std::string_view AcceptAny(std::initializer_list<std::string_view> choices);
  void Expect(std::string_view words);
  void ExpectEnd();
  // Any word, reserved or not, or a name in backticks or quotes.
  std::string_view ExpectName();
  std::string_view database() const { return database_; }
  // A name that must be that one. FAILED_PRECONDITION: it is another.
  void ExpectOwnDatabase();
  // If that token names a database, as in `shop.orders`, it becomes SQLite's name for it.
  void ResolveDatabase(size_t ahead = 0);
  // [database.]name. FAILED_PRECONDITION: another database.
  std::string_view ExpectTableName();
  // (a, b)
  std::vector<std::string_view> ExpectNames();
  // All tokens up to the end of the statement.
  Tokens Rest();
  // Goes on behind the semicolon that is next, as in the body of a trigger.
  bool AcceptSemicolon();

  void Fail(absl::Status status);
  // INVALID_ARGUMENT: near "next token": syntax error, expected `what`.
  void FailExpected(std::string_view what);
  // UNIMPLEMENTED: `what` is not supported: `advice`.
  void Refuse(std::string_view what, std::string_view advice);
  bool ok() const { return status_.ok(); }
  const absl::Status& status() const { return status_; }

  // Where the next token begins.
  size_t offset() { return Peek().begin; }
  // The source from that offset to the end of the last token that was taken.
  std::string_view SourceFrom(size_t offset) const;
  // The BLOB from that offset on, which was taken last, is bound when the statement runs.
  void NoteBoundBlob(size_t offset) { bound_blobs_.push_back(SourceFrom(offset)); }
  // The source of the whole statement, once AtEnd().
  std::string_view WholeSource() const { return source_.substr(0, lexer_.offset()); }
  // The same, with parameters in place of those BLOBs.
  std::string SourceWithoutBlobs() const;
  // The source behind the statement, once AtEnd().
  std::string_view unread() const { return source_.substr(lexer_.offset()); }

  // A text that lives as long as the cursor.
  std::string_view Keep(std::string text);
  // Each token that is taken reserves memory for a node of the tree. This returns it, when the
  // trees so far are destroyed.
  void ReleaseTrees() { trees_.Set(0); }
  // Whether so few tokens were taken that their whole tree may be kept.
  bool is_short() const { return taken_ <= kMaxShortTokens; }
  // The numbers and strings that were taken. None if they are too many to be bound.
  std::span<const Token> literals() const {
    return is_short() && literals_.size() <= kMaxLiterals ? literals_ : std::span<const Token>();
  }

  bool has_order() const { return has_order_; }  // among the tokens that were taken

  // Numbers the values that are bound when the statement runs, in the order of the source.
  size_t AddParameter() { return parameters_++ + hidden_.size(); }
  size_t AddHidden(Hidden hidden);
  size_t parameters() const { return parameters_; }
  std::vector<Hidden>& hidden() { return hidden_; }

  // As in sql::MysqlMode. Of the definitions, only CREATE TABLE has one, for its query.
  void SetModes(uint32_t modes) { modes_ = modes; }
  uint32_t modes() const { return modes_; }
  bool has_mode(uint32_t any) const { return (modes_ & any) != 0; }

  // Numbers the calls of functions for named locks.
  uint32_t AddLockCall() { return lock_calls_++; }
  uint32_t lock_calls() const { return lock_calls_; }

  // The greatest height of the expressions that were parsed since it was last reset.
  int& tallest() { return tallest_; }

  // Counts a level of the parser's recursion while it lives, and fails the cursor if it is too
  // deep.
  class Level {
   public:
    explicit Level(Cursor& cursor);
    ~Level() { --cursor_.depth_; }
    Level(const Level&) = delete;
    Level& operator=(const Level&) = delete;

   private:
    Cursor& cursor_;
  };

 private:
  static constexpr size_t kMaxShortTokens = 2000;
  // A bulk INSERT seldom has the shape of another. Its literals are packed (literal_rows.h).
  static constexpr size_t kMaxLiterals = 128;

  // The number of tokens that `words` covers, or 0.
  size_t Match(std::string_view words, size_t ahead) {
    const bool may_match = ahead > 0 || initial_ == '\0' || initial_ == words[0];
    return may_match ? MatchTokens(words, ahead) : 0;
  }
  size_t MatchTokens(std::string_view words, size_t ahead);

  void FailUnknownDatabase(std::string_view name);

  const std::string_view source_, database_;
  TokenMemory memory_;
  sql::MemoryReservation trees_;
  Lexer lexer_;
  std::deque<Token> ahead_;
  char initial_ = '\0';  // of the next token in upper case, if it is known: most tries fail at it
  Tokens literals_;
  size_t taken_ = 0, taken_end_ = 0;
  bool has_order_ = false;
  int depth_ = 0, tallest_ = 0;
  absl::Status status_;
  const Token end_{.kind = Token::kEnd};
  uint32_t modes_ = 0, lock_calls_ = 0;
  size_t parameters_ = 0;
  std::vector<Hidden> hidden_;
  std::vector<std::string_view> bound_blobs_;
};

}  // namespace sextant::mysql
