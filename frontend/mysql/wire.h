// The parts of MySQL's packets: integers, strings, and packets themselves.
//
// A packet is a length of three bytes, a number that counts within a command, and so many bytes.
// One of the largest length goes on in the next.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace sextant::mysql {

inline constexpr size_t kHeaderBytes = 4;
inline constexpr size_t kMaxPartBytes = 0xff'ffff;

// Reads from the front. What is missing gives zeros, and is_short() from then on.
class PacketReader {
 public:
  explicit PacketReader(std::string_view bytes) : rest_(bytes) {}

  uint64_t Integer(size_t bytes);          // little-endian
  std::optional<uint64_t> LengthOrNull();  // "length-encoded"
  std::string_view Bytes(size_t count);
  std::string_view Text() { return Bytes(LengthOrNull().value_or(0)); }
  std::string_view TextToNul();
  std::string_view Rest() { return Bytes(rest_.size()); }
  bool AtEnd() const { return rest_.empty(); }
  bool is_short() const { return is_short_; }

 private:
  std::string_view rest_;
  bool is_short_ = false;
};

void AppendInteger(uint64_t value, size_t bytes, std::string* out);
void AppendLength(uint64_t value, std::string* out);
void AppendText(std::string_view text, std::string* out);  // with its length

// Writes packets into *out, numbered from `number` on.
class PacketWriter {
 public:
  explicit PacketWriter(uint8_t number = 0) : number_(number) {}

  // What is appended to out() between the two is one packet.
  std::string* Begin();
  void End();
  void Add(std::string_view payload) {
    Begin()->append(payload);
    End();
  }

  size_t size() const { return out_.size(); }
  std::string Take() { return std::exchange(out_, {}); }

 private:
  std::string out_;
  size_t begin_ = 0;
  uint8_t number_;
};

}  // namespace sextant::mysql
