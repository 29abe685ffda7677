// A program that was written against the installed headers of release 0.5.0. It names what they add
// to those of 0.4.0, and must go on compiling and linking. It is never run. Do not adapt it.
#include <cstdint>
#include <memory>
#include <optional>

#include "client/record_logs.h"
#include "common/base/status.h"

namespace client = sextant::client;

template <typename... Values>
void Use(const Values&...) {}

absl::Status UseRecordLogs() {
  client::RecordLogs logs({"127.0.0.1:7200"}, client::VolumeOptions{});
  ASSIGN_OR_RETURN(const std::unique_ptr<client::RecordWriter> producer, logs.Join("app"));
  Use(producer->term(), logs.Open("orders", client::OpenOptions{.replaces = uint64_t{1}}));

  const client::ReadOptions options{.follows = true,
                                    .history = "",
                                    .since = absl::UnixEpoch(),
                                    .last = uint64_t{10},
                                    .timeout = absl::Seconds(1)};
  const std::unique_ptr<client::RecordReader> reader = logs.Read("app", options);
  ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
  for (const std::optional<absl::Time>& time : batch.times) Use(time);
  const client::CursorOptions cursor{.history = batch.history, .expected = batch.position};
  const std::optional<uint64_t> lost =
      client::DivergedAt(logs.SetCursor("app", "billing", batch.end, cursor));

  ASSIGN_OR_RETURN(const client::LogFacts log, logs.Describe("app"));
  Use(lost, log.is_shared, log.retention.has_limit(), log.held_by);
  return logs.SetRetention(
      "app", client::Retention{.max_age = absl::Hours(1), .max_bytes = 1, .passes_cursors = true});
}

int main() { return UseRecordLogs().ok() ? 0 : 1; }
