// Pieces: how a message that is larger than one may be goes over a stream. Its encoding is cut up,
// and each part is sent as a message of the same type that holds nothing else (`piece`, sql.proto).
#pragma once

#include <algorithm>
#include <string>

#include "absl/status/status.h"
#include "common/rpc/channel.h"

namespace sextant::rpc {

inline constexpr size_t kPieceBytes = 2 << 20;  // below the limit that gRPC has by default
// The largest message in pieces: a row of the largest size, and as much again for what is around
// it.
inline constexpr size_t kMaxPiecedBytes = 128 << 20;

template <typename Message>
bool NeedsPieces(const Message& message) {
  return message.ByteSizeLong() > static_cast<size_t>(kMaxMessageBytes);
}

template <typename Message>
class PieceCutter {
 public:
  explicit PieceCutter(const Message& message) : encoded_(message.SerializeAsString()) {}
  bool is_done() const { return at_ == encoded_.size(); }
  void Next(Message* piece) {
    piece->Clear();
    const size_t size = std::min(kPieceBytes, encoded_.size() - at_);
    piece->set_piece(encoded_.data() + at_, size);
    at_ += size;
    piece->set_has_more_pieces(!is_done());
  }

 private:
  const std::string encoded_;
  size_t at_ = 0;
};

template <typename Message>
class PieceJoiner {
 public:
  // Takes a message that has come. If it is whole, or the last piece of one, that is in `message`.
  absl::Status Add(Message* message, bool* is_whole) {
    *is_whole = !message->has_more_pieces();
    if (message->piece().empty()) return absl::OkStatus();
    if (encoded_.size() + message->piece().size() > kMaxPiecedBytes) {
      return absl::ResourceExhaustedError("a chunked message is larger than 128 MiB");
    }
    encoded_ += message->piece();
    if (!*is_whole) return absl::OkStatus();
    const bool is_parsed = message->ParseFromString(encoded_);
    encoded_ = {};
    return is_parsed ? absl::OkStatus()
                     : absl::InvalidArgumentError("the chunks do not form a valid message");
  }

 private:
  std::string encoded_;
};

}  // namespace sextant::rpc
