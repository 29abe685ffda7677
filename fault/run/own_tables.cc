// See own_tables.h.
#include "fault/run/own_tables.h"

#include <memory>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"
#include "fault/load/statements.h"

namespace sextant::fault {
namespace {

class PrefixedStream final : public client::SqlStream {
 public:
  PrefixedStream(std::unique_ptr<client::SqlStream> stream, const std::string& prefix)
      : SqlStream(stream->address()), stream_(std::move(stream)) {
    for (const char* table : kLoadTables) names_.emplace_back(table, prefix + table);
  }

  bool Send(const v1::SqlRequest& request) override {
    v1::SqlRequest renamed = request;
    for (auto& each : *renamed.mutable_statements())
      absl::StrReplaceAll(names_, each.mutable_sql());
    return stream_->Send(renamed);
  }
  absl::Status CheckSize(const v1::SqlRequest& sent) const override {
    return stream_->CheckSize(sent);
  }
  bool Receive(v1::SqlResponse* response) override { return stream_->Receive(response); }
  const absl::Status& end() override { return stream_->end(); }
  bool is_unanswered_unbegun() override { return stream_->is_unanswered_unbegun(); }
  void Cancel() override { stream_->Cancel(); }

 private:
  const std::unique_ptr<client::SqlStream> stream_;
  std::vector<std::pair<std::string, std::string>> names_;
};

}  // namespace

OwnTables::OwnTables() : prefix_(absl::StrFormat("sextant_fault_%016x_", run::Random64())) {}

OpenStream OwnTables::opener() const {
  return [prefix = prefix_](const std::string& address,
                            absl::Duration patience) -> OpenStream::result_type {
    ASSIGN_OR_RETURN(auto stream, OpenAsClients(address, patience));
    return std::make_unique<PrefixedStream>(std::move(stream), prefix);
  };
}

absl::Status OwnTables::Drop(const std::vector<std::string>& endpoints,
                             absl::Duration timeout) const {
  // A reader that lags would find nothing to drop. The CREATE makes it refuse the request.
  Statements statements = MakeTables();
  for (const char* table : kLoadTables) {
    statements.push_back(SqlCaller::Statement(Text("DROP TABLE ", table)));
  }
  SqlCaller caller(endpoints, absl::Seconds(10), /*must_write=*/false, opener());
  size_t turn = 0;
  const auto drop = [&] { return caller.Connect(turn++) && caller.Execute(statements, true).ok(); };
  if (run::PollUntil(timeout, absl::Milliseconds(100), drop)) return absl::OkStatus();
  return absl::UnavailableError(
      Text("the tables ", prefix_, "* may be left: drop them when the database takes commits"));
}

}  // namespace sextant::fault
