// See volume_line.h.
#include "tests/simulation/shards/volume_line.h"

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/node_finder.h"
#include "common/base/status.h"
#include "common/run/outcome.h"
#include "compute-node/volume/log_tail.h"
#include "compute-node/volume/mtr_appender.h"
#include "tests/simulation/network/await_call.h"
#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kLogPatience = absl::Seconds(2);  // to find a writer, and to repeat a call
constexpr absl::Duration kLogWait = absl::Milliseconds(50);  // at the writer

// --- at the writer

absl::StatusOr<client::VolumeFacts> CurrentFacts(ShardWriter& writer) {
  compute::WriterVolume& volume = writer.volume();
  const run::Outcome<absl::Status> current;
  volume.WhenCurrent(kLogWait, [current](absl::Status status) { current.Set(std::move(status)); });
  RETURN_IF_ERROR(current.Take());
  return client::VolumeFacts{.volume = volume.volume().value(),
                             .page_bytes = volume.geometry().page_bytes,
                             .page_count = volume.geometry().PageCount(),
                             .epoch = volume.epoch().value(),
                             .vdl = volume.vdl().value()};
}

absl::StatusOr<uint64_t> HoldNewestPoint(ShardWriter& writer) {
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, CurrentFacts(writer));
  ASSIGN_OR_RETURN(auto view, writer.volume().OpenView(Lsn(facts.vdl)));
  writer.Keep(std::move(view));
  return facts.vdl;
}

absl::StatusOr<std::vector<client::Page>> PagesAt(uint64_t first, uint64_t count,
                                                  uint64_t read_point, ShardWriter& writer) {
  ASSIGN_OR_RETURN(const auto view, writer.volume().OpenView(Lsn(read_point)));
  std::vector<client::Page> pages;
  for (uint64_t number = first; number < first + count; ++number) {
    ASSIGN_OR_RETURN(const compute::PageRef page, writer.volume().ReadPage(*view, PageNo(number)));
    pages.push_back({page->bytes, page->lsn.value(), read_point});
  }
  return pages;
}

absl::StatusOr<uint64_t> AppendDurably(const std::shared_ptr<const page::EditBatch>& batch,
                                       ShardWriter& writer) {
  compute::MtrAppender appender(&writer.volume(), &writer.write_lock());
  const run::Outcome<absl::StatusOr<Lsn>> appended;
  appender.AppendAll(batch, kLogWait, [appended](auto results) { appended.Set(results.front()); });
  ASSIGN_OR_RETURN(const Lsn lsn, appended.Take());
  const run::Outcome<absl::Status> durable;
  writer.volume().WhenDurable(lsn, kLogWait,
                              [durable](absl::Status status) { durable.Set(std::move(status)); });
  RETURN_IF_ERROR(durable.Take());
  return lsn.value();
}

// --- at the caller

class LogCalls {
 public:
  LogCalls(ShardReach* reach, const std::vector<std::string>& nodes)
      : world_(reach->world()), caller_(reach->caller()), finder_(reach->FinderOf(nodes)) {}

  template <typename Reply>
  using Work = std::function<absl::StatusOr<Reply>(ShardWriter&)>;

  template <typename Reply>
  absl::StatusOr<Reply> Once(const char* name, Work<Reply> work) {
    ASSIGN_OR_RETURN(
        const std::string address,
        finder_->Find(client::Preference::kWriter, run::Now() + kLogPatience, Life::IsOver));
    ShardWriter* const writer = &world_.WriterAt(address);
    const ShardFaults::Message message{
        .caller = caller_, .writer = writer, .name = name, .one_in = caller_.chances.other};
    absl::StatusOr<Reply> reply =
        AwaitCall<Reply>(&world_.network, caller_.process, writer->process(), 3 * kLogWait,
                         std::bind_front(&Serve<Reply>, &world_.faults, message, std::move(work)));
    if (!reply.ok()) finder_->Suspect(address);
    return reply;
  }

  template <typename Reply>
  absl::StatusOr<Reply> Repeating(const char* name, const Work<Reply>& work) {
    for (const Instant deadline = run::Now() + kLogPatience;;) {
      absl::StatusOr<Reply> reply = Once(name, work);
      if (reply.ok() || absl::IsOutOfRange(reply.status()) || run::Now() >= deadline) return reply;
      run::Pause(absl::Milliseconds(5));
    }
  }

