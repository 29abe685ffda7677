// Fuzzes the payloads of the append channel: whatever decodes, as requests or as answers, encodes
// to the same bytes.
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/channel/append_frames.h"
#include "tests/fuzz/fuzz_target.h"

namespace sextant::fuzz {
namespace {

void PutEdit(const page::EditBatch& batch, const page::EditBatch::Edit& edit, std::string* out) {
  const auto ranges = batch.RangesOf(edit);
  if (edit.is_image) {
    SEXTANT_CHECK(ranges.size() == 1 && ranges[0].offset == 0);
    return channel::PutImageEdit(out, edit.page, edit.base_lsn, batch.BytesOf(ranges[0]));
  }
  channel::PutRangesEdit(out, edit.page, edit.base_lsn, ranges.size());
  for (const auto& range : ranges) channel::PutRange(out, range.offset, batch.BytesOf(range));
}

void CheckRequests(std::string_view payload) {
  const absl::StatusOr<page::EditBatch> batch = channel::DecodeAppendRequests(payload);
  if (!batch.ok()) return;
  std::string again;
  for (const page::EditBatch::Mtr& mtr : batch->mtrs()) {
    channel::PutMtr(&again, mtr.timeout_ms, mtr.edit_count + (mtr.append ? 1 : 0));
    if (const auto& append = mtr.append) {
      channel::PutRecordAppend(&again, batch->BytesOf(append->log), append->term, append->position,
                               append->trim_before, append->record_count);
      for (const auto& record : batch->RecordsOf(*append)) PutSized(&again, batch->BytesOf(record));
    }
    for (const page::EditBatch::Edit& edit : batch->EditsOf(mtr)) PutEdit(*batch, edit, &again);
  }
  SEXTANT_CHECK(again == payload);
}

void CheckAnswers(std::string_view payload) {
  std::vector<page::AppendAnswer> answers;
  if (!channel::DecodeAppendAnswers(payload, &answers).ok()) return;
  std::string again;
  for (const page::AppendAnswer& answer : answers) channel::PutAnswer(&again, answer);
  SEXTANT_CHECK(again == payload);
}

}  // namespace
}  // namespace sextant::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view payload(reinterpret_cast<const char*>(data), size);
  sextant::fuzz::CheckRequests(payload);
  sextant::fuzz::CheckAnswers(payload);
  return 0;
}
