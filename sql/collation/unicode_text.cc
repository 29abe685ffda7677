// See unicode_text.h.
#include "sql/collation/unicode_text.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>

#include "sql/collation/code_table.h"

namespace sextant::sql {
namespace {

// Plus its value, the code of a byte that is no part of a character.
constexpr char32_t kStrayByte = 0x110000;
// UTF-8 has neither. The first sorts before every character, and the second behind every one.
constexpr unsigned char kLowestByte = 0xfe, kHighestByte = 0xff;
constexpr int32_t kLowestWeight = -1;
constexpr int32_t kNoMoreWeights = std::numeric_limits<int32_t>::min();

bool IsAsciiByte(char byte) { return (byte & 0x80) == 0; }
bool ContinuesAt(std::string_view text, size_t at) {
  return at < text.size() && (text[at] & 0xc0) == 0x80;
}

// Whether the shorter of two texts is filled up with blanks.
bool IsPadded(Collation collation) { return collation != Collation::kUca900; }

// `text` is not empty.
char32_t TakeCode(std::string_view* text) {
  constexpr char32_t kLeast[] = {0, 0x80, 0x800, 0x10000};
  const auto lead = static_cast<unsigned char>(text->front());
  text->remove_prefix(1);
  if (lead < 0x80) return lead;
  const size_t more = lead < 0xe0 ? 1 : lead < 0xf0 ? 2 : 3;
  char32_t code = lead & (0x7fU >> (more + 1));
  size_t size = 0;
  for (; size < more && ContinuesAt(*text, size); ++size) code = code << 6 | ((*text)[size] & 0x3f);
  if (lead < 0xc0 || lead > 0xf4 || size < more || code < kLeast[more] || code >= kStrayByte) {
    return kStrayByte + lead;
  }
  text->remove_prefix(more);
  return code;
}

// Gives the weights of a text one by one. A character can have none or several.
class Weigher {
 public:
  Weigher(std::string_view text, Collation collation, const CodeTable& table)
      : text_(text), collation_(collation), table_(table) {}
  Weigher(const Weigher&) = delete;

  int32_t Next() {
    while (pending_.empty()) {
      if (text_.empty()) return kNoMoreWeights;
      if (const int32_t weight = IsAsciiByte(text_[0]) ? table_.OfAscii(text_[0]) : 0) {
        text_.remove_prefix(1);
        return weight;
      }
      pending_ = Of(TakeCode(&text_));
    }
    const int32_t weight = pending_.front();
    pending_ = pending_.subspan(1);
    return weight;
  }

  // Valid until the next call.
  CodeTable::Numbers Of(char32_t code) {
    if (const std::optional<CodeTable::Numbers> listed = table_.Find(code)) return *listed;
    const auto number = static_cast<int32_t>(code);
    if (code >= kStrayByte) {
      computed_[0] = code == kStrayByte + kLowestByte ? kLowestWeight : number - 0x100000;
    } else if (code > 0xffff && collation_ <= Collation::kUca400) {
      computed_[0] = 0xfffd;  // so all emoji are equal
    } else if (collation_ == Collation::kGeneral) {
      computed_[0] = number;
    } else {  // the implicit weights of UTS #10
      computed_ = {0xfbc0 + (number >> 15), (number & 0x7fff) | 0x8000};
      return computed_;
    }
    return {computed_.data(), 1};
  }

 private:
  std::string_view text_;
  const Collation collation_;
  const CodeTable& table_;
  CodeTable::Numbers pending_;
  std::array<int32_t, 2> computed_{};
};

// In three bytes above ASCII, of which the last has room for `tie`, from 0 to 2.
void AppendWeight(int32_t weight, int tie, std::string* key) {
  const auto bits = static_cast<uint32_t>((weight - kLowestWeight) * 4 + tie);
  for (const int shift : {14, 7, 0}) key->push_back(static_cast<char>(0x80 | bits >> shift));
}

class LikePattern {
 public:
  static constexpr char32_t kAnyOne = 0x200000, kAnyMany = 0x200001;

  LikePattern(std::string_view text, std::string_view escape)
      : rest_(text), escape_(escape.empty() ? kAnyOne : TakeCode(&escape)) {}

  bool empty() const { return rest_.empty(); }
  char32_t Take() {
    const char32_t code = TakeCode(&rest_);
    if (code == escape_ && !empty()) return TakeCode(&rest_);
    return code == '_' ? kAnyOne : code == '%' ? kAnyMany : code;
  }

