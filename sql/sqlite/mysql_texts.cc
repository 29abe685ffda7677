// See mysql_call.h: functions of texts. Positions count characters, or the bytes of a BLOB.
#include <openssl/evp.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "common/base/text.h"
#include "sql/sqlite/mysql_call.h"

namespace sextant::sql::mysql_functions {
namespace {

constexpr int64_t kEndless = int64_t{1} << 40;

// An argument as a sequence of characters.
class Characters {
 public:
  Characters(const Call& call, size_t i)
      : is_binary_(call.type(i) == SQLITE_BLOB), text_(call.text(i)) {}

  std::string_view text() const { return text_; }
  int64_t CountBefore(size_t offset) const {
    return std::ranges::count_if(text_.substr(0, offset),
                                 [this](char byte) { return Begins(byte); });
  }
  int64_t size() const { return CountBefore(text_.size()); }
  // The offset so many characters behind `from`, or the end.
  size_t Offset(int64_t count, size_t from = 0) const {
    for (; count > 0 && from < text_.size(); --count) {
      for (++from; from < text_.size() && !Begins(text_[from]);) ++from;
    }
    return from;
  }
  std::string_view Part(int64_t first, int64_t count) const {
    const size_t begin = Offset(first);
    return text_.substr(begin, Offset(count, begin) - begin);
  }
  // A result of the argument's kind.
  Value Like(std::string_view bytes) const {
    return is_binary_ ? Value(Blob{std::string(bytes)}) : std::string(bytes);
  }

 private:
  bool Begins(char byte) const { return is_binary_ || (byte & 0xc0) != 0x80; }

