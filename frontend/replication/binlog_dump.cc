// See binlog_dump.h.
#include "frontend/replication/binlog_dump.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "frontend/dialect/variables.h"
#include "frontend/replication/events.h"
#include "frontend/replication/replica_change.h"
#include "sql/changes/redo_follower.h"

namespace sextant::replication {
namespace {

// A consumer that goes on derives its file again, and needs the pages as of the file's start. So
// files are short. A rotation costs a replica some 20 ms.
constexpr uint64_t kFileBytes = 16 << 20;
constexpr absl::Duration kFileTime = absl::Seconds(10);
constexpr absl::Duration kIdleFileTime = absl::Seconds(1);
// The protocol has no acknowledgements, and the buffers of two sockets can hold so many events.
constexpr uint64_t kUnconfirmedBytes = 16 << 20;
constexpr absl::Duration kPoll = absl::Milliseconds(100);
// For a node that is behind the one from which the consumer comes.
constexpr absl::Duration kCatchUpTime = absl::Seconds(10);

absl::Status NeedsNewCopy(std::string_view why) {
  return absl::OutOfRangeError(Text(why, ": make a new first copy"));
}

void AppendRedo(const protocol::RedoMtr& mtr, std::vector<changes::PageRedo>* redo) {
  for (const page::PageChange& change : mtr.changes) {
    redo->push_back({.page = change.page,
                     .is_full_image = change.is_full_image,
                     .payload = change.payload,
                     .is_first = change.base_lsn == Lsn()});
  }
}

class Dump final : private changes::PageSource {
 public:
  Dump(Source& source, const DumpRequest& request, Reply& reply)
      : source_(source),
        request_(request),
        reply_(reply),
        skip_(request.offset),
        misfits_{.become_null = source.makes_misfits_null()},
        encoder_(
            source.database(),
            [this](EventType type, std::string_view body) { return Add(type, body); }, &misfits_) {}

  absl::Status Run();

 private:
  absl::Status FindFile();
  absl::StatusOr<Lsn> Seek();
  void ExpectCommits();
  absl::Status Tell(const Commit& commit);
  absl::Status WhenIdle();
  absl::Status Rotate(Lsn next);
  absl::Status BeginFile();
  absl::Status Add(EventType type, std::string_view body);
  void Send(EventHeader header, std::string_view body);
  absl::Status Flush();
  void Report();
  absl::Status KeepAlive();
  bool MayCatchUp() const { return extent_.may_lag && run::Now() - busy_at_ < kCatchUpTime; }
  absl::Status Ahead() const;

  // --- PageSource. The follower may read for minutes before there is an event.
  absl::StatusOr<changes::PageBytes> Read(Lsn read_point, PageNo page) override {
    RETURN_IF_ERROR(KeepAlive());
    return feed_->Read(read_point, page);
  }
  void Prefetch(Lsn read_point, const std::vector<PageNo>& pages) override {
    feed_->Prefetch(read_point, pages);
  }