 private:
  template <typename Reply>
  static void Serve(ShardFaults* faults, ShardFaults::Message request, const Work<Reply>& work,
                    const Network::Answer<Reply>& answer) {
    request.reset = [answer] { answer(absl::DeadlineExceededError("the connection was reset")); };
    ShardFaults::Message response = request;
    response.is_answer = true;
    ShardWriter* const writer = request.writer;
    faults->Pass(request, [=] {
      if (!writer->is_open()) return answer(absl::UnavailableError("this node is not the writer"));
      writer->Do([=] {
        const absl::StatusOr<Reply> reply = work(*writer);
        if (!Life::IsOver()) faults->Pass(response, [answer, reply] { answer(reply); });
      });
    });
  }

  ShardWorld& world_;
  const ShardCaller caller_;
  const std::shared_ptr<client::NodeFinder> finder_;
};

class LinePoint final : public client::ReadPoint {
 public:
  explicit LinePoint(uint64_t lsn) : lsn_(lsn) {}
  uint64_t lsn() const override { return lsn_; }
  absl::Status status() const override { return absl::OkStatus(); }

 private:
  const uint64_t lsn_;
};

// Its records have no payload.
class LineTail final : public client::LogTail {
 public:
  LineTail(LogCalls calls, Lsn after) : calls_(std::move(calls)), after_(after) {}

  absl::StatusOr<client::MiniTransaction> Next() override {
    while (records_.empty()) {
      if (is_cancelled_) return absl::CancelledError("the tail has ended");
      using Records = std::vector<log::RedoRecord>;
      const LogCalls::Work<Records> read = [after = after_](ShardWriter& writer) {
        return compute::LogTail(&writer.volume(), after).Next(kLogWait);
      };
      ASSIGN_OR_RETURN(const Records records, calls_.Repeating("Tail", read));
      records_.assign(records.begin(), records.end());
    }
    client::MiniTransaction next;
    for (bool is_whole = false; !is_whole; records_.pop_front()) {
      const log::RecordHeader& record = records_.front().header;
      next.records.push_back({.lsn = record.lsn.value(), .page = record.page.value()});
      after_ = record.lsn;
      is_whole = record.is_cpl;
    }
    next.lsn = after_.value();
    return next;
  }
  void Cancel() override { is_cancelled_ = true; }

 private:
  LogCalls calls_;
  Lsn after_;
  std::deque<log::RedoRecord> records_;
  bool is_cancelled_ = false;
};

class VolumeLine final : public backup::VolumeAccess {
 public:
  explicit VolumeLine(LogCalls calls) : calls_(std::move(calls)) {}

  absl::StatusOr<client::VolumeFacts> Facts() override {
    return calls_.Repeating<client::VolumeFacts>("Facts", CurrentFacts);
  }
  absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold() override {
    ASSIGN_OR_RETURN(const uint64_t lsn, calls_.Repeating<uint64_t>("Hold", HoldNewestPoint));
    return std::make_unique<LinePoint>(lsn);
  }
  absl::StatusOr<client::Page> ReadPage(uint64_t page, const client::ReadPoint& at) override {
    ASSIGN_OR_RETURN(
        const Pages pages,
        calls_.Repeating<Pages>("ReadPage", std::bind_front(PagesAt, page, 1, at.lsn())));
    return pages[0];
  }
  absl::Status ReadPages(uint64_t first, uint64_t count, uint64_t read_point,
                         const client::Volume::TakePage& take) override {
    ASSIGN_OR_RETURN(
        const Pages pages,
        calls_.Once<Pages>("Scan", std::bind_front(PagesAt, first, count, read_point)));
    for (size_t i = 0; i < pages.size(); ++i) {
      if (!take(first + i, pages[i].bytes)) break;
    }
    return absl::OkStatus();
  }
  // Only whole pages.
  absl::StatusOr<uint64_t> Append(std::vector<client::PageEdit> edits) override {
    const auto batch = std::make_shared<page::EditBatch>();
    batch->AddMtr(/*id=*/1, /*timeout_ms=*/0);
    for (const client::PageEdit& edit : edits) {
      batch->AddEdit(PageNo(edit.page), std::nullopt, /*is_image=*/true);
      batch->AddRange(0, edit.image.value());
    }
    return calls_.Once<uint64_t>("Append", std::bind_front(AppendDurably, batch));
  }
  std::unique_ptr<client::LogTail> Tail(uint64_t after_lsn) override {
    return std::make_unique<LineTail>(calls_, Lsn(after_lsn));
  }

 private:
  using Pages = std::vector<client::Page>;

  LogCalls calls_;
};

}  // namespace

backup::OpenVolume VolumeLines(ShardReach* reach) {
  return [reach](const std::vector<std::string>& nodes, const client::VolumeOptions& /*options*/) {
    return std::make_unique<VolumeLine>(LogCalls(reach, nodes));
  };
}

}  // namespace sextant::simulation
