// See append_pipe.h.
#include "client/append_pipe.h"

#include <algorithm>
#include <utility>

#include "common/channel/append_frames.h"

namespace sextant::client {
namespace {

// Of requests in one message, about.
constexpr size_t kMessageBytes = 256 << 10;
// The buffer of an idle socket takes so much without waiting.
constexpr size_t kMostDirectBytes = 16 << 10;

bool MayPass(const page::AppendAnswer& answer) {
  return answer.is_unknown || absl::IsUnavailable(answer.status) ||
         absl::IsFailedPrecondition(answer.status) || absl::IsResourceExhausted(answer.status) ||
         absl::IsDeadlineExceeded(answer.status);
}

}  // namespace

AppendPipe::~AppendPipe() {
  {
    std::lock_guard lock(mutex_);
    is_closing_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

void AppendPipe::Append(std::string mtr, Volume::Appended done) {
  const bool is_small = mtr.size() <= kMostDirectBytes;
  Lock lock(mutex_);
  entries_.push_back({std::move(mtr), std::move(done)});
  if (answering_ == std::this_thread::get_id()) return;  // Answer sends them together
  if (!thread_.joinable()) thread_ = run::Thread("sextant-append", [this] { Run(); });
  if (entries_.size() == 1 && is_small && MaySend() && has_channel()) SendNext(&lock);
  WakeSenderIfNeeded();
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
  const absl::StatusOr<std::unique_ptr<AppendLink>> opened = AppendLink::Open(node);
  if (!opened.ok()) return {.status = opened.status()};
  AppendLink* const link = opened->get();
  calls_->NoteTransport(link->transport());
  {
    std::lock_guard lock(mutex_);
    is_ending_ = false;
    link_ = link;
    node_ = &node;
  }
  bool has_answers = false;
  run::Thread reader("sextant-acks", [&] { has_answers = ReadAnswers(link); });
  SendUntilEnd();
  link->FinishSending();
  reader.join();
  const VolumeCalls::Tried end = link->Finish();
  const absl::Status why =
      end.status.ok() ? absl::UnavailableError("the node ended the stream") : end.status;
  if (!end.is_nothing_done && !repeats_) Fail(UnknownOutcome(why), /*is_sent_only=*/true);
  calls_->Suspect(node);
  std::lock_guard lock(mutex_);
  if (!is_closing_) calls_->Doubt(node);
  const absl::Status setback = std::exchange(setback_, absl::OkStatus());
  const bool is_in_doubt = repeats_ && (!end.is_nothing_done || !setback.ok());
  for (size_t i = 0; is_in_doubt && i < sent_; ++i) entries_[i].may_be_appended = true;
  sent_ = sent_bytes_ = 0;
  if (entries_.empty()) return {};
  if (!is_in_doubt) return {.status = why, .has_progressed = has_answers};
  if (absl::IsResourceExhausted(setback)) return {.status = setback, .has_progressed = has_answers};
  return {.status = absl::UnavailableError((setback.ok() ? why : setback).message()),
          .has_progressed = has_answers};
}

void AppendPipe::SendUntilEnd() {
  Lock lock(mutex_);
  while (is_sending_ || !(is_ending_ || (is_closing_ && sent_ == entries_.size()))) {
    if (MaySend()) {
      SendNext(&lock);
    } else {
      changed_.wait(lock);
    }
  }
  link_ = nullptr;
  node_ = nullptr;
}

bool AppendPipe::MaySend() const {
  return link_ != nullptr && !is_sending_ && !is_ending_ &&
         sent_ < std::min(entries_.size(), channel::kMaxUnansweredAppends) &&
         sent_bytes_ < channel::kMaxUnansweredAppendBytes;
}

void AppendPipe::WakeSenderIfNeeded() {
  if (link_ == nullptr || is_ending_ || is_closing_ || MaySend()) changed_.notify_all();
}

void AppendPipe::SendNext(Lock* lock) {
  if (calls_->IsOutdated(*node_)) {
    is_ending_ = true;
    return;
  }
  message_.clear();
  const size_t end = std::min(entries_.size(), channel::kMaxUnansweredAppends);
  while (sent_ < end && message_.size() < kMessageBytes) message_ += entries_[sent_++].mtr;
  sent_bytes_ += message_.size();
  AppendLink* const link = link_;
  is_sending_ = true;
  lock->unlock();
  const bool is_sent = link->Send(message_);
  lock->lock();
  is_sending_ = false;
  if (!is_sent) is_ending_ = true;
}

bool AppendPipe::ReadAnswers(AppendLink* link) {
  bool has_answers = false;
  for (std::vector<page::AppendAnswer> answers; link->Receive(&answers);) {
    has_answers |= Answer(answers);
  }
  std::lock_guard lock(mutex_);
  is_ending_ = true;
  changed_.notify_all();
  return has_answers;
}

bool AppendPipe::Answer(const std::vector<page::AppendAnswer>& answers) {
  Lock lock(mutex_);
  Lsn newest;
  for (const page::AppendAnswer& answer : answers) {
    if (sent_ == 0) break;  // to nothing that was asked
    if (repeats_ && MayPass(answer)) setback_.Update(answer.status);
    if (!setback_.ok()) {
      is_ending_ = true;
      break;
    }
    sent_bytes_ -= entries_.front().mtr.size();
    answered_.push_back(std::move(entries_.front()));
    entries_.pop_front();
    --sent_;
    newest = std::max(newest, answer.commit_lsn);
    // The node may write no more: the others follow to the one that does.
    is_ending_ |= MayPass(answer) && !absl::IsResourceExhausted(answer.status);
  }
  answering_ = std::this_thread::get_id();
  lock.unlock();
  calls_->Observe(newest.value());
  for (size_t i = 0; i < answered_.size(); ++i) {
    const page::AppendAnswer& answer = answers[i];
    if (answer.status.ok()) {
      answered_[i].done(answer.commit_lsn.value());
    } else if (answer.is_unknown || answered_[i].may_be_appended) {
      answered_[i].done(UnknownOutcome(answer.status));
    } else {
      answered_[i].done(NothingAppended(answer.status));
    }
  }
  const bool has_answered = !answered_.empty();
  answered_.clear();
  lock.lock();
  answering_ = {};
  // A node always reads a channel, so this cannot wait for answers that only this thread takes.
  if (MaySend() && has_channel()) SendNext(&lock);
  WakeSenderIfNeeded();
  return has_answered;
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
    sent_ = sent_bytes_ = 0;
  }
  for (const Entry& entry : failed) entry.done(entry.may_be_appended ? UnknownOutcome(why) : why);
}

}  // namespace sextant::client