 private:
  std::string_view rest_;
  char32_t escape_;
};

// Unlike "=", LIKE takes no other character for one whose weights MySQL computes: an ideograph, a
// Hangul syllable, or in kUca400 any beyond U+FFFF.
bool IsOnlyLikeItself(char32_t code, Collation collation) {
  if (collation == Collation::kGeneral) return false;
  return (code >= 0x3400 && code <= 0x9fff) || (code >= 0xac00 && code <= 0xd7af) ||
         (code >= 0x20000 && code < 0x2f800) || (code > 0xffff && collation == Collation::kUca400);
}

bool AreAlike(char32_t a, char32_t b, Collation collation, const CodeTable& table) {
  if (a == b) return true;
  if ((a | b) < 0x80) {
    return table.OfAscii(static_cast<char>(a)) == table.OfAscii(static_cast<char>(b));
  }
  if (IsOnlyLikeItself(a, collation) || IsOnlyLikeItself(b, collation)) return false;
  Weigher left("", collation, table), right("", collation, table);
  const CodeTable::Numbers ours = left.Of(a), theirs = right.Of(b);
  return std::equal(ours.begin(), ours.end(), theirs.begin(), theirs.end());
}

std::string WithLetters(std::string_view text, const CodeTable& letters) {
  std::string changed;
  changed.reserve(text.size());
  while (!text.empty()) {
    const char32_t code = TakeCode(&text);
    if (code >= kStrayByte) {
      changed.push_back(static_cast<char>(code - kStrayByte));
    } else {
      const std::optional<CodeTable::Numbers> other = letters.Find(code);
      AppendCode(other.has_value() ? other->front() : code, &changed);
    }
  }
  return changed;
}

}  // namespace

void AppendCode(char32_t code, std::string* text) {
  int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text->push_back(static_cast<char>((more == 0 ? 0 : 0xff80U >> more) | code >> 6 * more));
  while (more-- > 0) text->push_back(static_cast<char>(0x80 | (code >> 6 * more & 0x3f)));
}

int CompareUnicode(std::string_view a, std::string_view b, Collation collation) {
  // A character's weights do not depend on its neighbours, so equal beginnings need no table.
  size_t same = std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first - a.begin();
  while (same > 0 && (ContinuesAt(a, same) || ContinuesAt(b, same))) --same;
  const CodeTable& table = CodeTable::Weights(collation);
  const int32_t filler = IsPadded(collation) ? table.OfAscii(' ') : kNoMoreWeights;
  Weigher left(a.substr(same), collation, table), right(b.substr(same), collation, table);
  while (true) {
    int32_t ours = left.Next(), theirs = right.Next();
    if (ours == kNoMoreWeights && theirs == kNoMoreWeights) return 0;
    if (ours == kNoMoreWeights) ours = filler;
    if (theirs == kNoMoreWeights) theirs = filler;
    if (ours != theirs) return ours < theirs ? -1 : 1;
  }
}

// The end of a padded text stands for endless blanks. So blanks sort before it or behind it, as the
// weight that follows them does.
std::string SortKey(std::string_view text, Collation collation) {
  const CodeTable& table = CodeTable::Weights(collation);
  const int32_t blank = table.OfAscii(' ');
  Weigher weigher(text, collation, table);
  std::string key;
  size_t blanks = 0;
  for (int32_t weight = weigher.Next(); weight != kNoMoreWeights; weight = weigher.Next()) {
    if (weight == blank && IsPadded(collation)) {
      ++blanks;
      continue;
    }
    for (; blanks > 0; --blanks) AppendWeight(blank, weight < blank ? 0 : 2, &key);
    AppendWeight(weight, 1, &key);
  }
  if (IsPadded(collation)) AppendWeight(blank, 1, &key);
  return key;
}

std::string FoldedText(std::string_view text, Collation collation) {
  const CodeTable& table = CodeTable::Weights(collation);
  Weigher weigher(text, collation, table);
  std::string folded;
  for (int32_t weight = weigher.Next(); weight != kNoMoreWeights; weight = weigher.Next()) {
    // Downwards, so that a small letter is found before its capital. White space stays too, because
    // a number may have it around it.
    char ascii = '~';
    while (ascii >= '\t' && table.OfAscii(ascii) != weight) --ascii;
    ascii >= '\t' ? folded.push_back(ascii) : AppendWeight(weight, 1, &folded);
  }
  return folded;
}

// After a mismatch, only the last % need take one more character.
bool IsLike(std::string_view text, std::string_view pattern, std::string_view escape,
            Collation collation) {
  const CodeTable& table = CodeTable::Weights(collation);
  LikePattern rest(pattern, escape);
  std::optional<LikePattern> behind_many;
  std::string_view untaken;  // by the last %
  while (!rest.empty() || !text.empty()) {
    if (!rest.empty()) {
      const char32_t wanted = rest.Take();
      if (wanted == LikePattern::kAnyMany) {
        if (rest.empty()) return true;
        behind_many = rest;
        untaken = text;
        continue;
      }
      if (text.empty()) return false;
      const char32_t found = TakeCode(&text);
      if (wanted == LikePattern::kAnyOne || AreAlike(wanted, found, collation, table)) continue;
    }
    if (!behind_many.has_value()) return false;
    TakeCode(&untaken);
    text = untaken;
    rest = *behind_many;
  }
  return true;
}

LikeRange RangeOfLike(std::string_view pattern, std::string_view escape, Collation collation) {
  std::string prefix;
  for (LikePattern rest(pattern, escape); !rest.empty();) {
    const char32_t code = rest.Take();
    if (code >= kStrayByte) break;  // also a wildcard
    AppendCode(code, &prefix);
  }
  return {IsPadded(collation) ? prefix + static_cast<char>(kLowestByte) : prefix,
          prefix + static_cast<char>(kHighestByte)};
}

std::string UpperCase(std::string_view text, Collation collation) {
  return WithLetters(text, CodeTable::Capitals(collation));
}

std::string LowerCase(std::string_view text, Collation collation) {
  return WithLetters(text, CodeTable::SmallLetters(collation));
}

}  // namespace sextant::sql
