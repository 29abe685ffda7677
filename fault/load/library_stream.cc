// See library_stream.h.
#include "fault/load/library_stream.h"

#include "client/errors.h"

namespace sextant::fault {

bool LibraryStream::Receive(v1::SqlResponse* response) {
  const absl::Status status = calls_->Receive(response);
  if (status.ok()) return true;
  response->Clear();
  response->set_is_last(true);
  v1::SqlError* const error = response->mutable_error();
  error->set_code(static_cast<uint32_t>(status.code()));
  error->set_message(status.ToString());
  error->set_outcome(client::IsOutcomeUnknown(status) ? v1::SqlError::UNKNOWN
                                                      : v1::SqlError::NOT_COMMITTED);
  return true;
}

}  // namespace sextant::fault
