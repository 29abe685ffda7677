// See lexer.h.
#include "frontend/dialect/lexer.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

namespace sextant::mysql {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
bool IsHexDigit(char c) { return IsDigit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }

absl::Status Wrong(const std::string& message) { return absl::InvalidArgumentError(message); }

// The longest first.
constexpr std::string_view kSymbols[] = {
    "<=>", "->>", "->", "||", "&&", "<=", ">=", "<>", "!=", "==", "<<", ">>", ":=", "(", ")",
    ",",   ".",   "+",  "-",  "*",  "/",  "%",  "<",  ">",  "=",  "&",  "|",  "~",  "^", "!"};

// What stands after a backslash in a string literal. "\%" and "\_" stay two characters: they are
// for LIKE.
void AppendEscaped(char c, std::string* value) {
  static constexpr std::pair<char, char> kEscapes[] = {{'0', '\0'}, {'b', '\b'}, {'n', '\n'},
                                                       {'r', '\r'}, {'t', '\t'}, {'Z', '\x1a'}};
  if (c == '%' || c == '_') value->push_back('\\');
  const auto* const found =
      std::find_if(std::begin(kEscapes), std::end(kEscapes), [c](auto& e) { return e.first == c; });
  value->push_back(found != std::end(kEscapes) ? found->second : c);
}

}  // namespace

absl::StatusOr<Token> Lexer::Next() {
  RETURN_IF_ERROR(SkipBlanks());
  begin_ = at_;
  if (at_ == source_.size()) return Make(Token::kEnd, "");
  const char c = source_[at_];
  if (c == ';' || c == '?') {
    return Make(c == ';' ? Token::kEnd : Token::kParameter, source_.substr(at_++, 1));
  }
  if (c == '\'' || c == '"') return ReadText();
  if (c == '`') return ReadName();
  if (c == '@') return ReadVariable();
  if (SkipNumber()) return Make(Token::kNumber, source_.substr(begin_, at_ - begin_));
  return IsWordChar(c) && c != '$' ? ReadWord() : ReadSymbol();
}

Token Lexer::Make(Token::Kind kind, std::string_view text) {
  follows_name_ = kind == Token::kWord || kind == Token::kName;
  return {kind, std::exchange(has_space_, false), begin_, at_, text};
}

absl::StatusOr<Token> Lexer::MakeKept(Token::Kind kind, std::string text) {
  ASSIGN_OR_RETURN(const std::string* const kept, memory_.Keep(std::move(text)));
  return Make(kind, *kept);
}

absl::Status Lexer::SkipBlanks() {
  for (; at_ < source_.size(); has_space_ = true) {
    if (IsBlank(source_[at_])) {
      ++at_;
    } else if (source_[at_] == '#' || (Has("--") && (Peek(2) == '\0' || IsBlank(Peek(2))))) {
      at_ = std::min(source_.find('\n', at_), source_.size());
    } else if (is_in_executed_ && Has("*/")) {
      is_in_executed_ = false;
      at_ += 2;
    } else if (Has("/*!")) {
      RETURN_IF_ERROR(BeginExecuted());
    } else if (Has("/*")) {
      RETURN_IF_ERROR(SkipComment());
    } else {
      return absl::OkStatus();
    }
  }
  return is_in_executed_ ? Wrong("unterminated comment") : absl::OkStatus();
}

absl::Status Lexer::SkipComment() {
  const size_t end = source_.find("*/", at_ + 2);
  if (end == std::string_view::npos) return Wrong("unterminated comment");
  at_ = end + 2;
  return absl::OkStatus();
}

// What stands in /*! */, and in /*!50003 */ from that version on, is for MySQL.
absl::Status Lexer::BeginExecuted() {
  constexpr int kVersion = 80099;
  constexpr int kOnlySextant = 99998;  // in SHOW CREATE TABLE
  size_t end = at_ + 3;
  int version = 0;
  for (; end < source_.size() && end < at_ + 9 && IsDigit(source_[end]); ++end) {
    version = version * 10 + (source_[end] - '0');
  }
  if (version > kVersion && version != kOnlySextant) return SkipComment();
  if (is_in_executed_) return Wrong("nested comments are not supported");
  is_in_executed_ = true;
  at_ = end;
  return absl::OkStatus();
}

// Between quotes of the kind that stand here; a doubled one is one, and in strings a backslash
// escapes.
absl::StatusOr<std::string_view> Lexer::Quoted() {
  const char quote = source_[at_++];
  const size_t begin = at_;
  std::string_view plain = source_.substr(begin, source_.find(quote, begin) - begin);
  plain = plain.substr(0, plain.find('\\'));
  at_ += plain.size();
  if (Peek() == quote && Peek(1) != quote) {
    ++at_;
    return plain;
  }
  std::string value(plain);
  while (at_ < source_.size()) {
    const char c = source_[at_++];
    if (c == quote) {
      if (Peek() != quote) {
        ASSIGN_OR_RETURN(const std::string* const kept, memory_.Keep(std::move(value)));
        return std::string_view(*kept);
      }
      ++at_;
      value.push_back(quote);
    } else if (c == '\\' && quote != '`') {
      if (at_ < source_.size()) AppendEscaped(source_[at_++], &value);
    } else {
      value.push_back(c);
    }
  }
  return Wrong(Text("a ", quote == '`' ? "name" : "string", " is unterminated: its closing ",
                    std::string(1, quote), " is missing"));
}

