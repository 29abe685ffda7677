// Frames of the channels: how the bytes of a connection become messages. Core.
// docs/design/formats.md, "Channels", has the tables.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace sextant::channel {

// Above the largest batch, list of acknowledgements and SQL message.
inline constexpr size_t kMaxPayloadBytes = 16 << 20;
inline constexpr size_t kMaxHelloBytes = 1 << 10;
inline constexpr size_t kFrameHeaderBytes = 5;

enum class FrameKind : uint8_t {
  kBatch = 1,  // as log::EncodeBatch made it
  kAcks = 2,   // v1::AppendResponse
  kSqlRequest = 3,
  kSqlResponse = 4,
  kLifeSign = 5,  // empty, and answered with the same
  kSqlEnd = 6,
  // These begin with the id of a call (calls.h).
  kPageRequest = 7,  // v1::ReadPagesRequest
  kPageReply = 8,    // v1::ReadPagesResponse
  kCallError = 9,    // in place of any reply
  kCallPart = 10,    // the beginning of the call's next frame, or a further part of it
  // A session of a shared SQL channel is a call, too.
  kSessionHello = 11,     // v1::SqlHello
  kSessionRequest = 12,   // v1::SqlRequest
  kSessionResponse = 13,  // v1::SqlResponse
  kSessionCredit = 14,    // a varint: further bytes of responses that the client takes
  kSessionEnd = 15,       // from the node v1::SqlEnd; from the client nothing
  // v1::RedoHello or v1::SqlHello, the first frame each way and no other (but for a kSqlEnd). No
  // protocol that may come to the same port begins with this byte: HTTP/2 does with 'P', TLS with
  // 0x16.
  kHello = 0xd7,
  kAppendRequests = 0xe0,  // append_frames.h
  kAppendAnswers = 0xe1,
};

// Goes ahead of all else on an append channel, so that the port can give it to another thread.
inline constexpr char kAppendChannelPrefix = '\xd9';

std::array<char, kFrameHeaderBytes> FrameHeader(FrameKind kind, size_t payload_bytes);

struct Frame {
  FrameKind kind;
  std::string_view payload;
};

// Takes bytes as they come and gives frames.
class FrameReader {
 public:
  struct Room {
    char* begin;
    size_t size;
  };
  // Where the next bytes go, 64 KiB or more. Ends the life of every payload that was given.
  Room MakeRoom();
  void Took(size_t bytes);

  // The next frame; nullopt: more bytes have to come. INVALID_ARGUMENT: this is no such connection,
  // and nothing more may be asked.
  absl::StatusOr<std::optional<Frame>> Next();
  bool is_within_frame() const { return begin_ < end_; }
  // After the last frame that has come: between frames a reader then takes no memory, which counts
  // where thousands of connections are idle. Ends the life of every payload that was given.
  void Rest();
  bool has_begun() const { return has_begun_; }  // the hello has come

 private:
  std::string buffer_;
  size_t begin_ = 0, end_ = 0;  // what has come and was not given
  bool has_begun_ = false;
};

}  // namespace sextant::channel
