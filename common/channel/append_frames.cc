// See append_frames.h.
#include "common/channel/append_frames.h"

#include "common/base/coding.h"
#include "common/channel/frames.h"

namespace sextant::channel {
namespace {

constexpr uint64_t kIsImage = 1, kHasBaseLsn = 2;
// In the place of an edit's page and flags. No edit has these flags.
constexpr std::string_view kRecordAppendTag("\0\4", 2);
constexpr size_t kMaxErrorBytes = 2048;
static_assert(kMaxUnansweredAppends * (kMaxErrorBytes + 8) <= kMaxPayloadBytes);

bool GetVarint32(std::string_view* in, uint32_t* value) {
  uint64_t wide = 0;
  if (!GetVarint(in, &wide) || wide > UINT32_MAX) return false;
  *value = static_cast<uint32_t>(wide);
  return true;
}

void PutEditHeader(std::string* out, PageNo page, std::optional<Lsn> base_lsn, uint64_t flags) {
  PutVarint(out, page.value());
  PutVarint(out, flags | (base_lsn ? kHasBaseLsn : 0));
  if (base_lsn) PutVarint(out, base_lsn->value());
}

bool GetEdit(std::string_view* in, page::EditBatch* batch) {
  uint64_t page = 0, flags = 0, base = 0, ranges = 0;
  if (!GetVarint(in, &page) || !GetVarint(in, &flags) || flags > (kIsImage | kHasBaseLsn)) {
    return false;
  }
  const bool is_image = (flags & kIsImage) != 0, has_base = (flags & kHasBaseLsn) != 0;
  if (has_base && !GetVarint(in, &base)) return false;
  batch->AddEdit(PageNo(page), has_base ? std::optional(Lsn(base)) : std::nullopt, is_image);
  if (!is_image && !GetVarint(in, &ranges)) return false;
  for (uint64_t left = is_image ? 1 : ranges; left > 0; --left) {
    uint32_t offset = 0;
    std::string_view bytes;
    if ((!is_image && !GetVarint32(in, &offset)) || !GetSized(in, &bytes)) return false;
    batch->AddRange(offset, bytes);
  }
  return true;
}

bool GetRecordAppend(std::string_view* in, page::EditBatch* batch) {
  in->remove_prefix(kRecordAppendTag.size());
  std::string_view log;
  uint64_t term = 0, position = 0, trim_before = 0, records = 0;
  if (!GetSized(in, &log) || !GetVarint(in, &term) || !GetVarint(in, &position) ||
      !GetVarint(in, &trim_before) || !GetVarint(in, &records)) {
    return false;
  }
  batch->AddRecordAppend(log, term, position, trim_before);
  for (std::string_view record; records > 0; --records) {
    if (!GetSized(in, &record)) return false;
    batch->AddRecord(record);
  }
  return true;
}

bool GetMtr(std::string_view* in, page::EditBatch* batch) {
  uint32_t timeout_ms = 0;
  uint64_t edits = 0;
  if (!GetVarint32(in, &timeout_ms) || !GetVarint(in, &edits)) return false;
  batch->AddMtr(/*id=*/0, timeout_ms);
  if (edits > 0 && in->starts_with(kRecordAppendTag)) {
    if (!GetRecordAppend(in, batch)) return false;
    --edits;
  }
  for (; edits > 0; --edits) {
    if (!GetEdit(in, batch)) return false;
  }
  return true;
}

bool GetAnswer(std::string_view* in, page::AppendAnswer* answer) {
  uint64_t code = 0, value = 0;
  if (!GetVarint(in, &code) || !GetVarint(in, &value)) return false;
  if (code == 0) {
    answer->commit_lsn = Lsn(value);
    return true;
  }
  std::string_view message;
  if (code > static_cast<uint64_t>(absl::StatusCode::kUnauthenticated) || value > 1 ||
      !GetSized(in, &message) || message.size() > kMaxErrorBytes) {
    return false;
  }
  answer->status = {static_cast<absl::StatusCode>(code), {message.data(), message.size()}};
  answer->is_unknown = value == 1;
  return true;
}

}  // namespace

void PutMtr(std::string* out, uint32_t timeout_ms, size_t part_count) {
  PutVarint(out, timeout_ms);
  PutVarint(out, part_count);
}

void PutRecordAppend(std::string* out, std::string_view log, uint64_t term, uint64_t position,
                     uint64_t trim_before, size_t record_count) {
  out->append(kRecordAppendTag);
  PutSized(out, log);
  for (const uint64_t number : {term, position, trim_before}) PutVarint(out, number);
  PutVarint(out, record_count);
}

void PutImageEdit(std::string* out, PageNo page, std::optional<Lsn> base_lsn,
                  std::string_view image) {
  PutEditHeader(out, page, base_lsn, kIsImage);
  PutSized(out, image);
}

void PutRangesEdit(std::string* out, PageNo page, std::optional<Lsn> base_lsn, size_t range_count) {
  PutEditHeader(out, page, base_lsn, 0);
  PutVarint(out, range_count);
}

void PutRange(std::string* out, uint32_t offset, std::string_view bytes) {
  PutVarint(out, offset);
  PutSized(out, bytes);
}

absl::StatusOr<page::EditBatch> DecodeAppendRequests(std::string_view payload) {
  page::EditBatch batch;
  batch.ReserveBytes(payload.size());
  while (!payload.empty()) {
    if (batch.mtrs().size() == kMaxUnansweredAppends || !GetMtr(&payload, &batch)) {
      return absl::InvalidArgumentError("a frame of appends is malformed");
    }
  }
  return batch;
}

void PutAnswer(std::string* out, const page::AppendAnswer& answer) {
  PutVarint(out, static_cast<uint64_t>(answer.status.code()));
  if (answer.status.ok()) return PutVarint(out, answer.commit_lsn.value());
  PutVarint(out, answer.is_unknown ? 1 : 0);
  const auto message = answer.status.message().substr(0, kMaxErrorBytes);
  PutSized(out, {message.data(), message.size()});
}

absl::Status DecodeAppendAnswers(std::string_view payload,
                                 std::vector<page::AppendAnswer>* answers) {
  answers->clear();
  while (!payload.empty()) {
    if (answers->size() == kMaxUnansweredAppends ||
        !GetAnswer(&payload, &answers->emplace_back())) {
      return absl::InvalidArgumentError("a frame of answers to appends is malformed");
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::channel
