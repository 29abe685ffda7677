// See volume.h.
#include "client/volume.h"

#include <algorithm>
#include <utility>

#include "client/append_link.h"
#include "client/append_pipe.h"
#include "client/held_point.h"
#include "client/log_follower.h"
#include "client/volume_calls.h"
#include "client/volume_scan.h"
#include "common/base/status.h"
#include "common/page/delta.h"

namespace sextant::client {
namespace {

absl::StatusOr<Page> ReadAt(VolumeCalls* calls, uint64_t number,
                            const std::optional<uint64_t>& read_point) {
  v1::ReadPageRequest request;
  request.set_page(number);
  request.set_physical(calls->options().is_physical);
  if (read_point.has_value()) request.set_read_point(*read_point);
  const uint64_t at_least = read_point.value_or(calls->token());
  v1::ReadPageResponse response;
  RETURN_IF_ERROR(calls->Read([&](const VolumeNode& node) -> VolumeCalls::Tried {
    grpc::ClientContext context;
    context.set_deadline(calls->ReadDeadline());
    const grpc::Status status = node.stub->ReadPage(&context, request, &response);
    if (status.ok() && response.read_point() < at_least) {
      return {.status = absl::OutOfRangeError("the node has not reached that LSN yet")};
    }
    return TriedRead(status, node);
  }));
  return Page{std::move(*response.mutable_image()), response.page_lsn(), response.read_point()};
}

}  // namespace

absl::Status ApplyTo(std::string* page, const LogRecord& record) {
  return page::ApplyPayload(record.payload, record.is_image, page);
}

Volume::Volume(std::vector<std::string> endpoints, const VolumeOptions& options)
    : calls_(std::make_shared<VolumeCalls>(std::move(endpoints), options)),
      pipe_(std::make_unique<AppendPipe>(calls_)) {}
Volume::~Volume() = default;

absl::StatusOr<VolumeFacts> Volume::Facts() {
  v1::GetVolumeRequest request;
  request.set_physical(calls_->options().is_physical);
  v1::GetVolumeResponse response;
  RETURN_IF_ERROR(calls_->Read([&](const VolumeNode& node) {
    grpc::ClientContext context;
    context.set_deadline(calls_->ReadDeadline());
    return TriedRead(node.stub->GetVolume(&context, request, &response), node);
  }));
  return VolumeFacts{.volume = response.volume(),
                     .page_bytes = response.page_bytes(),
                     .page_count = response.page_count(),
                     .epoch = response.epoch(),
                     .vdl = response.vdl(),
                     .is_raw = response.is_raw()};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a released signature
absl::StatusOr<uint64_t> Volume::Append(std::vector<PageEdit> edits) {
  const absl::Duration timeout = calls_->options().append_timeout;
  ASSIGN_OR_RETURN(const std::string mtr, EncodeMtr(edits, timeout));
  uint64_t lsn = 0;
  RETURN_IF_ERROR(calls_->Repeat(Preference::kWriter, [&](const VolumeNode& node) {
    return AppendOnce(calls_.get(), node, mtr, timeout + kAnswerPatience, &lsn);
  }));
  calls_->Observe(lsn);
  return lsn;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a released signature
void Volume::AppendAsync(std::vector<PageEdit> edits, Appended done) {
  absl::StatusOr<std::string> mtr = EncodeMtr(edits, calls_->options().append_timeout);
  if (!mtr.ok()) return done(mtr.status());
  pipe_->Append(*std::move(mtr), std::move(done));
}

// Pages that are not in use are left alone, so a large range costs little and grows no volume.
absl::Status Volume::Free(uint64_t first, uint64_t count) {
  constexpr size_t kFreedAtOnce = 256;
  ASSIGN_OR_RETURN(const std::unique_ptr<ReadPoint> now, Hold());
  std::vector<PageEdit> edits;
  absl::Status freed;
  RETURN_IF_ERROR(ListPages(first, *now, [&](uint64_t number, uint64_t) {
    if (number - first >= count) return false;
    edits.push_back({.page = number, .image = ""});
    if (edits.size() == kFreedAtOnce) freed = Append(std::exchange(edits, {})).status();
    return freed.ok();
  }));
  return freed.ok() && !edits.empty() ? Append(std::move(edits)).status() : freed;
}

AppendTransport Volume::append_transport() const { return calls_->transport(); }

absl::StatusOr<Page> Volume::ReadPage(uint64_t page) {
  return ReadAt(calls_.get(), page, std::nullopt);
}
absl::StatusOr<Page> Volume::ReadPage(uint64_t page, uint64_t read_point) {
  return ReadAt(calls_.get(), page, read_point);
}
absl::StatusOr<Page> Volume::ReadPage(uint64_t page, const ReadPoint& at) {
  return ReadAt(calls_.get(), page, at.lsn());
}

absl::StatusOr<std::unique_ptr<ReadPoint>> Volume::Hold(const Moment& moment) {
  return HoldMoment(calls_, moment);
}

absl::StatusOr<uint64_t> Volume::Scan(const Moment& moment, const TakePage& take) {
  return ScanPages(calls_.get(), moment, take);
}

absl::Status Volume::ReadPages(uint64_t first, uint64_t count, uint64_t read_point,
                               const TakePage& take) {
  return ReadPageRange(calls_.get(), first, count, read_point, take);
}

absl::Status Volume::ReadListedPages(const std::vector<uint64_t>& pages, uint64_t read_point,
                                     const TakePage& take) {
  if (pages.empty()) return absl::OkStatus();
  if (!std::ranges::is_sorted(pages)) return absl::InvalidArgumentError("the pages must ascend");
  const uint64_t span = pages.back() - pages.front() + 1;
  const uint64_t count = span <= 2 * pages.size() ? span : 1;
  return ReadPageRange(calls_.get(), pages.front(), count, read_point, take, pages);
}

absl::Status Volume::ScanWritten(uint64_t first, const ReadPoint& at, const TakeWritten& take) {
  return ScanWrittenPages(calls_.get(), first, at.lsn(), Listed::kWritten, take);
}

absl::Status Volume::ScanUsed(uint64_t first, const ReadPoint& at, const TakeWritten& take) {
  return ScanWrittenPages(calls_.get(), first, at.lsn(), Listed::kUsed, take);
}

absl::Status Volume::ListPages(uint64_t first, const ReadPoint& at, const TakeListed& take) {
  return ScanWrittenPages(
      calls_.get(), first, at.lsn(), Listed::kNumbersOfUsed,
      [&take](uint64_t number, const Page& page) { return take(number, page.lsn); });
}

std::unique_ptr<LogTail> Volume::Tail(uint64_t after_lsn) { return FollowLog(calls_, after_lsn); }

}  // namespace sextant::client
