// See volume_feed.h.
#include "compute-node/changes/volume_feed.h"

#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/await.h"
#include "compute-node/changes/position_reporter.h"
#include "compute-node/region/other_regions.h"
#include "compute-node/volume/log_tail.h"
#include "compute-node/volume/reader_volume.h"

namespace sextant::server {
namespace {

using Mtrs = std::vector<std::shared_ptr<const protocol::RedoMtr>>;

constexpr uint64_t kBatchBytes = 1 << 20;
constexpr uint64_t kPagesPerRenewal = 16;  // of a first copy
// Longer than a failover takes, so that the streams of a reader outlast one.
constexpr absl::Duration kMaxSilence = absl::Seconds(10);

// An error of the volume as the consumer is told it.
absl::Status ForConsumer(const absl::Status& error) {
  if (error.ok() || absl::IsDataLoss(error)) return error;
  if (!absl::IsOutOfRange(error)) return absl::UnavailableError(error.message());
  return absl::OutOfRangeError(Text(
      "the position is no longer kept: make a new first copy, and see `sextant consumer add` (",
      error.message(), ")"));
}

absl::Status AwaitDurable(compute::PageVolume& volume, Lsn lsn, absl::Duration wait) {
  return run::Await([&](const auto& done) { volume.WhenDurable(lsn, wait, done); });
}

// Collects the records of the log into mini-transactions.
class MtrCollector {
 public:
  MtrCollector(Lsn after, Mtrs* out) : out_(*out) { next_.prev_lsn = after; }

  void Add(Lsn lsn, bool is_last, page::PageChange change) {
    if (next_.changes.empty()) next_.first_lsn = lsn;
    next_.changes.push_back(std::move(change));
    if (!is_last) return;
    next_.commit_lsn = lsn;
    out_.push_back(
        std::make_shared<const protocol::RedoMtr>(std::exchange(next_, {.prev_lsn = lsn})));
  }

 private:
  Mtrs& out_;
  protocol::RedoMtr next_;
};

class VolumeFeed final : public replication::Feed, private OpenCall {
 public:
  VolumeFeed(VolumeUse use, replication::FeedRequest request, Consumers* consumers)
      : use_(std::move(use)), volume_(use_->volume), request_(std::move(request)) {
    ++use_->consumer_streams;
    use_->calls.Add(this, request_.client.login);
    if (request_.consumer.empty()) return;
    entry_.emplace(consumers, "binlog", request_.consumer, request_.client.login.user,
                   request_.client.address);
    reporter_.emplace(&*use_, request_.consumer);
  }
  ~VolumeFeed() override {
    reporter_.reset();  // while the position is still held
    use_->calls.Remove(this);
    --use_->consumer_streams;
    DropTails();
  }

  // At a commit, if the node's history knows it. It may be shorter than what is kept.
  absl::Status Start() {
    if (use_->consumer_streams > use_->options.max_paced_streams) {
      return absl::ResourceExhaustedError(
          Text("this node serves ", use_->options.max_paced_streams,
               " consumers, copies and scans already: connect to another one"));
    }
    RETURN_IF_ERROR(CheckUser());
    position_ = volume_.AsOfLsn(request_.after).value_or(request_.after);
    return Hold(position_).ok() ? absl::OkStatus() : Hold(position_ = request_.after);
  }

  absl::StatusOr<std::vector<replication::Commit>> Next(absl::Duration wait) override {
    RETURN_IF_ERROR(CheckWanted());
    if (volume_.vdl() <= position_ && wait > absl::ZeroDuration() &&
        !AwaitDurable(volume_, position_.Next(), wait).ok()) {
      RETURN_IF_ERROR(CheckInTouch(*use_));
    }
    Mtrs mtrs;
    if (use_->writer != nullptr ? use_->writer->RecentRedo(position_, kBatchBytes, &mtrs)
                                : use_->reader->RecentRedo(position_, kBatchBytes, &mtrs)) {
      DropTails();
    } else {
      RETURN_IF_ERROR(ForConsumer(use_->writer != nullptr ? ReadLog(&mtrs) : AskWriter(&mtrs)));
      // Start could not check a position that is older than the node's history.
      if (!mtrs.empty() && mtrs.front()->first_lsn <= position_) {
        return compute::NotACommit(position_);
      }
    }
    if (mtrs.empty()) return std::vector<replication::Commit>();
    RETURN_IF_ERROR(CheckUser());
    position_ = mtrs.back()->commit_lsn;
    return WithTimes(std::move(mtrs));
  }

  absl::Status Hold(Lsn commit) override {
    if (reporter_.has_value()) reporter_->Flush();
    auto view = volume_.OpenView(commit);
    if (!view.ok()) return ForConsumer(view.status());
    hold_ = *std::move(view);
    view_ = nullptr;
    return absl::OkStatus();
  }

  void Report(const replication::Progress& progress) override {
    entry_->Update(progress.sent, progress.unsent_since, progress.sent_bytes, progress.misfits);
    reporter_->Note(progress);
  }

  absl::StatusOr<changes::PageBytes> Read(Lsn read_point, PageNo page) override {
    RETURN_IF_ERROR(CheckWanted());
    RETURN_IF_ERROR(MoveView(read_point));
    const absl::StatusOr<compute::PageRef> image = volume_.ReadPage(*view_, page);
    if (!image.ok()) return ForConsumer(image.status());
    if (request_.consumer.empty() && ++pages_read_ % kPagesPerRenewal == 0) view_->Renew("a dump");
    return changes::PageBytes(*image, &(*image)->bytes);
  }
  void Prefetch(Lsn read_point, const std::vector<PageNo>& pages) override {
    if (MoveView(read_point).ok()) volume_.PrefetchScan(*view_, pages);
  }