absl::StatusOr<Token> Lexer::ReadName() {
  ASSIGN_OR_RETURN(const std::string_view name, Quoted());
  // A server without accounts dumps DEFINER=``.
  const bool may_be_empty = source_.substr(0, begin_).ends_with("DEFINER=");
  if ((name.empty() && !may_be_empty) || name.find('\0') != std::string::npos || !IsUtf8(name)) {
    return Wrong("a name in backticks is empty or is not valid text");
  }
  return Make(Token::kName, name);
}

// Dumps write the bytes of a BLOB as a plain string.
absl::StatusOr<Token> Lexer::ReadText() {
  ASSIGN_OR_RETURN(const std::string_view value, Quoted());
  if (IsUtf8(value)) return Make(Token::kText, value);
  return Make(Token::kBlob, value);
}

absl::StatusOr<Token> Lexer::ReadVariable() {
  at_ += Peek(1) == '@' ? 2 : 1;
  std::string text(source_.substr(begin_, at_ - begin_));
  while (IsWordChar(Peek()) || Peek() == '.') text.push_back(source_[at_++]);
  if ((text.back() == '@' || text.back() == '.') &&
      (Peek() == '`' || Peek() == '\'' || Peek() == '"')) {
    ASSIGN_OR_RETURN(const std::string_view name, Quoted());
    text += name;
  }
  if (!IsUtf8(text)) return Wrong("a name is not valid UTF-8");
  return MakeKept(Token::kVariable, std::move(text));
}

// A name may begin with digits, and "t.5x" is a name in t.
bool Lexer::SkipNumber() {
  size_t size = 0;
  const auto skip_digits = [&] {
    while (IsDigit(Peek(size))) ++size;
  };
  skip_digits();
  if (size == 0 && (Peek() != '.' || !IsDigit(Peek(1)) || (follows_name_ && !has_space_))) {
    return false;
  }
  const bool has_point = Peek(size) == '.';
  if (has_point) {
    ++size;
    skip_digits();
  }
  const size_t sign = Peek(size + 1) == '+' || Peek(size + 1) == '-' ? 1 : 0;
  if ((Peek(size) == 'e' || Peek(size) == 'E') && IsDigit(Peek(size + 1 + sign))) {
    size += 1 + sign;
    skip_digits();
  } else if (!has_point && IsWordChar(Peek(size))) {
    return false;
  }
  at_ += size;
  return true;
}

absl::StatusOr<Token> Lexer::ReadWord() {
  while (IsWordChar(Peek())) ++at_;
  const std::string_view word = source_.substr(begin_, at_ - begin_);
  if (word.size() == 1 && Peek() == '\'') {
    const std::string upper = Upper(word);
    if (upper == "N") return ReadText();
    if (upper == "X" || upper == "B") {
      ASSIGN_OR_RETURN(const std::string_view digits, Quoted());
      if (upper == "X" && digits.size() % 2 == 1) {
        return Wrong("X'...' must hold pairs of hexadecimal digits");
      }
      return ReadDigits(digits, upper == "X");
    }
  }
  if (word.size() > 2 && word[0] == '0') {
    const std::string_view digits = word.substr(2);
    const bool is_hex = word[1] == 'x' && std::all_of(digits.begin(), digits.end(), IsHexDigit);
    const bool is_binary = word[1] == 'b' && digits.find_first_not_of("01") == std::string::npos;
    if (is_hex || is_binary) return ReadDigits(digits, is_hex);
  }
  if (word[0] == '_') {
    size_t blanks = 0;
    while (IsBlank(Peek(blanks))) ++blanks;
    if (Peek(blanks) == '\'' || Peek(blanks) == '"') {
      at_ += blanks;
      return ReadIntroduced(word);
    }
  }
  if (!IsUtf8(word)) return Wrong("a name is not valid UTF-8");
  return Make(Token::kWord, word);
}

// _utf8mb4 'text'
absl::StatusOr<Token> Lexer::ReadIntroduced(std::string_view charset) {
  const std::string upper = Upper(charset);
  if (upper.starts_with("_UTF8")) return ReadText();
  if (upper != "_BINARY") return Wrong(Text("strings must be UTF-8 or _binary, not ", charset));
  ASSIGN_OR_RETURN(const std::string_view bytes, Quoted());
  return Make(Token::kBlob, bytes);
}

absl::StatusOr<Token> Lexer::ReadDigits(std::string_view digits, bool is_hex) {
  if (is_hex) {
    if (!std::all_of(digits.begin(), digits.end(), IsHexDigit)) {
      return Wrong("X'...' must hold pairs of hexadecimal digits");
    }
    return MakeKept(Token::kHex,
                    absl::HexStringToBytes(Text(digits.size() % 2 == 1 ? "0" : "", digits)));
  }
  int64_t number = 0;
  const auto read = std::from_chars(digits.begin(), digits.end(), number, 2);
  if (read.ec != std::errc() || read.ptr != digits.end() || digits[0] == '-') {
    return Wrong("b'...' must hold 1 to 63 binary digits");
  }
  return MakeKept(Token::kNumber, Text(number));
}

absl::StatusOr<Token> Lexer::ReadSymbol() {
  const char c = source_[at_];
  if (c == ')' && depth_ > 0) --depth_;
  if (c == '(' && ++depth_ > kMaxNesting) {
    return Wrong(Text("parser stack overflow: parentheses are nested more than ", kMaxNesting,
                      " deep; simplify the statement"));
  }
  for (const std::string_view symbol : kSymbols) {
    if (*symbol.data() != c || !Has(symbol)) continue;
    at_ += symbol.size();
    return Make(Token::kSymbol, symbol);
  }
  return Wrong(c == '\0' ? "unexpected NUL byte outside a literal"
                         : Text("\"", source_.substr(at_, 1), "\" is not understood here: near \"",
                                source_.substr(at_, 20), "\""));
}

}  // namespace sextant::mysql
