// sextant.v1 VolumeService messages <-> what the writer takes and gives.
#pragma once

#include "common/log/record.h"
#include "common/page/append_answer.h"
#include "common/page/edit_batch.h"
#include "sextant/v1/volume.pb.h"

namespace sextant::server {

void AddTo(page::EditBatch* batch, const v1::AppendMtrRequest& request);
page::EditBatch BatchOf(const v1::AppendMtrBatch& message);
void ToProto(const page::AppendAnswer& answer, v1::AppendMtrResponse* out);
void ToProto(log::RedoRecord record, v1::TailRecord* out);

}  // namespace sextant::server
