// A replicated key-value store on a record log. Each process is one replica.
//
//   example_replicated_store HOST:PORT...     compute nodes of a raw volume
//
// It reads commands from standard input, and answers each with one line:
//
//   get KEY           at any replica
//   lead              makes this replica the leader, and fences the previous one
//   put KEY VALUE     at the leader
//   checkpoint        at the leader: stores all values on pages, and trims the log
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "client/access.h"
#include "client/record_logs.h"
#include "client/volume.h"
#include "common/base/status.h"

namespace {

namespace client = sextant::client;

constexpr char kLog[] = "store";

// The state machine. Replicas that have applied the same records have the same values.
struct State {
  uint64_t position = 0;  // of the next record
  std::map<std::string, std::string> values;

  void Apply(const std::string& record) {
    std::istringstream words(record);
    std::string verb, key;
    if (words >> verb >> key && verb == "put") words >> values[key];
    ++position;
  }
};

// A checkpoint is a text on the pages from 0 on, which ends at the first zero byte.
std::vector<client::PageEdit> CheckpointOf(const State& state, size_t page_bytes) {
  std::ostringstream out;
  out << state.position;
  for (const auto& [key, value] : state.values) out << ' ' << key << ' ' << value;
  std::string text = out.str();
  text.resize((text.size() / page_bytes + 1) * page_bytes);
  std::vector<client::PageEdit> edits;
  for (uint64_t page = 0; page * page_bytes < text.size(); ++page) {
    edits.push_back({.page = page, .image = text.substr(page * page_bytes, page_bytes)});
  }
  return edits;
}

// Pages that were never written contain zeros, which is the empty state.
absl::StatusOr<State> LoadCheckpoint(client::Volume& volume) {
  // The leader may store another checkpoint meanwhile, so all pages are read as of one commit.
  ASSIGN_OR_RETURN(const std::unique_ptr<client::ReadPoint> commit, volume.Hold());
  std::string text;
  for (uint64_t number = 0; !text.ends_with('\0'); ++number) {
    ASSIGN_OR_RETURN(const client::Page page, volume.ReadPage(number, *commit));
    text += page.bytes;
  }
  std::istringstream words(text.substr(0, text.find('\0')));
  State state;
  words >> state.position;
  for (std::string key, value; words >> key >> value;) state.values[key] = value;
  return state;
}

class Replica {
 public:
  explicit Replica(const std::vector<std::string>& endpoints)
      : logs_(endpoints), volume_(endpoints) {}

  // Applies the log as it grows. Only this changes the state, at the leader too, so the state never
  // contains a write that could still be lost. Returns an error that waiting does not cure.
  absl::Status Follow() {
    for (;;) {
      const absl::Status end = ApplyRecords();
      if (absl::IsOutOfRange(end)) {  // the next record is trimmed, so a checkpoint covers it
        ASSIGN_OR_RETURN(State checkpoint, LoadCheckpoint(volume_));
        const std::lock_guard lock(mutex_);
        if (checkpoint.position <= state_.position) return end;
        state_ = std::move(checkpoint);
        applied_.notify_all();
      } else if (absl::IsNotFound(end) || absl::IsUnavailable(end)) {
        absl::SleepFor(absl::Milliseconds(100));  // no leader yet, or the cluster is away
      } else {
        return end;
      }
    }
  }

  // Sees every write that was acknowledged before, since it waits for the log's end.
  absl::StatusOr<std::string> Get(const std::string& key) {
    ASSIGN_OR_RETURN(const client::LogFacts log, logs_.Describe(kLog));
    const std::unique_lock lock = AwaitPosition(log.end);
    const auto found = state_.values.find(key);
    if (found == state_.values.end()) return absl::NotFoundError("there is no " + key);
    return found->second;
  }

  // The log does not elect a leader. It makes any choice safe: once Open has returned, no earlier
  // leader can append, and end() is past all that they have acknowledged.
  absl::Status Lead() {
    ASSIGN_OR_RETURN(writer_, logs_.Open(kLog));
    AwaitPosition(writer_->end());
    return absl::OkStatus();
  }