  const bool is_binary_;
  const std::string_view text_;
};

// Bounded, so that sums of positions cannot overflow.
int64_t CountAt(const Call& call, size_t i) {
  return std::clamp(call.integer(i), -kEndless, kEndless);
}

std::string HexOf(std::string_view bytes) {
  return absl::BytesToHexString({bytes.data(), bytes.size()});
}

// (value, scale): a number or a time, with the digits that its type has.
Value ToScaledText(Call& call) {
  const int scale = static_cast<int>(std::clamp<int64_t>(call.integer(1), -1, 30));
  if (call.is_number(0)) return NumberText(call.value(0), scale);
  std::string text(call.text(0));
  if (scale <= 0 || text.find(':') == std::string::npos) return text;
  if (text.find('.') == std::string::npos) text.push_back('.');
  text.resize(text.find('.') + 1 + scale, '0');
  return text;
}

Value JoinWith(Call& call) {
  if (call.is_null(0)) return {};
  std::string joined;
  std::string_view before;
  for (size_t i = 1; i < call.size(); ++i) {
    if (call.is_null(i)) continue;
    if (!call.HasRoomFor(static_cast<double>(joined.size() + before.size() + call.text(i).size())))
      return {};
    joined += Text(std::exchange(before, call.text(0)), call.text(i));
  }
  return joined;
}

Value Substring(Call& call) {
  const Characters text(call, 0);
  const int64_t position = CountAt(call, 1),
                first = position < 0 ? text.size() + position : position - 1;
  return text.Like(first < 0 ? ""
                             : text.Part(first, call.size() > 2 ? CountAt(call, 2) : kEndless));
}

Value RightPart(Call& call) {
  const Characters text(call, 0);
  return text.Like(text.Part(text.size() - CountAt(call, 1), kEndless));
}

// (result of GROUP_CONCAT(), most bytes, whether it is binary, whether a cut is an error)
Value CutConcat(Call& call) {
  const std::string_view text = call.text(0);
  auto size = static_cast<size_t>(CountAt(call, 1));
  if (text.size() <= size) return call.value(0);
  if (call.integer(3) != 0)
    return call.Fail(1260, "A row was cut by GROUP_CONCAT(): raise group_concat_max_len");
  while (call.integer(2) == 0 && size > 0 && (text[size] & 0xc0) == 0x80) --size;
  return std::string(text.substr(0, size));
}

// In linear time, unlike std::string_view::find.
size_t Search(std::string_view text, std::string_view part, size_t from) {
  const void* const found =
      memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found == nullptr ? std::string_view::npos : static_cast<const char*>(found) - text.data();
}

Value SubstringIndex(Call& call) {
  const Characters whole(call, 0);
  std::string text(whole.text()), delimiter(call.text(1));
  const int64_t count = CountAt(call, 2);
  if (delimiter.empty() || count == 0) return whole.Like("");
  if (count < 0) {
    std::ranges::reverse(text);
    std::ranges::reverse(delimiter);
  }
  size_t at = Search(text, delimiter, 0);
  for (int64_t left = std::abs(count); left > 1 && at != std::string::npos; --left)
    at = Search(text, delimiter, at + delimiter.size());
  const size_t size = std::min(at, text.size());
  return whole.Like(whole.text().substr(count < 0 ? text.size() - size : 0, size));
}

Value Locate(Call& call) {
  const Characters text(call, 1);
  const int64_t first = call.size() > 2 ? CountAt(call, 2) - 1 : 0;
  if (first < 0 || first > text.size()) return 0;
  const size_t at = Search(text.text(), call.text(0), text.Offset(first));
  return at == std::string_view::npos ? 0 : text.CountBefore(at) + 1;
}

Value InsertPart(Call& call) {
  const Characters text(call, 0);
  const int64_t first = CountAt(call, 1) - 1, count = CountAt(call, 2);
  if (first < 0 || first >= text.size()) return text.Like(text.text());
  return text.Like(Text(text.Part(0, first), call.text(3),
                        text.Part(count < 0 ? kEndless : first + count, kEndless)));
}

// (text, what to remove, whether at the beginning, whether at the end)
Value TrimPart(Call& call) {
  const Characters whole(call, 0);
  std::string_view text = whole.text();
  const std::string_view part = call.text(1);
  while (!part.empty() && call.integer(2) != 0 && text.starts_with(part))
    text.remove_prefix(part.size());
  while (!part.empty() && call.integer(3) != 0 && text.ends_with(part))
    text.remove_suffix(part.size());
  return whole.Like(text);
}

std::string Repeated(Call& call, std::string_view text, int64_t count) {
  std::string all;
  if (text.empty() || count <= 0 ||
      !call.HasRoomFor(static_cast<double>(text.size()) * static_cast<double>(count)))
    return all;
  while (count-- > 0) all += text;
  return all;
}

// (text, length, padding, whether on the left)
Value Pad(Call& call) {
  const Characters text(call, 0), padding(call, 2);
  const int64_t length = CountAt(call, 1), missing = length - text.size(), unit = padding.size();
  if (length < 0) return {};
  if (missing <= 0) return text.Like(text.Part(0, length));
  if (unit == 0) return text.Like("");
  const std::string filler =
      Text(Repeated(call, padding.text(), missing / unit), padding.Part(0, missing % unit));
  return text.Like(call.integer(3) != 0 ? Text(filler, text.text()) : Text(text.text(), filler));
}

Value ReverseText(Call& call) {
  const Characters text(call, 0);
  std::string reversed(text.text());
  for (size_t at = 0, next = 0; at < reversed.size(); at = next) {
    next = text.Offset(1, at);
    text.text().copy(reversed.data() + reversed.size() - next, next - at, at);
  }
  return text.Like(reversed);
}

// (text, the most bytes of its first character that count)
Value FirstCode(Call& call) {
  int64_t code = 0;
  for (const char byte : Characters(call, 0).Part(0, 1).substr(0, call.integer(1) > 1 ? 4 : 1))
    code = code << 8 | static_cast<uint8_t>(byte);
  return code;
}

Value BytesOfCodes(Call& call) {
  Blob blob;
  for (size_t i = 0; i < call.size(); ++i) {
    const auto code = static_cast<uint32_t>(call.integer(i));
    for (int shift = 24; shift >= 0 && !call.is_null(i); shift -= 8) {
      if (shift == 0 || code >> shift != 0) blob.bytes.push_back(static_cast<char>(code >> shift));
    }
  }
  return blob;
}

Value FieldIndex(Call& call) {
  for (size_t i = 1; i < call.size() && !call.is_null(0); ++i) {
    const bool are_numbers = call.is_number(0) || call.is_number(i);
    if (!call.is_null(i) &&
        (are_numbers ? call.real(0) == call.real(i) && call.integer(0) == call.integer(i)
                     : call.text(0) == call.text(i)))
      return static_cast<int64_t>(i);
  }
  return 0;
}

Value Element(Call& call) {
  const int64_t index = call.integer(0);
  return index >= 1 && std::cmp_less(index, call.size()) ? call.value(index) : Value();
}

Value QuoteLiteral(Call& call) {
  if (call.is_null(0)) return "NULL";
  std::string quoted = "'";
  for (const char c : call.text(0)) {
    if (c == '\\' || c == '\'' || c == '\0' || c == '\x1a') quoted.push_back('\\');
    quoted.push_back(c == '\0' ? '0' : c == '\x1a' ? 'Z' : c);
  }
  return quoted + "'";
}

Value ToHex(Call& call) {
  if (call.is_number(0)) return absl::StrFormat("%X", static_cast<uint64_t>(call.integer(0)));
  return absl::AsciiStrToUpper(HexOf(call.text(0)));
}

Value FromHex(Call& call) {
  const std::string_view digits = call.text(0);
  if (!std::ranges::all_of(digits, absl::ascii_isxdigit))
    return call.Warn(1411, "Incorrect string value for function unhex");
  return Blob{absl::HexStringToBytes(Text(digits.size() % 2 == 1 ? "0" : "", digits))};
}

Value UuidText(Call& call) {
  if (call.text(0).size() != 16)
    return call.Fail(1411, "Incorrect string value for function bin_to_uuid");
  return HexOf(call.text(0)).insert(20, "-").insert(16, "-").insert(12, "-").insert(8, "-");
}

// (text, 5 for MD5, 1 for SHA-1, or the bits of SHA-2)
Value Digest(Call& call) {
  const int64_t kind = call.integer(1);
  const EVP_MD* const method =
      EVP_get_digestbyname((kind == 5 ? "MD5" : Text("SHA", kind == 0 ? 256 : kind)).c_str());
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (method == nullptr ||
      EVP_Digest(call.text(0).data(), call.text(0).size(), digest, &size, method, nullptr) != 1)
    return {};
  return HexOf({reinterpret_cast<const char*>(digest), size});
}

Value Crc32(Call& call) {
  uint32_t crc = ~0u;
  for (const char byte : call.text(0)) {
    crc ^= static_cast<uint8_t>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = crc >> 1 ^ ((crc & 1) != 0 ? 0xedb88320 : 0);
  }
  return int64_t{~crc};
}

// (pattern of LIKE, its escape character) as a pattern of GLOB, which minds case.
Value GlobPattern(Call& call) {
  const std::string_view like = call.text(0);
  std::string glob;
  for (size_t at = 0; at < like.size(); ++at) {
    const bool is_escaped = like.substr(at, 1) == call.text(1) && at + 1 < like.size();
    const char c = like[is_escaped ? ++at : at];
    if (c == '*' || c == '?' || c == '[') {
      glob += {'[', c, ']'};
    } else {
      glob.push_back(is_escaped ? c : c == '%' ? '*' : c == '_' ? '?' : c);
    }
  }
  return glob;
}

constexpr Definition kTextFunctions[] = {
    {"mysql_text", 2, ToScaledText},
    {"mysql_concat_ws", 2, JoinWith, true},
    {"mysql_substring", 2, Substring},
    {"mysql_right", 2, RightPart},
    {"mysql_cut", 4, CutConcat},
    {"mysql_substring_index", 3, SubstringIndex},
    {"mysql_locate", 2, Locate},
    {"mysql_insert", 4, InsertPart},
    {"mysql_trim", 4, TrimPart},
    {"mysql_pad", 4, Pad},
    {"mysql_repeat", 2,
     [](Call& call) {
       return Characters(call, 0).Like(Repeated(call, call.text(0), call.integer(1)));
     }},
    {"mysql_reverse", 1, ReverseText},
    {"mysql_ord", 2, FirstCode},
    {"mysql_char", 1, BytesOfCodes, true},
    {"mysql_strcmp", 2,
     [](Call& call) { return Value(std::clamp(call.text(0).compare(call.text(1)), -1, 1)); }},
    {"mysql_field", 2, FieldIndex, true},
    {"mysql_elt", 2, Element, true},
    {"mysql_quote", 1, QuoteLiteral, true},
    {"mysql_hex", 1, ToHex},
    {"mysql_unhex", 1, FromHex, false, 1},
    {"mysql_uuid_text", 1, UuidText},
    {"mysql_digest", 2, Digest},
    {"mysql_crc32", 1, Crc32},
    {"mysql_glob", 2, GlobPattern},
};

}  // namespace

std::span<const Definition> TextFunctions() { return kTextFunctions; }

}  // namespace sextant::sql::mysql_functions
