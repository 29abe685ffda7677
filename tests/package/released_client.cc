// A program that was written against the installed headers of release bc3070b. It names everything
// that they declare, and must go on compiling and linking. It is never run. Do not adapt it.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/access.h"
#include "client/errors.h"
#include "client/options.h"
#include "client/session.h"
#include "client/types.h"
#include "client/volume.h"
#include "client/volume_types.h"
#include "common/base/status.h"

namespace client = sextant::client;

template <typename... Values>
void Use(const Values&...) {}

absl::Status UseAccess() {
  ASSIGN_OR_RETURN(const client::Access read, client::ReadLogin("login"));
  return client::UseAccess({.login = read.login, .tls_ca = "ca.pem", .tls_cert = "node.pem"});
}

absl::Status UseErrors(const absl::Status& error) {
  Use(client::IsOutcomeUnknown(error), client::Outcome::kNotCommitted, client::Outcome::kUnknown);
  const client::ErrorInfo info = client::InfoOf(error);
  return client::WithInfo(error, {.outcome = client::Outcome::kPartlyCommitted,
                                  .is_retriable = info.is_retriable,
                                  .statement_index = info.statement_index});
}

void UseReply(const client::Reply& reply) {
  Use(reply.lsn, reply.snapshot, reply.in_transaction);
  for (const client::Result& result : reply.results) {
    const std::vector<std::string>& columns = result.columns;
    Use(columns, result.rows, result.changes, result.last_insert_rowid, result.warning);
  }
  for (const client::Row& row : reply.rows()) {
    const client::Value& value = row[0];
    // The second call finds ToText by its argument.
    Use(client::ToText(value), ToText(value), std::get<int64_t>(value), std::get<double>(value),
        std::get<std::string>(value), std::get<client::Blob>(value) == client::Blob{.bytes = "b"},
        std::holds_alternative<std::monostate>(value));
  }
}

absl::Status UseSql() {
  Use(client::Preference::kWriter, client::Preference::kAny, client::Preference::kOnly);
  client::Client cluster({"127.0.0.1:7200"});
  ASSIGN_OR_RETURN(const std::string writer, cluster.FindWriter(absl::Seconds(1)));
  const std::unique_ptr<client::Session> session =
      cluster.NewSession({.preference = client::Preference::kReader,
                          .connect_patience = absl::Seconds(1),
                          .patience = absl::Seconds(1),
                          .token = 1});
  const client::Statement statement{.sql = "SELECT ?", .parameters = {1.5}, .is_script = false};
  ASSIGN_OR_RETURN(const client::Reply reply,
                   session->Execute(client::Request{.statements = {statement},
                                                    .is_atomic = true,
                                                    .timeout = absl::Seconds(1),
                                                    .as_of_lsn = 1,
                                                    .as_of_time = absl::UnixEpoch(),
                                                    .manages_users = false}));
  UseReply(reply);
  // Without the names of the fields, their order counts.
  Use(client::Request{
      {{"SELECT 1", {}, true}}, true, absl::Seconds(1), 1, absl::UnixEpoch(), false});
  Use(session->Execute("SELECT ?", {int64_t{7}}), session->QueryOne("SELECT 1"),
      session->Batch({statement}));
  session->Observe(session->token());
  Use(writer, session->in_transaction(), session->address(), session->moves());
  session->Cancel();
  return session->Transaction([](client::Session&) { return absl::OkStatus(); }, 3);
}

absl::Status UseVolume() {
  client::Volume volume({"127.0.0.1:7200"},
                        client::VolumeOptions{.preference = client::Preference::kAny,
                                              .patience = absl::Seconds(1),
                                              .append_timeout = absl::Seconds(1)});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  Use(facts.volume, facts.page_bytes, facts.page_count, facts.epoch, facts.vdl);
  const client::PageEdit edit{
      .page = 1, .image = "", .ranges = {{.offset = 0, .bytes = "b"}}, .base_lsn = 0};
  ASSIGN_OR_RETURN(const uint64_t lsn, volume.Append({edit}));
  volume.AppendAsync({edit}, client::Volume::Appended([](const absl::StatusOr<uint64_t>&) {}));

  const client::Moment moment{.lsn = lsn, .time = absl::UnixEpoch()};
  ASSIGN_OR_RETURN(const std::unique_ptr<client::ReadPoint> point, volume.Hold(moment));
  ASSIGN_OR_RETURN(client::Page page, volume.ReadPage(1));
  Use(point->status(), volume.ReadPage(1, *point), volume.ReadPage(1, point->lsn()), page.lsn,
      page.read_point);
  const client::Volume::TakePage take = [](uint64_t, std::string_view) { return true; };
  Use(volume.Scan(moment, take), volume.ReadPages(0, 1, lsn, take));

  const std::unique_ptr<client::LogTail> tail = volume.Tail(lsn);
  ASSIGN_OR_RETURN(const client::MiniTransaction next, tail->Next());
  for (const client::LogRecord& record : next.records) {
    Use(next.lsn, record.lsn, record.page, record.prev_page_lsn, record.epoch, record.is_image,
        record.payload);
    RETURN_IF_ERROR(client::ApplyTo(&page.bytes, record));
  }
  tail->Cancel();
  return absl::OkStatus();
}

// NOLINTNEXTLINE(bugprone-exception-escape): programs of that release use std::get on a value.
int main() { return UseAccess().ok() && UseErrors(UseSql()).ok() && UseVolume().ok() ? 0 : 1; }
