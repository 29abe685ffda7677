// How encoded mini-transactions reach one node: over an append channel (docs/design/formats.md),
// or over gRPC where there is none. Internal to client/.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/volume_calls.h"
#include "common/page/append_answer.h"

namespace sextant::client {

// As the append channel carries it. INVALID_ARGUMENT: it is too large for either transport.
absl::StatusOr<std::string> EncodeMtr(const std::vector<PageEdit>& edits, absl::Duration timeout);
// The same with records for a log.
struct RecordsAt {
  std::string_view log;
  uint64_t term = 0, position = 0, trim_before = 0;
  std::span<const std::string> records;
};
absl::StatusOr<std::string> EncodeMtr(const RecordsAt& append, const std::vector<PageEdit>& edits,
                                      absl::Duration timeout);

// Appends one, and waits for the answer for `timeout`. `*lsn`: its commit LSN.
VolumeCalls::Tried AppendOnce(VolumeCalls* calls, const VolumeNode& node, std::string_view mtr,
                              absl::Duration timeout, uint64_t* lsn);

// A stream of appends. One thread at a time sends, while another one receives.
class AppendLink {
 public:
  // An error: the node refuses, or cannot be reached.
  static absl::StatusOr<std::unique_ptr<AppendLink>> Open(const VolumeNode& node);
  virtual ~AppendLink() = default;

  virtual AppendTransport transport() const = 0;
  // `mtrs`: several of EncodeMtr, joined. False: the stream is broken.
  virtual bool Send(std::string_view mtrs) = 0;
  // The node ends the stream once it has answered the rest.
  virtual void FinishSending() = 0;
  // Waits for the next answers. False: the stream has ended.
  virtual bool Receive(std::vector<page::AppendAnswer>* answers) = 0;
  // After both directions have ended: why, and whether what has no answer was not begun.
  virtual VolumeCalls::Tried Finish() = 0;
};

}  // namespace sextant::client