  absl::Status Put(const std::string& key, const std::string& value) {
    return Commit({.records = {"put " + key + " " + value}});
  }

  // The pages, the record and the trim are one mini-transaction. No crash leaves a trimmed log
  // without its checkpoint, and a fenced leader cannot overwrite its successor's checkpoint.
  absl::Status Checkpoint() {
    ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume_.Facts());
    std::unique_lock lock = AwaitPosition(writer_ == nullptr ? 0 : writer_->end());
    const client::RecordAppend append{.records = {"checkpoint"},
                                      .edits = CheckpointOf(state_, facts.page_bytes),
                                      .trim_before = state_.position};
    lock.unlock();
    return Commit(append);
  }

 private:
  absl::Status ApplyRecords() {
    const auto reader = logs_.Read(kLog, {.position = state_.position, .follows = true});
    for (;;) {
      ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
      const std::lock_guard lock(mutex_);
      for (const std::string& record : batch.records) state_.Apply(record);
      applied_.notify_all();
    }
  }

  std::unique_lock<std::mutex> AwaitPosition(uint64_t position) {
    std::unique_lock lock(mutex_);
    applied_.wait(lock, [&] { return state_.position >= position; });
    return lock;
  }

  // The library hides a failover of Sextant's writer. Any error that is left ends the leadership.
  absl::Status Commit(const client::RecordAppend& append) {
    if (writer_ == nullptr) return absl::FailedPreconditionError("this replica is not the leader");
    absl::Status status = writer_->Append(append).status();
    if (!status.ok()) writer_ = nullptr;
    return status;
  }

  client::RecordLogs logs_;
  client::Volume volume_;
  std::unique_ptr<client::RecordWriter> writer_;  // null unless this replica leads
  std::mutex mutex_;                              // of what follows
  std::condition_variable applied_;
  State state_;
};

absl::StatusOr<std::string> Execute(Replica& replica, const std::string& command) {
  std::istringstream in(command);
  std::vector<std::string> words;
  for (std::string word; in >> word;) words.push_back(word);
  if (command.find('\0') != std::string::npos) words.clear();  // it would end a checkpoint
  const auto is = [&](const char* verb, size_t n) { return words.size() == n && words[0] == verb; };
  if (is("get", 2)) return replica.Get(words[1]);
  absl::Status status =
      absl::InvalidArgumentError("use get KEY, lead, put KEY VALUE or checkpoint");
  if (is("lead", 1)) status = replica.Lead();
  if (is("put", 3)) status = replica.Put(words[1], words[2]);
  if (is("checkpoint", 1)) status = replica.Checkpoint();
  RETURN_IF_ERROR(status);
  return "ok";
}

std::string Answer(const absl::StatusOr<std::string>& result) {
  if (result.ok()) return *result;
  const absl::Status& error = result.status();
  const char* kind = client::IsFenced(error) ? "fenced: " : "error: ";
  return (client::IsOutcomeUnknown(error) ? "unknown: " : kind) + std::string(error.message());
}

[[noreturn]] void Exit(const absl::Status& status) {
  if (!status.ok()) std::cerr << status.message() << std::endl;
  std::_Exit(status.ok() ? 0 : 1);  // a replica has nothing to save
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) Exit(absl::InvalidArgumentError("usage: example_replicated_store HOST:PORT..."));
  const auto variable = [](const char* name) { return std::getenv(name) ? std::getenv(name) : ""; };
  const absl::Status access =
      client::UseAccess({.login = variable("SEXTANT_LOGIN"), .tls_ca = variable("SEXTANT_TLS_CA")});
  if (!access.ok()) Exit(access);
  Replica replica({argv + 1, argv + argc});
  const std::thread follower([&replica] { Exit(replica.Follow()); });
  for (std::string command; std::getline(std::cin, command);) {
    std::cout << Answer(Execute(replica, command)) << std::endl;
  }
  Exit(absl::OkStatus());
}
