// See tokens.h.
#include "frontend/dialect/tokens.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"

namespace sextant::mysql {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
// As SQLite has it: what is a word here is one word there.
bool IsWordChar(char c) {
  return IsLetter(c) || IsDigit(c) || c == '_' || c == '$' || (c & 0x80) != 0;
}
char ToUpper(char c) { return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c; }
bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }
bool IsHexDigit(char c) { return IsDigit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F'); }

// A larger BLOB is bound as a parameter, because its hexadecimal literal has twice the size.
constexpr size_t kMaxBlobLiteralBytes = 4 << 10;

absl::Status Wrong(const std::string& message) { return absl::InvalidArgumentError(message); }

// The longest first.
constexpr std::string_view kSymbols[] = {
    "<=>", "->>", "->", "||", "&&", "<=", ">=", "<>", "!=", "==", "<<", ">>", ":=", "(", ")",
    ",",   ".",   ";",  "+",  "-",  "*",  "/",  "%",  "<",  ">",  "=",  "&",  "|",  "~"};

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

class Lexer {
 public:
  Lexer(std::string_view source, TokenMemory* memory) : source_(source), memory_(*memory) {}

  absl::StatusOr<Tokens> Statement() {
    for (;;) {
      RETURN_IF_ERROR(SkipBlanks());
      if (at_ == source_.size()) break;
      if (source_[at_] == ';' && !IsInTrigger()) {
        ++at_;
        if (!tokens_.empty()) break;
        continue;
      }
      if (tokens_.size() == tokens_.capacity()) RETURN_IF_ERROR(Grow());
      RETURN_IF_ERROR(Next());
    }
    return std::move(tokens_);
  }
  size_t at() const { return at_; }

 private:
  char Peek(size_t ahead = 0) const {
    return at_ + ahead < source_.size() ? source_[at_ + ahead] : '\0';
  }
  bool Has(std::string_view text) const { return source_.substr(at_).starts_with(text); }

  // CREATE [TEMP] TRIGGER ... BEGIN ...; END
  bool IsInTrigger() const {
    if (tokens_.size() < 3 || !tokens_[0].Is("CREATE")) return false;
    if (!tokens_[1].Is("TRIGGER") && !tokens_[2].Is("TRIGGER")) return false;
    return !(tokens_.back().Is("END") && tokens_[tokens_.size() - 2].IsSymbol(";"));
  }

  absl::Status SkipBlanks() {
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

  absl::Status SkipComment() {
    const size_t end = source_.find("*/", at_ + 2);
    if (end == std::string_view::npos) return Wrong("unterminated comment");
    at_ = end + 2;
    return absl::OkStatus();
  }

  // What stands in /*! */, and in /*!50003 */ from that version on, is for MySQL.
  absl::Status BeginExecuted() {
    constexpr int kVersion = 80099;
    size_t end = at_ + 3;
    int version = 0;
    for (; end < source_.size() && end < at_ + 9 && IsDigit(source_[end]); ++end) {
      version = version * 10 + (source_[end] - '0');
    }
    if (version > kVersion) return SkipComment();
    if (is_in_executed_) return Wrong("nested comments are not supported");
    is_in_executed_ = true;
    at_ = end;
    return absl::OkStatus();
  }

  absl::Status Grow() {
    const size_t more = std::max<size_t>(tokens_.size(), 32);
    RETURN_IF_ERROR(memory_.Reserve(more * sizeof(Token)));
    tokens_.reserve(tokens_.size() + more);
    return absl::OkStatus();
  }

  void Add(Token::Kind kind, std::string_view text, size_t begin) {
    tokens_.push_back({kind, std::exchange(has_space_, false), begin, at_, text});
  }
  absl::Status AddKept(Token::Kind kind, std::string text, size_t begin) {
    ASSIGN_OR_RETURN(const std::string* const kept, memory_.Keep(std::move(text)));
    Add(kind, *kept, begin);
    return absl::OkStatus();
  }

  absl::Status Next() {
    const size_t begin = at_;
    const char c = source_[at_];
    if (c == '\'' || c == '"') return AddText(begin, /*is_binary=*/false);
    if (c == '`') {
      ASSIGN_OR_RETURN(const std::string_view name, Quoted());
      if (name.empty() || name.find('\0') != std::string::npos || !IsUtf8(name)) {
        return Wrong("a name in backticks is empty or is not valid text");
      }
      Add(Token::kName, name, begin);
      return absl::OkStatus();
    }
    if (c == '@') return AddVariable(begin);
    if (c == '?') {
      ++at_;
      Add(Token::kParameter, "?", begin);
      return absl::OkStatus();
    }
    if (IsWordChar(c) && c != '$') return AddWord(begin);
    if (c == ')' && depth_ > 0) --depth_;
    if (c == '(' && ++depth_ > kMaxNesting) {
      return Wrong(Text("parser stack overflow: parentheses are nested more than ", kMaxNesting,
                        " deep; simplify the statement"));
    }
    for (const std::string_view symbol : kSymbols) {
      if (*symbol.data() != c || !Has(symbol)) continue;
      at_ += symbol.size();
      Add(Token::kSymbol, symbol, begin);
      return absl::OkStatus();
    }
    return Wrong(c == '\0'
                     ? "unexpected NUL byte outside a literal"
                     : Text("\"", source_.substr(at_, 1), "\" is not understood here: near \"",
                            source_.substr(at_, 20), "\""));
  }

  // Between quotes of the kind that stand here; a doubled one is one, and in strings a backslash
  // escapes.
  absl::StatusOr<std::string_view> Quoted() {
    const char quote = source_[at_++];
    const size_t begin = at_;
    while (at_ < source_.size() && source_[at_] != quote && source_[at_] != '\\') ++at_;
    const std::string_view plain = source_.substr(begin, at_ - begin);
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

  absl::Status AddText(size_t begin, bool is_binary) {
    const bool follows_text = !tokens_.empty() && tokens_.back().kind == Token::kText;
    ASSIGN_OR_RETURN(const std::string_view value, Quoted());
    if (is_binary) {
      Add(Token::kBlob, value, begin);
      return absl::OkStatus();
    }
    if (!IsUtf8(value)) {
      return Wrong("a string is not valid UTF-8: send UTF-8, or bytes as _binary'...' or X'...'");
    }
    if (follows_text) return JoinText(value);
    joined_ = nullptr;
    Add(Token::kText, value, begin);
    return absl::OkStatus();
  }

  // 'a' 'b' is 'ab'
  absl::Status JoinText(std::string_view value) {
    Token& last = tokens_.back();
    if (joined_ == nullptr) {
      ASSIGN_OR_RETURN(joined_, memory_.Keep(std::string(last.text)));
    }
    RETURN_IF_ERROR(memory_.Reserve(value.size()));
    last.text = joined_->append(value);
    last.end = at_;
    has_space_ = false;
    return absl::OkStatus();
  }

  absl::Status AddVariable(size_t begin) {
    const size_t name = at_ + (Peek(1) == '@' ? 2 : 1);
    for (at_ = name; IsWordChar(Peek()) || Peek() == '.' || Peek() == '`';) ++at_;
    std::string text(source_.substr(begin, at_ - begin));
    std::erase(text, '`');
    return AddKept(Token::kVariable, std::move(text), begin);
  }

  absl::Status AddWord(size_t begin) {
    while (at_ < source_.size() && IsWordChar(source_[at_])) ++at_;
    const std::string_view word = source_.substr(begin, at_ - begin);
    const bool is_quoted = Peek() == '\'';
    const std::string upper = is_quoted || word[0] == '_' ? Upper(word) : std::string();
    if (is_quoted && (upper == "X" || upper == "B")) return AddDigits(begin, upper == "X");
    if (is_quoted && upper == "N") return AddText(begin, /*is_binary=*/false);
    if (word.size() > 2 && word.starts_with("0x") &&
        std::all_of(word.begin() + 2, word.end(), IsHexDigit)) {
      return AddBytes(std::string(word.substr(2)), begin);
    }
    if (word[0] == '_') {  // _utf8mb4 'text'
      const size_t end = at_;
      while (IsBlank(Peek())) ++at_;
      if (Peek() == '\'' || Peek() == '"') {
        if (upper == "_BINARY" || upper.starts_with("_UTF8")) {
          return AddText(begin, upper == "_BINARY");
        }
        return Wrong(Text("strings must be UTF-8 or _binary, not ", word));
      }
      at_ = end;
    }
    if (!IsUtf8(word)) return Wrong("a name is not valid UTF-8");
    Add(Token::kWord, word, begin);
    return absl::OkStatus();
  }

  absl::Status AddBytes(std::string digits, size_t begin) {
    if (digits.size() % 2 == 1) digits.insert(digits.begin(), '0');
    return AddKept(Token::kBlob, absl::HexStringToBytes(digits), begin);
  }

  // X'4142' and b'1'
  absl::Status AddDigits(size_t begin, bool is_hex) {
    const size_t end = source_.find('\'', at_ + 1);
    std::string digits;
    if (end != std::string_view::npos) digits = source_.substr(at_ + 1, end - at_ - 1);
    const bool is_right =
        is_hex ? digits.size() % 2 == 0 && std::all_of(digits.begin(), digits.end(), IsHexDigit)
               : !digits.empty() && digits.size() < 64 &&
                     digits.find_first_not_of("01") == std::string::npos;
    if (end == std::string_view::npos || !is_right) {
      return Wrong(is_hex ? "X'...' must hold pairs of hexadecimal digits"
                          : "b'...' must hold 1 to 63 binary digits");
    }
    at_ = end + 1;
    if (is_hex) return AddBytes(std::move(digits), begin);
    uint64_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number, 2);
    return AddKept(Token::kWord, Text(number), begin);
  }

  const std::string_view source_;
  TokenMemory& memory_;
  std::string* joined_ = nullptr;  // the text of the last kText, if it consists of several strings
  int depth_ = 0;
  size_t at_ = 0;
  bool has_space_ = false;
  bool is_in_executed_ = false;
  Tokens tokens_;
};

std::string Enclosed(std::string_view text, char quote) {
  std::string quoted(1, quote);
  for (const char c : text) quoted.append(c == quote ? 2 : 1, c);
  return quoted + quote;
}

std::string BlobText(std::string_view bytes) {
  return Text("X'", absl::BytesToHexString({bytes.data(), bytes.size()}), "'");
}

// Whether the two would be read as something else without a blank between them.
bool MustPart(char last, char next) {
  return (IsWordChar(last) && (IsWordChar(next) || next == '\'' || next == '?')) ||
         (last == '-' && next == '-') || (last == '/' && next == '*') ||
         (last == '\'' && next == '\'') || (last == '?' && (IsWordChar(next) || next == '?'));
}

}  // namespace

std::string Upper(std::string_view text) {
  std::string upper(text);
  std::transform(upper.begin(), upper.end(), upper.begin(), ToUpper);
  return upper;
}

bool Token::Is(std::string_view keyword) const {
  return kind == kWord && text.size() == keyword.size() &&
         std::equal(text.begin(), text.end(), keyword.begin(),
                    [](char c, char upper) { return ToUpper(c) == upper; });
}

absl::StatusOr<std::string*> TokenMemory::Keep(std::string text) {
  constexpr size_t kNodeBytes = sizeof(std::string) + 2 * sizeof(void*);
  RETURN_IF_ERROR(Reserve(kNodeBytes + text.capacity()));
  return &texts_.emplace_front(std::move(text));
}

absl::StatusOr<Tokens> TakeStatement(std::string_view* source, TokenMemory* memory) {
  Lexer lexer(*source, memory);
  absl::StatusOr<Tokens> tokens = lexer.Statement();
  source->remove_prefix(std::min(lexer.at(), source->size()));
  return tokens;
}

Token FactToken(Fact fact) {
  return {.kind = Token::kHidden, .text = fact == Fact::kLastInsertId ? "id" : "count"};
}

void Renderer::Add(const Token& token) {
  switch (token.kind) {
    case Token::kName:
      return Write(token, Enclosed(token.text, '`'));  // in double quotes it could become a string
    case Token::kText:
      if (token.text.find('\0') == std::string::npos) {
        return Write(token, Enclosed(token.text, '\''));
      }
      // SQL text ends at a NUL.
      if (takes_parameters_) return Hide(token, {.value = std::string(token.text)});
      return Write(token, Text("CAST(", BlobText(token.text), " AS TEXT)"));
    case Token::kBlob:
      if (takes_parameters_ && token.text.size() > kMaxBlobLiteralBytes) {
        return Hide(token, {.value = sql::Blob{std::string(token.text)}});
      }
      return Write(token, BlobText(token.text));
    case Token::kParameter:
      ++out_.parameters;
      return Write(token, "?");
    case Token::kHidden: {
      const bool is_id = token.text == "id";
      if (!takes_parameters_) return Write(token, is_id ? "last_insert_rowid()" : "changes()");
      return Hide(token, {.fact = is_id ? Fact::kLastInsertId : Fact::kRowCount});
    }
    default:
      return Write(token, token.text);
  }
}

void Renderer::Write(const Token& token, std::string_view text) {
  if (text.empty()) return;
  const bool is_apart = token.has_space || token.kind == Token::kSql;
  if (!out_.sql.empty() && (is_apart || MustPart(out_.sql.back(), text.front()))) {
    out_.sql.push_back(' ');
  }
  out_.sql += text;
}

void Renderer::Hide(const Token& token, Hidden hidden) {
  hidden.position = out_.parameters + out_.hidden.size();
  out_.hidden.push_back(std::move(hidden));
  out_.hidden_bytes += sizeof(Hidden) + token.text.size();
  Write(token, "?");
}

std::string RenderAsText(std::span<const Token> tokens) {
  Renderer renderer(/*takes_parameters=*/false);
  for (const Token& token : tokens) renderer.Add(token);
  return renderer.Take().sql;
}

}  // namespace sextant::mysql
