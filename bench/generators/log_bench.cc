// `bench log`: the log service without SQL.
#include <grpcpp/channel.h>

#include <algorithm>
#include <optional>

#include "absl/time/clock.h"
#include "bench/generators/append_load.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::cli {
namespace {

// `edit` has one range of random bytes. If that is too short to identify a scratch page
// (common/page/scratch.h), this adds the mark at the start of the page and moves the range behind
// it.
void MarkShortEdit(client::PageEdit* edit) {
  client::PageEdit::Range& value = edit->ranges.front();
  if (value.bytes.size() >= page::kScratchMarkBytes) return;
  value.offset = std::max<uint32_t>(value.offset, page::kScratchMarkBytes);
  edit->ranges.insert(edit->ranges.begin(), {.offset = 0, .bytes = page::ScratchMark()});
}

struct PageSpan {
  uint64_t first = 0;
  uint64_t count = 0;
  uint32_t page_bytes = 0;
};

// Writing in the last quarter would make the volume grow by a group.
absl::StatusOr<PageSpan> ChoosePages(const BenchOptions& options) {
  client::Volume node({options.endpoint}, {.preference = client::Preference::kOnly});
  ASSIGN_OR_RETURN(const client::VolumeFacts volume, node.Facts());
  const uint64_t count = std::min(options.pages, volume.page_count / 2);
  const uint64_t first = volume.page_count - volume.page_count / 4 - count;
  if (count == 0) return absl::FailedPreconditionError("the volume has only one page");
  if (options.value_bytes > volume.page_bytes) {
    return absl::InvalidArgumentError(
        Text("--value-bytes ", options.value_bytes, " is more than a page of ", volume.page_bytes));
  }
  return PageSpan{first, count, volume.page_bytes};
}

// Loads the pages into the writer's cache. An edit without bytes reads its page and appends
// nothing.
absl::Status WarmPages(const std::string& endpoint, const PageSpan& span) {
  constexpr uint64_t kPagesPerCall = 128;
  constexpr uint64_t kMostBytes = 256 << 20;  // more would not stay in a cache of the usual size
  const uint64_t count = std::min(span.count, kMostBytes / span.page_bytes);
  v1::VolumeService::Stub stub(rpc::ChannelToNode(endpoint));
  for (uint64_t done = 0; done < count;) {
    v1::AppendMtrRequest request;
    for (const uint64_t end = std::min(done + kPagesPerCall, count); done < end; ++done) {
      request.add_edits()->set_page(span.first + done);
    }
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(10)));
    v1::AppendMtrResponse response;
    RETURN_IF_ERROR(rpc::FromGrpc(stub.Append(&context, request, &response), endpoint));
  }
  return absl::OkStatus();
}

class PageEditStream final : public AppendStream {
 public:
  PageEditStream(const BenchOptions& options, const PageSpan& span, Prng* prng)
      : span_(span),
        bytes_(options.value_bytes),
        guard_lsn_(options.guard_lsn),
        prng_(*prng),
        volume_(options.EndpointsOfLoad(), OptionsOfLoad(options)) {}

  void Send(std::function<void(const absl::Status&)> done) override {
    std::vector<client::PageEdit> edits(1);
    edits[0].page = span_.first + prng_.Below(span_.count);
    client::PageEdit::Range& range = edits[0].ranges.emplace_back();
    range.offset = static_cast<uint32_t>(prng_.Below(span_.page_bytes - bytes_ + 1));
    range.bytes = DrawValue(&prng_, bytes_);
    MarkShortEdit(&edits[0]);
    if (guard_lsn_.has_value()) edits.push_back({.page = 0, .base_lsn = guard_lsn_});
    volume_.AppendAsync(std::move(edits), [this, done = std::move(done)](const auto& lsn) {
      done(EndsAt(lsn.status()) ? absl::AbortedError("somebody else has begun to use this database")
                                : lsn.status());
    });
  }
  bool EndsAt(const absl::Status& error) const override {
    return guard_lsn_.has_value() && absl::IsAborted(error);
  }
  client::AppendTransport transport() const override { return volume_.append_transport(); }

 private:
  const PageSpan span_;
  const uint32_t bytes_;
  const std::optional<uint64_t> guard_lsn_;
  Prng& prng_;
  client::Volume volume_;
};

}  // namespace

absl::StatusOr<BenchReport> RunLogBench(const BenchOptions& options,
                                        const BenchProgress& progress) {
  BenchReport report{.name = "log", .options = options};
  report.options.streams = std::min(std::max(options.streams, 1), options.clients);
  ASSIGN_OR_RETURN(const PageSpan span, ChoosePages(options));
  Prng prng(options.seed);
  if (options.warmup_seconds > 0) RETURN_IF_ERROR(WarmPages(options.endpoint, span));
  std::vector<std::unique_ptr<AppendStream>> connections(report.options.streams);
  for (auto& stream : connections) stream = std::make_unique<PageEditStream>(options, span, &prng);
  RETURN_IF_ERROR(Measure(std::move(connections), progress, &report));
  return report;
}

}  // namespace sextant::cli
