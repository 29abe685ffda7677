// See shard_logs.h.
#include "client/shard_logs.h"

#include <atomic>
#include <optional>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/changes/shards/part_reader.h"
#include "sql/request/value_bytes.h"
#include "sql/shard/shard_name.h"

namespace sextant::client {
namespace {

constexpr size_t kQueueBytes = 1 << 20;

size_t HeldBytes(const std::optional<sql::Row>& row) { return row ? sql::HeapBytesOf(*row) : 0; }

absl::Status OfShard(size_t shard, const absl::Status& status) {
  if (status.ok()) return status;
  absl::Status named(status.code(), Text("shard ", shard, ": ", View(status.message())));
  status.ForEachPayload(
      [&named](absl::string_view url, const absl::Cord& value) { named.SetPayload(url, value); });
  return named;
}

// Turns what a feed tells of one shard into events.
class EventTeller final : public ChangeTeller {
 public:
  using Push = std::function<absl::Status(changes::LogEvent)>;

  // The teller's listener. It sends a part with its first change, because a feed may fail before
  // that, and the next one then tells the same commit.
  struct Sender final : ChangeListener {
    Sender(size_t shard, Push push) : share(shard), push(std::move(push)) {}

    absl::Status OnBegin(uint64_t /*lsn*/) override { return SendPart(); }
    absl::Status OnSchema(changes::SchemaChange change) override {
      share.Note(change);
      return push(std::move(change));
    }
    absl::Status OnRow(changes::RowChange change) override {
      ASSIGN_OR_RETURN(std::optional<changes::RowChange> own, share.Of(std::move(change)));
      return own.has_value() ? push(*std::move(own)) : absl::OkStatus();
    }
    absl::Status OnCommit(uint64_t /*lsn*/, std::optional<absl::Time> /*time*/) override {
      return absl::OkStatus();
    }
    absl::Status OnPause() override {
      return is_stopped ? absl::CancelledError("interrupted") : absl::OkStatus();
    }
    absl::Status SendPart() {
      if (std::exchange(is_sent, true)) return absl::OkStatus();
      share.Begin(part.layout);
      return push(part);
    }

    changes::OwnShare share;
    const Push push;
    changes::Part part;
    bool is_sent = false;
    std::atomic<bool> is_stopped = false;
  };

  EventTeller(const ChangeOptions& options, Sender& sender, const Moment& to)
      : ChangeTeller(options, sender, changes::Scope::kShard), sender_(sender), to_(to) {}

  uint64_t kept() const override { return kept_; }
  void Keep(Lsn lsn) { kept_ = lsn.value(); }

  absl::Status Begin(changes::PageSource* source, Lsn commit, uint32_t page_bytes) override {
    const bool is_first = !position().has_value();
    ASSIGN_OR_RETURN(sender_.part, reader_.Open(source, commit, page_bytes));
    if (is_first) RETURN_IF_ERROR(sender_.SendPart());  // the other shards need not wait for a scan
    RETURN_IF_ERROR(ChangeTeller::Begin(source, commit, page_bytes));
    return is_first ? EndPart() : absl::OkStatus();
  }

  absl::Status Tell(Lsn commit, std::optional<absl::Time> time,
                    const std::vector<changes::PageRedo>& redo) override {
    if (to_.time && !time) {
      return absl::UnimplementedError(
          Text("the log does not record the time of LSN ", commit, ": give the end as a position"));
    }
    RETURN_IF_ERROR(EndIf(to_.time ? *time > *to_.time : to_.lsn && commit.value() > *to_.lsn));
    ASSIGN_OR_RETURN(sender_.part, reader_.Read(commit, redo));
    sender_.part.time = time;
    RETURN_IF_ERROR(ChangeTeller::Tell(commit, time, redo));
    return EndPart();
  }

  absl::Status Pause(absl::Time complete) override {
    RETURN_IF_ERROR(EndIf(to_.time && complete >= *to_.time));
    return ChangeTeller::Pause(complete);
  }

 private:
  absl::Status EndPart() {
    RETURN_IF_ERROR(sender_.SendPart());
    sender_.is_sent = false;
    RETURN_IF_ERROR(sender_.push(changes::PartEnd()));
    return EndIf(to_.lsn && position() >= to_.lsn);
  }
  absl::Status EndIf(bool is_over) {
    if (!is_over) return absl::OkStatus();
    to_ = {};
    return sender_.push(changes::PastEnd());
  }

  Sender& sender_;
  Moment to_;
  changes::PartReader reader_;
  std::atomic<uint64_t> kept_ = 0;
};

}  // namespace

class ShardLogs::Log {
 public:
  Log(ShardLogs* logs, std::shared_ptr<ChangeFeed> feed, const VolumeFacts& facts,
      const LogRange& range)
      : logs_(*logs),
        feed_(std::move(feed)),
        options_{.from = range.from, .copy = range.copy, .tables = logs->source_.options.tables},
        sender_(logs->size(), std::bind_front(&Log::Push, this)),
        teller_(options_, sender_, range.ends_with_newest ? Moment{.lsn = facts.vdl} : range.to) {
    if (!range.has_rows) options_.tables = {"sqlite_schema"};  // which is never told
    thread_ = run::Thread("shard-changes", [this, facts, shard = logs->size()] {
      const absl::Status status = feed_->Run(facts, teller_, logs_.source_.tell_past);
      const std::lock_guard lock(logs_.mutex_);
      end_ = OfShard(shard, status);
      logs_.has_events_.notify_all();
    });
  }
  ~Log() { thread_.join(); }

