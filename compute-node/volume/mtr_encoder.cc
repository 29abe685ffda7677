// See mtr_encoder.h.
#include "compute-node/volume/mtr_encoder.h"

#include <algorithm>
#include <utility>

#include "common/protocol/mtr_codec.h"

namespace sextant::compute {
namespace {

uint64_t PayloadBytes(const AppendedMtr& mtr) {
  uint64_t bytes = 0;
  for (const page::PageChange& change : mtr.changes) bytes += change.payload.size();
  return bytes;
}

}  // namespace

const std::string* MtrEncoder::Encode(const AppendedMtr& mtr) {
  const auto found = std::ranges::lower_bound(newest_, mtr.commit_lsn, {}, &Encoded::commit_lsn);
  if (found != newest_.end() && found->commit_lsn == mtr.commit_lsn) {
    return found->bytes.empty() ? nullptr : &found->bytes;
  }
  Encoded encoded{mtr.commit_lsn, {}};
  protocol::EncodeMtr(mtr, PayloadBytes(mtr) > limits_.max_payload_bytes, &encoded.bytes);
  if (encoded.bytes.size() > limits_.max_encoded_bytes) encoded.bytes.clear();
  Encoded* kept = &last_;
  if (found == newest_.end()) {
    bytes_ += encoded.bytes.size();
    kept = &newest_.emplace_back();
  }
  *kept = std::move(encoded);
  while (bytes_ > max_bytes_ && newest_.size() > 1) {
    bytes_ -= newest_.front().bytes.size();
    newest_.pop_front();
  }
  return kept->bytes.empty() ? nullptr : &kept->bytes;
}

}  // namespace sextant::compute
