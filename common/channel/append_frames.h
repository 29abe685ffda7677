// The payloads of the append channel: mini-transactions one way, their answers the other. Core.
//
// Each payload is its items one after the other, so encoded items are joined by concatenation.
// docs/design/formats.md, "Channels", has the layout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/page/append_answer.h"
#include "common/page/edit_batch.h"

namespace sextant::channel {

// In the initial metadata of VolumeService.AppendStream: the node takes append channels.
inline constexpr char kAppendChannelKey[] = "sextant-append-channel";
inline const char* AppendChannelValue(bool has_tls) { return has_tls ? "tls" : "plain"; }

// The window of a client: so many requests may be unanswered, and it sends a frame only while
// the unanswered ones have fewer bytes than this.
inline constexpr size_t kMaxUnansweredAppends = 4096;
inline constexpr size_t kMaxUnansweredAppendBytes = 16 << 20;

// A mini-transaction is PutMtr and then its parts: a record append, if any, and its edits. A record
// append is PutRecordAppend and then PutSized for each record. An edit is PutImageEdit, or
// PutRangesEdit and then its ranges.
void PutMtr(std::string* out, uint32_t timeout_ms, size_t part_count);
void PutRecordAppend(std::string* out, std::string_view log, uint64_t term, uint64_t position,
                     uint64_t trim_before, size_t record_count);
void PutImageEdit(std::string* out, PageNo page, std::optional<Lsn> base_lsn,
                  std::string_view image);
void PutRangesEdit(std::string* out, PageNo page, std::optional<Lsn> base_lsn, size_t range_count);
void PutRange(std::string* out, uint32_t offset, std::string_view bytes);
// INVALID_ARGUMENT: malformed, or more than kMaxUnansweredAppends. All ids are 0.
absl::StatusOr<page::EditBatch> DecodeAppendRequests(std::string_view payload);

// Without its id, because answers come in the order of the requests. A long message is cut.
void PutAnswer(std::string* out, const page::AppendAnswer& answer);
// Replaces `answers`. INVALID_ARGUMENT: as above.
absl::Status DecodeAppendAnswers(std::string_view payload,
                                 std::vector<page::AppendAnswer>* answers);

}  // namespace sextant::channel