  void Stop() {
    feed_->Cancel();
    const std::lock_guard lock(logs_.mutex_);
    sender_.is_stopped = true;
    has_room_.notify_all();
  }

 private:
  friend class ShardLogs;

  absl::Status Push(changes::LogEvent event) {
    const auto* const row = std::get_if<changes::RowChange>(&event);
    const size_t bytes = sizeof event + (row ? HeldBytes(row->before) + HeldBytes(row->after) : 0);
    std::unique_lock lock(logs_.mutex_);
    has_room_.wait(lock, [this] { return bytes_ < kQueueBytes || sender_.is_stopped; });
    if (sender_.is_stopped) return absl::CancelledError("interrupted");
    if (!start_.has_value()) start_ = std::get<changes::Part>(event);
    if (events_.empty()) logs_.has_events_.notify_all();
    events_.push_back(std::move(event));
    bytes_ += bytes;
    return absl::OkStatus();
  }

  ShardLogs& logs_;
  const std::shared_ptr<ChangeFeed> feed_;
  ChangeOptions options_;
  EventTeller::Sender sender_;
  EventTeller teller_;
  // Under the mutex.
  std::optional<changes::Part> start_;
  std::vector<changes::LogEvent> events_;
  size_t bytes_ = 0;
  absl::Status end_;  // a log has no end but an error
  run::Condition has_room_;

  run::Thread thread_;
};

ShardLogs::ShardLogs(const ShardSource& source) : source_(source) {}

ShardLogs::~ShardLogs() {
  for (const std::unique_ptr<Log>& log : logs_) log->Stop();
}

// Just after a split, the list of the node that is asked may lack the shard, or be of an attempt
// that failed.
absl::StatusOr<std::shared_ptr<ChangeFeed>> ShardLogs::Find(size_t shard, VolumeId volume,
                                                            VolumeFacts* facts) {
  for (const Instant deadline = run::Now() + source_.options.patience; run::Now() < deadline;
       run::Pause(absl::Milliseconds(100))) {
    if (source_.feeds.is_cancelled()) return absl::CancelledError("interrupted");
    ASSIGN_OR_RETURN(const ShardNodes shards, source_.first.ListShards());
    if (shards.empty()) {
      return absl::FailedPreconditionError(
          "the compute nodes do not name their shards: start them with --databases");
    }
    const auto nodes = shards.find(shard::NameOfShard(shard));
    if (nodes == shards.end()) continue;
    std::shared_ptr<ChangeFeed> feed = source_.feeds.Open(nodes->second);
    ASSIGN_OR_RETURN(*facts, feed->Facts());
    if (shard == 0 || facts->volume == volume.value()) return feed;
  }
  return absl::UnavailableError("the writer of shard 0 knows no compute node of this shard");
}

absl::Status ShardLogs::Open(const changes::Layout& layout, const LogRange& range) {
  const size_t shard = size();
  VolumeFacts facts;
  absl::StatusOr<std::shared_ptr<ChangeFeed>> feed =
      Find(shard, layout.map.shards.at(shard).volume, &facts);
  RETURN_IF_ERROR(OfShard(shard, feed.status()));
  logs_.push_back(std::make_unique<Log>(this, *std::move(feed), facts, range));
  return absl::OkStatus();
}

absl::StatusOr<changes::Part> ShardLogs::Start(size_t shard) {
  const Log& log = *logs_[shard];
  std::unique_lock lock(mutex_);
  has_events_.wait(lock, [&log] { return log.start_.has_value() || !log.end_.ok(); });
  if (!log.start_.has_value()) return log.end_;
  return *log.start_;
}

absl::StatusOr<Lsn> ShardLogs::Newest(size_t shard) {
  const absl::StatusOr<VolumeFacts> facts = logs_[shard]->feed_->Facts();
  RETURN_IF_ERROR(OfShard(shard, facts.status()));
  return Lsn(facts->vdl);
}

void ShardLogs::KeepFrom(const changes::Position& position) {
  for (size_t i = 0; i < position.size(); ++i) logs_[i]->teller_.Keep(position[i]);
}

absl::StatusOr<bool> ShardLogs::Pass(const IsWanted& is_wanted, absl::Duration timeout,
                                     const Take& take) {
  if (source_.feeds.is_cancelled()) return absl::CancelledError("interrupted");
  std::vector<std::vector<changes::LogEvent>> taken(size());
  absl::Status failure;
  const auto has_taken = [&] {
    bool has_any = false;
    for (size_t shard = 0; shard < size(); ++shard) {
      Log& log = *logs_[shard];
      if (!is_wanted(shard)) continue;
      if (log.events_.empty()) failure.Update(log.end_);
      has_any |= !log.events_.empty();
      taken[shard].swap(log.events_);
      if (std::exchange(log.bytes_, 0) >= kQueueBytes) log.has_room_.notify_one();
    }
    return has_any || !failure.ok();
  };
  std::unique_lock lock(mutex_);
  if (!has_events_.wait_for(lock, timeout, has_taken)) return false;
  lock.unlock();
  RETURN_IF_ERROR(failure);
  for (size_t shard = 0; shard < size(); ++shard) {
    for (changes::LogEvent& event : taken[shard]) take(shard, std::move(event));
  }
  return true;
}

}  // namespace sextant::client
