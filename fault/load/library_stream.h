// LibraryStream: a session of the client library in the place of a bare stream.
//
// So a Load judges the library too: what it repeats by itself, where it goes for that, and what it
// says became of the rest.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "client/sql_calls.h"

namespace sextant::fault {

class LibraryStream final : public client::SqlStream {
 public:
  LibraryStream(std::string address, std::unique_ptr<client::SqlCalls> calls)
      : SqlStream(std::move(address)), calls_(std::move(calls)) {}

  absl::Status CheckSize(const v1::SqlRequest&) const override { return absl::OkStatus(); }
  bool Send(const v1::SqlRequest& request) override {
    calls_->Start(request);
    return true;
  }
  // What the library reports as a status is the last response's error.
  bool Receive(v1::SqlResponse* response) override;
  // It never breaks: the library goes on with another one.
  const absl::Status& end() override { return end_; }
  bool is_unanswered_unbegun() override { return false; }
  void Cancel() override { calls_->Cancel(); }

 private:
  const std::unique_ptr<client::SqlCalls> calls_;
  const absl::Status end_;
};

}  // namespace sextant::fault
