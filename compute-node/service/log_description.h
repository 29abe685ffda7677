// A record log as LogService.List and the status describe it. Internal to server/.
#pragma once

#include <string>
#include <vector>

#include "common/base/status.h"
#include "compute-node/records/record_log.h"

namespace sextant::server {

// Fills the fields that v1::LogDescription and v1::RecordLogProgress share.
template <typename Message>
absl::Status DescribeLog(const records::RecordLog& log, Message* out) {
  const records::Head& head = log.head();
  out->set_name(std::string(head.name.view()));
  out->set_term(head.term);
  out->set_start(head.start.position);
  out->set_end(head.end.position);
  out->set_bytes(head.end.offset - head.start.offset);
  ASSIGN_OR_RETURN(const std::vector<records::Cursor> cursors, log.Cursors());
  for (const records::Cursor& cursor : cursors) {
    auto* const row = out->add_cursors();
    row->set_name(cursor.name);
    row->set_position(cursor.position);
  }
  return absl::OkStatus();
}

}  // namespace sextant::server
