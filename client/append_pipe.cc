// See append_pipe.h.
#include "client/append_pipe.h"

#include <utility>

#include "common/rpc/nothing_done.h"
#include "common/rpc/status.h"

namespace sextant::client {
namespace {

// Of requests in one message, about.
constexpr size_t kMessageBytes = 256 << 10;

}  // namespace

AppendPipe::~AppendPipe() {
  {
    std::lock_guard lock(mutex_);
    is_closing_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

void AppendPipe::Append(v1::AppendMtrRequest request, Volume::Appended done) {
  std::lock_guard lock(mutex_);
  request.set_id(++last_id_);
  entries_.push_back({std::move(request), std::move(done)});
  if (!thread_.joinable()) thread_ = run::Thread("sextant-append", [this] { Run(); });
  changed_.notify_all();
}

bool AppendPipe::IsClosing() {
  std::lock_guard lock(mutex_);
  return is_closing_;
}

void AppendPipe::Run() {
  for (;;) {
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return is_closing_ || !entries_.empty(); });
      if (entries_.empty()) return;
    }
    const absl::Status status = calls_->Repeat(
        Preference::kWriter, [this](const VolumeNode& node) { return RunStream(node); },
        [this] { return IsClosing(); });
    if (!status.ok()) Fail(status, /*is_sent_only=*/false);
  }
}

VolumeCalls::Tried AppendPipe::RunStream(const VolumeNode& node) {
  grpc::ClientContext context;
  const auto stream = node.stub->AppendStream(&context);
  {
    std::lock_guard lock(mutex_);
    is_ending_ = false;
  }
  bool has_answers = false;
  run::Thread reader("sextant-acks", [&] { has_answers = ReadAnswers(stream.get()); });
  v1::AppendMtrBatch batch;
  while (TakeBatch(node, &batch) && stream->Write(batch)) {
  }
  stream->WritesDone();
  reader.join();
  const VolumeCalls::Tried end = TriedAppend(stream->Finish(), node, context);
  const absl::Status why =
      end.status.ok() ? absl::UnavailableError("the node ended the stream") : end.status;
  if (!end.is_nothing_done) Fail(UnknownOutcome(why), /*is_sent_only=*/true);
  calls_->Suspect(node);
  std::lock_guard lock(mutex_);
  sent_ = 0;
  if (entries_.empty()) return {};
  return {.status = why, .has_progressed = has_answers};
}

bool AppendPipe::TakeBatch(const VolumeNode& node, v1::AppendMtrBatch* batch) {
  batch->Clear();
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return is_ending_ || is_closing_ || sent_ < entries_.size(); });
  if (is_ending_ || calls_->IsOutdated(node)) return false;
  for (size_t bytes = 0; sent_ < entries_.size() && bytes < kMessageBytes; ++sent_) {
    const v1::AppendMtrRequest& request = entries_[sent_].request;
    bytes += request.ByteSizeLong();
    *batch->add_mtrs() = request;
  }
  return batch->mtrs_size() > 0;
}

bool AppendPipe::ReadAnswers(Stream* stream) {
  bool has_answers = false;
  v1::AppendMtrAnswers message;
  while (stream->Read(&message)) {
    for (const v1::AppendMtrResponse& response : message.answers()) Answer(response);
    has_answers = true;
  }
  std::lock_guard lock(mutex_);
  is_ending_ = true;
  changed_.notify_all();
  return has_answers;
}

void AppendPipe::Answer(const v1::AppendMtrResponse& response) {
  const auto code = static_cast<absl::StatusCode>(response.code());
  Volume::Appended done;
  {
    std::lock_guard lock(mutex_);
    if (sent_ == 0) return;  // to nothing that was asked
    done = std::move(entries_.front().done);
    entries_.pop_front();
    --sent_;
    // The node writes no more: the others follow to the one that does.
    if (code == absl::StatusCode::kFailedPrecondition || code == absl::StatusCode::kUnavailable) {
      is_ending_ = true;
      changed_.notify_all();
    }
  }
  if (response.code() == 0) {
    calls_->Observe(response.commit_lsn());
    return done(response.commit_lsn());
  }
  const absl::Status why(code, response.message());
  const bool is_unknown = response.outcome() == v1::AppendMtrResponse::UNKNOWN;
  done(is_unknown ? UnknownOutcome(why) : NothingAppended(why));
}

void AppendPipe::Fail(const absl::Status& why, bool is_sent_only) {
  std::deque<Entry> failed;
  {
    std::lock_guard lock(mutex_);
    const size_t count = is_sent_only ? sent_ : entries_.size();
    for (size_t i = 0; i < count; ++i) {
      failed.push_back(std::move(entries_.front()));
      entries_.pop_front();
    }
    sent_ = 0;
  }
  for (const Entry& entry : failed) entry.done(why);
}

}  // namespace sextant::client
