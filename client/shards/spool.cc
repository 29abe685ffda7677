// See spool.h.
#include "client/shards/spool.h"

#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/request/wire.h"

namespace sextant::client {
namespace {

absl::Status StatusOfTempFile(int rc) {
  if (rc == SQLITE_OK) return absl::OkStatus();
  RETURN_IF_ERROR(sql::LackOfTemp(rc));
  return absl::InternalError(
      Text("a temporary file has failed (", sqlite3_errstr(rc), "): check this node's TMPDIR"));
}

}  // namespace

absl::Status Spool::Push(sql::Response response) {
  if (empty()) {
    begin_ = end_ = 0;
    RETURN_IF_ERROR(StatusOfTempFile(file_.emplace().Create()));
  }
  v1::SqlResponse message;
  sql::ToProto(std::move(response), &message);
  const std::string bytes = message.SerializeAsString();
  RETURN_IF_ERROR(StatusOfTempFile(file_->Write(end_, bytes)));
  end_ += sizes_.emplace_back(bytes.size());
  return absl::OkStatus();
}

absl::StatusOr<sql::Response> Spool::Pop() {
  std::string bytes(sizes_.front(), '\0');
  RETURN_IF_ERROR(StatusOfTempFile(file_->Read(begin_, &bytes)));
  begin_ += bytes.size();
  sizes_.pop_front();
  if (empty()) file_.reset();
  v1::SqlResponse message;
  if (!message.ParseFromString(bytes)) return StatusOfTempFile(SQLITE_CORRUPT);
  return sql::FromProto(&message);
}

}  // namespace sextant::client