  Source& source_;
  const DumpRequest& request_;
  Reply& reply_;
  Extent extent_;
  std::unique_ptr<Feed> feed_;
  std::unique_ptr<changes::RedoFollower> follower_;
  std::vector<Commit> commits_;        // that are to be told
  Lsn file_, told_;                    // the file has the commits in (file_, told_]
  std::string name_;                   // of the file, in the form that the client knows
  uint64_t offset_ = 0;                // its size
  uint64_t skip_;                      // the client has the events up to this offset
  absl::Time time_ = run::WallTime();  // of the commit under way, or the last one
  bool is_idle_ = false;
  Instant file_at_, busy_at_ = run::Now(), sent_at_ = busy_at_;
  struct SentFile {
    Lsn lsn;
    uint64_t sent_before = 0;  // bytes of the connection
  };
  // The first file and those with changes, as far as the consumer may still need them.
  std::deque<SentFile> sent_files_;
  Misfits misfits_;
  CommitEncoder encoder_;
};

absl::Status Dump::Run() {
  RETURN_IF_ERROR(FindFile());
  ASSIGN_OR_RETURN(const Lsn start, Seek());
  Send({.type = EventType::kRotate,
        .is_artificial = true,
        .has_checksum = request_.expects_checksum},
       RotateBody(name_, skip_));
  RETURN_IF_ERROR(BeginFile());
  RETURN_IF_ERROR(Flush());
  ASSIGN_OR_RETURN(follower_, changes::RedoFollower::Open(this, start,
                                                          {.page_bytes = extent_.page_bytes,
                                                           .choose_alteration = AlterationOf}));
  while (!request_.stops_at_end || told_ < extent_.newest) {
    const bool was_busy = !commits_.empty();
    if (was_busy) time_ = commits_.front().time;
    is_idle_ = !was_busy;
    Report();
    ExpectCommits();
    for (const Commit& commit : commits_) RETURN_IF_ERROR(Tell(commit));
    RETURN_IF_ERROR(was_busy ? Flush() : WhenIdle());
    ASSIGN_OR_RETURN(commits_, feed_->Next(was_busy ? absl::ZeroDuration() : kPoll));
  }
  if (offset_ < skip_) return Ahead();
  reply_.End();
  return absl::OkStatus();
}

absl::Status Dump::FindFile() {
  ASSIGN_OR_RETURN(extent_, source_.GetExtent());
  const std::optional<Lsn> file =
      request_.file.empty() ? Lsn() : ParseFileName(extent_.volume, request_.file);
  if (!file.has_value()) {
    return NeedsNewCopy(Text("the file ", Printable(request_.file.substr(0, 80)),
                             " is not of this volume, whose newest is ",
                             FileName(extent_, extent_.newest)));
  }
  file_ = told_ = *file;
  sent_files_ = {{file_}};
  name_ = request_.file.empty() ? FileName(extent_, file_) : request_.file;
  while (file_ > extent_.newest) {
    if (!MayCatchUp()) return Ahead();
    RETURN_IF_ERROR(reply_.peer().check());
    run::Pause(kPoll);
    ASSIGN_OR_RETURN(extent_, source_.GetExtent());
  }
  if (file_ >= extent_.oldest) return absl::OkStatus();
  return NeedsNewCopy(
      Text(request_.file.empty() ? "no position is given, and the first commit" : request_.file,
           " is no longer kept; the oldest file is ", FileName(extent_, extent_.oldest),
           ". `sextant consumer add ", request_.consumer,
           "` with a larger --keep or --max-size keeps files for longer next time"));
}

// Fetches the first commits of the file, and returns the commit before them. A file is named after
// that commit, or after the end of the gap in LSNs that follows it.
absl::StatusOr<Lsn> Dump::Seek() {
  ASSIGN_OR_RETURN(
      feed_, source_.Open({file_, request_.client, request_.consumer, reply_.peer().disconnect}));
  if (file_ == extent_.newest) return file_;
  while (commits_.empty()) {
    RETURN_IF_ERROR(reply_.peer().check());
    ASSIGN_OR_RETURN(commits_, feed_->Next(kPoll));
    std::erase_if(commits_, [&](const Commit& commit) { return commit.redo->commit_lsn <= file_; });
  }
  const protocol::RedoMtr& first = *commits_.front().redo;
  if (first.prev_lsn == file_ || first.first_lsn == file_.Next()) return first.prev_lsn;
  if (first.first_lsn <= file_)
    return NeedsNewCopy(Text("lsn ", file_, " is not that of a commit"));
  return NeedsNewCopy(Text("lsn ", file_, " is not in this history: a forced promotion has lost ",
                           "the commits after lsn ", first.prev_lsn));
}

// One round trip to storage for each page would make the stream fall behind.
void Dump::ExpectCommits() {
  std::vector<changes::PageRedo> redo;
  for (const Commit& commit : commits_) {
    if (commit.redo->commit_lsn > told_) AppendRedo(*commit.redo, &redo);
  }
  follower_->Expect(redo);
}

absl::Status Dump::Tell(const Commit& commit) {
  const protocol::RedoMtr& mtr = *commit.redo;
  if (mtr.commit_lsn <= told_) return absl::OkStatus();  // the feed began earlier
  time_ = commit.time;
  busy_at_ = run::Now();
  // Every new epoch begins with a gap. No file spans one, so a position in a history that was lost
  // never names an event of the one that took its place.
  if (mtr.first_lsn != told_.Next()) {
    if (offset_ < skip_) {
      return NeedsNewCopy(Text("offset ", skip_, " is not in this history: its file ends at ",
                               offset_, ", and a forced promotion has lost what followed"));
    }
    RETURN_IF_ERROR(Rotate(Lsn(mtr.first_lsn.value() - 1)));
  } else if (told_ > file_ && offset_ >= skip_ &&
             (offset_ > kFileBytes || busy_at_ - file_at_ > kFileTime)) {
    RETURN_IF_ERROR(Rotate(told_));
  }
  std::vector<changes::PageRedo> redo;
  AppendRedo(mtr, &redo);
  encoder_.Begin(mtr.commit_lsn);
  RETURN_IF_ERROR(follower_->Apply(mtr.commit_lsn, redo, encoder_));
  RETURN_IF_ERROR(encoder_.End());
  told_ = mtr.commit_lsn;
  return absl::OkStatus();
}

absl::Status Dump::WhenIdle() {
  if (offset_ < skip_) {
    if (!MayCatchUp()) return Ahead();
  } else if (told_ > file_ && run::Now() - busy_at_ > kIdleFileTime) {
    RETURN_IF_ERROR(Rotate(told_));
  }
  RETURN_IF_ERROR(Flush());
  return KeepAlive();
}

absl::Status Dump::Ahead() const {
  return absl::OutOfRangeError(
      Text("the position is ahead of this node, whose newest commit is lsn ",
           std::max(extent_.newest, follower_ != nullptr ? told_ : Lsn()),
           ". If the node lags, start the replica again later. If a forced promotion or a restore "
           "has lost commits, make a new first copy"));
}

absl::Status Dump::Rotate(Lsn next) {
  std::string name = FileName(extent_, next);
  RETURN_IF_ERROR(Add(EventType::kRotate, RotateBody(name, kFirstOffset)));
  name_ = std::move(name);
  file_ = told_ = next;
  skip_ = kFirstOffset;
  RETURN_IF_ERROR(BeginFile());
  Report();
  return feed_->Hold(follower_->position());
}

absl::Status Dump::BeginFile() {
  if (skip_ < kFirstOffset) return NeedsNewCopy("the first offset of a file is 4");
  file_at_ = run::Now();
  offset_ = kFirstOffset;
  if (skip_ > kFirstOffset) Send({.type = EventType::kFormat}, FormatBody());
  return Add(EventType::kFormat, FormatBody());
}

absl::Status Dump::Add(EventType type, std::string_view body) {
  const uint64_t begin = offset_, end = begin + kFrameBytes + body.size();
  if (end > UINT32_MAX) {
    return NeedsNewCopy(Text("the commit after lsn ", told_, " has more than 4 GiB of events"));
  }
  if (begin < skip_ && end > skip_) {
    return NeedsNewCopy(Text("offset ", skip_,
                             " is not the start of an event. Check the position, ",
                             "and that all nodes have the same --binlog-misfits. Otherwise"));
  }
  offset_ = end;
  if (type != EventType::kFormat && type != EventType::kRotate && sent_files_.back().lsn != file_) {
    sent_files_.push_back({file_, reply_.sent_bytes()});
  }
  if (end <= skip_) return KeepAlive();
  Send({.type = type,
        .seconds = static_cast<uint32_t>(absl::ToUnixSeconds(time_)),
        .end = static_cast<uint32_t>(end)},
       body);
  return reply_.is_full() ? Flush() : absl::OkStatus();
}

void Dump::Send(EventHeader header, std::string_view body) {
  header.server_id = mysql::ServerId(extent_.volume.value());
  std::string* const packet = reply_.out().Begin();
  packet->push_back('\0');
  AppendEvent(header, body, packet);
  reply_.out().End();
}

absl::Status Dump::Flush() {
  const bool has_events = reply_.out().size() > 0;
  RETURN_IF_ERROR(reply_.Flush());
  if (has_events) sent_at_ = run::Now();
  Report();
  return absl::OkStatus();
}

void Dump::Report() {
  while (sent_files_.size() > 1 &&
         reply_.sent_bytes() - sent_files_[1].sent_before > kUnconfirmedBytes) {
    sent_files_.pop_front();
  }
  feed_->Report({.sent = told_,
                 .file = sent_files_.back().lsn,
                 .unconfirmed = sent_files_.front().lsn,
                 .unsent_since = is_idle_ ? std::nullopt : std::optional(time_),
                 .sent_bytes = reply_.sent_bytes(),
                 .misfits = misfits_.count});
}

absl::Status Dump::KeepAlive() {
  if (request_.heartbeat == absl::ZeroDuration() || run::Now() - sent_at_ < request_.heartbeat) {
    return reply_.peer().check();
  }
  Send({.type = EventType::kHeartbeat, .end = static_cast<uint32_t>(std::max(offset_, skip_))},
       name_);
  return Flush();
}

}  // namespace

// Any commit may begin a file, and so may the end of a gap.
absl::Status ListFiles(Source& source, const sql::SessionClient& client, Reply& reply) {
  constexpr int kAttempts = 10;  // the oldest file may go before it is held
  Extent extent;
  absl::StatusOr<std::unique_ptr<Feed>> feed = absl::OutOfRangeError("");
  for (int i = 0; i < kAttempts && absl::IsOutOfRange(feed.status()); ++i) {
    ASSIGN_OR_RETURN(extent, source.GetExtent());
    feed =
        source.Open({std::min(extent.oldest, extent.newest), client, "", reply.peer().disconnect});
  }
  RETURN_IF_ERROR(feed.status());
  Lsn last = std::min(extent.oldest, extent.newest);
  const auto row = [&] { return sql::Row{FileName(extent, last), int64_t{kFirstOffset}}; };
  mysql::RowWriter writer(/*is_binary=*/false);
  writer.WriteColumns({{.name = "Log_name"}, {.name = "File_size"}}, {row()},
                      mysql::LaterRows::kFitDeclaration, reply.database(), &reply.out());
  reply.End();
  RETURN_IF_ERROR(writer.WriteRow(row(), &reply.out()));
  while (last < extent.newest) {
    RETURN_IF_ERROR(reply.Flush());
    ASSIGN_OR_RETURN(const std::vector<Commit> commits, (*feed)->Next(kPoll));
    for (const Commit& commit : commits) {
      for (const Lsn file : {Lsn(commit.redo->first_lsn.value() - 1), commit.redo->commit_lsn}) {
        if (file <= last) continue;
        last = file;
        RETURN_IF_ERROR(writer.WriteRow(row(), &reply.out()));
      }
    }
  }
  reply.End();
  return absl::OkStatus();
}

absl::Status DumpBinlog(Source& source, const DumpRequest& request, Reply& reply) {
  return Dump(source, request, reply).Run();
}

}  // namespace sextant::replication
