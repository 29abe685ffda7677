// See volume_wire.h.
#include "compute-node/service/volume_wire.h"

#include <utility>

namespace sextant::server {

void AddTo(page::EditBatch* batch, const v1::AppendMtrRequest& request) {
  batch->AddMtr(request.id(), request.timeout_ms(), request.physical());
  if (request.has_records()) {
    const v1::RecordAppend& append = request.records();
    batch->AddRecordAppend(append.log(), append.term(), append.position(), append.trim_before());
    for (const std::string& record : append.records()) batch->AddRecord(record);
  }
  for (const v1::PageEdit& in : request.edits()) {
    const auto base_lsn = in.has_base_lsn() ? std::optional(Lsn(in.base_lsn())) : std::nullopt;
    batch->AddEdit(PageNo(in.page()), base_lsn, in.has_image());
    if (in.has_image()) batch->AddRange(0, in.image());
    for (const v1::PageRange& range : in.ranges().ranges()) {
      batch->AddRange(range.offset(), range.bytes());
    }
  }
}

page::EditBatch BatchOf(const v1::AppendMtrBatch& message) {
  page::EditBatch batch;
  for (const v1::AppendMtrRequest& request : message.mtrs()) AddTo(&batch, request);
  return batch;
}

void ToProto(const page::AppendAnswer& answer, v1::AppendMtrResponse* out) {
  out->set_id(answer.id);
  if (answer.status.ok()) return out->set_commit_lsn(answer.commit_lsn.value());
  out->set_code(static_cast<uint32_t>(answer.status.code()));
  out->set_message(std::string(answer.status.message()));
  out->set_outcome(answer.is_unknown ? v1::AppendMtrResponse::UNKNOWN
                                     : v1::AppendMtrResponse::NOT_APPENDED);
}

void ToProto(log::RedoRecord record, v1::TailRecord* out) {
  out->set_lsn(record.header.lsn.value());
  out->set_page(record.header.page.value());
  out->set_prev_page_lsn(record.header.prev_page_lsn.value());
  out->set_epoch(record.header.epoch.value());
  out->set_is_cpl(record.header.is_cpl);
  out->set_is_full_image(record.header.is_full_image);
  out->set_payload(std::move(record.payload));
}

}  // namespace sextant::server
