// ProtocolStream: a session over HTTP or MySQL in the place of a gRPC stream, so that a Load
// judges them, too. Internal to load/.
//
// These protocols have no tokens: an answer has no LSN, and only the writer is used.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "client/sql_stream.h"

namespace sextant::fault {

// Above the servers' own limits, so that they say what became of a request.
inline constexpr std::chrono::seconds kProtocolTimeout(15);

class ProtocolStream : public client::SqlStream {
 public:
  using SqlStream::SqlStream;

  absl::Status CheckSize(const v1::SqlRequest&) const override { return absl::OkStatus(); }
  bool Send(const v1::SqlRequest& request) override {
    response_.Clear();
    response_.set_is_last(true);
    may_have_committed_ = !request.atomic();
    end_ = Run(request, &response_);
    return true;
  }
  bool Receive(v1::SqlResponse* response) override {
    if (end_.ok()) *response = std::move(response_);
    return end_.ok();
  }
  const absl::Status& end() override { return end_; }
  bool is_unanswered_unbegun() override { return !may_have_committed_; }

 protected:
  // An error: the connection broke, and no answer will come.
  virtual absl::Status Run(const v1::SqlRequest& request, v1::SqlResponse* response) = 0;
  // From now on a request without an answer may have taken effect.
  void NoteCommitSent() { may_have_committed_ = true; }

  static void Fail(const std::string& message, bool is_unknown, v1::SqlResponse* response) {
    v1::SqlError* const error = response->mutable_error();
    error->set_message(message);
    error->set_outcome(is_unknown ? v1::SqlError::UNKNOWN : v1::SqlError::NOT_COMMITTED);
  }
  static bool OnlyReads(const v1::SqlRequest& request) {
    for (const v1::SqlStatement& statement : request.statements()) {
      if (!statement.sql().starts_with("SELECT")) return false;
    }
    return true;
  }

 private:
  v1::SqlResponse response_;
  absl::Status end_;
  bool may_have_committed_ = false;
};

}  // namespace sextant::fault