 private:
  // --- OpenCall. Nobody asks the feed of a first copy while its client is idle.
  void End(const absl::Status& why) override {
    std::lock_guard lock(mutex_);
    why_ending_ = why;
    if (origin_ != nullptr) origin_->Cancel();
    if (request_.consumer.empty()) request_.disconnect();
  }
  void Cancel() override { request_.disconnect(); }

  absl::Status CheckWanted() {
    std::lock_guard lock(mutex_);
    return why_ending_;
  }

  // What was read by now may follow the commit that has revoked the user.
  absl::Status CheckUser() {
    if (!request_.client.login.user.empty()) RETURN_IF_ERROR(use_->await_users());
    return CheckWanted();
  }

  absl::Status MoveView(Lsn read_point) {
    if (view_ != nullptr && view_->read_point() == read_point) return absl::OkStatus();
    auto view = volume_.OpenView(read_point);
    if (!view.ok()) return ForConsumer(view.status());
    view_ = *std::move(view);
    return absl::OkStatus();
  }

  absl::Status ReadLog(Mtrs* mtrs) {
    if (!tail_.has_value()) {
      compute::LogTail tail(use_->writer, position_);
      RETURN_IF_ERROR(tail.BeginAtCommit());
      tail_.emplace(std::move(tail));
    }
    ASSIGN_OR_RETURN(std::vector<log::RedoRecord> records, tail_->Next(absl::ZeroDuration()));
    MtrCollector collector(position_, mtrs);
    for (auto& [header, payload] : records) {
      collector.Add(header.lsn, header.is_cpl,
                    {.page = header.page,
                     .base_lsn = header.prev_page_lsn,
                     .is_full_image = header.is_full_image,
                     .payload = std::move(payload)});
    }
    return absl::OkStatus();
  }

  // The writer may be ahead of this reader, which has no pages for such commits yet.
  absl::Status AskWriter(Mtrs* mtrs) {
    if (origin_ == nullptr) {
      const std::optional<compute::ComputeNodeName> writer = use_->reader->writer();
      if (!writer.has_value()) return absl::UnavailableError("this reader knows of no writer");
      std::shared_ptr<OriginLog> origin = ConnectToOrigin(writer->address);
      {
        std::lock_guard lock(mutex_);
        RETURN_IF_ERROR(why_ending_);
        origin_ = std::move(origin);
      }
      origin_->Begin(position_);
    }
    ASSIGN_OR_RETURN(v1::TailResponse response, origin_->Next());
    MtrCollector collector(position_, mtrs);
    for (v1::TailRecord& record : *response.mutable_records()) {
      collector.Add(Lsn(record.lsn()), record.is_cpl(),
                    {.page = PageNo(record.page()),
                     .base_lsn = Lsn(record.prev_page_lsn()),
                     .is_full_image = record.is_full_image(),
                     .payload = std::move(*record.mutable_payload())});
    }
    if (mtrs->empty()) return absl::OkStatus();
    return AwaitDurable(volume_, mtrs->back()->commit_lsn, kMaxSilence);
  }

  void DropTails() {
    tail_.reset();
    if (origin_ == nullptr) return;
    origin_->Cancel();
    std::lock_guard lock(mutex_);
    origin_ = nullptr;
  }

  // Most stamps count from the commit before, so the first second of a feed may have no times.
  // Those commits get the next one that is known.
  std::vector<replication::Commit> WithTimes(Mtrs mtrs) {
    std::vector<replication::Commit> commits;
    commits.reserve(mtrs.size());
    const absl::Time now = run::WallTime();
    size_t timed = 0;
    for (auto& mtr : mtrs) {
      const page::PageChange& last = mtr->changes.back();
      const auto time_us = stamps_.Next(page::ReadTimeStamp(last.payload, last.is_full_image));
      commits.push_back({std::move(mtr), now});
      while (time_us.has_value() && timed < commits.size()) {
        commits[timed++].time = absl::FromUnixMicros(*time_us);
      }
    }
    return commits;
  }

  const VolumeUse use_;  // outlives the views
  compute::ServedVolume& volume_;
  const replication::FeedRequest request_;
  std::optional<Consumers::Entry> entry_;
  std::optional<PositionReporter> reporter_;
  std::unique_ptr<compute::ReadView> hold_, view_;
  Lsn position_;  // the last commit that was returned
  uint64_t pages_read_ = 0;
  compute::StampReader stamps_;
  std::optional<compute::LogTail> tail_;

  std::mutex mutex_;  // of what follows; only the feed's own thread changes origin_
  std::shared_ptr<OriginLog> origin_;
  absl::Status why_ending_;
};

}  // namespace

absl::Status CheckInTouch(VolumeBackend& backend) {
  if (backend.writer != nullptr && !backend.options.is_mirror) {
    return ForConsumer(
        run::Await([&](const auto& done) { backend.volume.WhenCurrent(kMaxSilence, done); }));
  }
  const absl::Duration silence = backend.writer != nullptr
                                     ? backend.writer->history().OriginSilence()
                                     : backend.reader->WriterSilence();
  if (silence <= kMaxSilence) return absl::OkStatus();
  return absl::UnavailableError("this node has lost touch with the writer: connect to another one");
}

absl::StatusOr<std::unique_ptr<replication::Feed>> OpenFeed(VolumeUse use,
                                                            replication::FeedRequest request,
                                                            Consumers* consumers) {
  auto feed = std::make_unique<VolumeFeed>(std::move(use), std::move(request), consumers);
  RETURN_IF_ERROR(feed->Start());
  return feed;
}

}  // namespace sextant::server
