// `bench records`: ordered appends to record logs.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "bench/generators/append_load.h"
#include "client/record_logs.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::cli {
namespace {

// Beyond that, a writer would make the load wait.
constexpr uint64_t kMostBytesInFlight = 16 << 20;
constexpr uint64_t kBytesBesideRecord = 512;

class RecordAppendStream final : public AppendStream {
 public:
  RecordAppendStream(const client::RecordLogs* logs, std::unique_ptr<client::RecordWriter> writer,
                     uint32_t bytes, Prng* prng)
      : logs_(*logs), bytes_(bytes), prng_(*prng), writer_(std::move(writer)) {}

  void Send(std::function<void(const absl::Status&)> done) override {
    append_.records.front() = DrawValue(&prng_, bytes_);
    writer_->AppendAsync(append_, [done = std::move(done)](const auto& at) { done(at.status()); });
  }
  bool EndsAt(const absl::Status& /*error*/) const override { return true; }
  client::AppendTransport transport() const override { return logs_.append_transport(); }

 private:
  const client::RecordLogs& logs_;
  const uint32_t bytes_;
  Prng& prng_;
  client::RecordAppend append_{.records = {""}};
  const std::unique_ptr<client::RecordWriter> writer_;
};

absl::Status LoadLogs(client::RecordLogs* logs, const std::vector<std::string>& names,
                      const BenchProgress& progress, BenchReport* report) {
  Prng prng(report->options.seed);
  std::vector<std::unique_ptr<AppendStream>> streams;
  for (int i = 0; i < report->options.streams; ++i) {
    ASSIGN_OR_RETURN(std::unique_ptr<client::RecordWriter> writer,
                     report->options.is_shared ? logs->Join(names[0]) : logs->Open(names[i]));
    streams.push_back(std::make_unique<RecordAppendStream>(logs, std::move(writer),
                                                           report->options.value_bytes, &prng));
  }
  return Measure(std::move(streams), progress, report);
}

}  // namespace

absl::StatusOr<BenchReport> RunRecordBench(const BenchOptions& options,
                                           const BenchProgress& progress) {
  BenchReport report{.name = "records", .options = options};
  const int streams = report.options.streams = std::clamp(options.streams, 1, options.clients);
  if (options.clients * (options.value_bytes + kBytesBesideRecord) > streams * kMostBytesInFlight) {
    return absl::InvalidArgumentError(
        "more than 16 MiB would be in flight on one log: use fewer --clients or more --streams");
  }
  const std::string run = absl::StrFormat("%016x", run::Random64());
  std::vector<std::string> names(options.is_shared ? 1 : streams);
  for (size_t i = 0; i < names.size(); ++i) names[i] = Text("sextant-bench/", run, "-", i);
  client::RecordLogs logs(options.EndpointsOfLoad(), OptionsOfLoad(options));
  absl::Status status = LoadLogs(&logs, names, progress, &report);
  for (const std::string& name : names) {
    const absl::Status deleted = logs.Delete(name);
    if (deleted.ok()) continue;
    if (report.ended_early.ok()) status.Update(deleted);
    progress(Text("the logs sextant-bench/", run, "-* stay: `sextant log delete` removes them"));
    break;
  }
  RETURN_IF_ERROR(status);
  return report;
}

}  // namespace sextant::cli
