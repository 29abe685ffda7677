// See witness_files.h.
#include "storage-node/store/witness_files.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/failpoint/failpoint.h"
#include "rocksdb/env.h"
#include "storage-node/store/rocksdb_errors.h"
#include "storage-node/store/uncached_file.h"

namespace sextant::storage {
namespace {

using Lock = std::lock_guard<std::mutex>;

// The files take turns, so each of them alone has the marks within 100 ms.
constexpr absl::Duration kPause = absl::Milliseconds(50);
// Smaller states are written every time, which repairs a damaged file soon.
constexpr size_t kLargeStatesBytes = 16 << 10;

Failpoint forget_marks("forget-marks");  // a planted bug: a node that lost its end does not notice

}  // namespace

WitnessFiles::WitnessFiles(rocksdb::Env* env, std::string directory,
                           std::function<void(absl::Status)> on_error)
    : env_(env), directory_(std::move(directory)), on_error_(std::move(on_error)) {}

WitnessFiles::~WitnessFiles() {
  {
    Lock lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  if (writer_.joinable()) writer_.join();
}

std::string WitnessFiles::Path(size_t copy) const { return Text(directory_, "/witness.", copy); }

absl::StatusOr<Witness> WitnessFiles::ReadCopy(size_t copy) const {
  const absl::StatusOr<ReadableBytes> found = ReadAroundDamage(Path(copy));
  if (absl::IsNotFound(found.status())) return found.status();
  if (!found.ok()) return absl::DataLossError(found.status().message());
  if (found->unreadable.empty()) return DecodeWitness(found->bytes);
  return absl::DataLossError(Text("the disk cannot read ", Path(copy)));
}

absl::StatusOr<Witness> WitnessFiles::Read() const {
  absl::StatusOr<Witness> newest = absl::NotFoundError("there are no witness files");
  for (size_t copy = 0; copy < kCopies; ++copy) {
    absl::StatusOr<Witness> found = ReadCopy(copy);
    if (found.status().code() == absl::StatusCode::kFailedPrecondition) return found;
    if (found.ok() && newest.ok() && found->sequence < newest->sequence) continue;
    if (found.ok() || absl::IsNotFound(newest.status())) newest = std::move(found);
  }
  if (absl::IsNotFound(newest.status())) return absl::NotFoundError("there are no witness files");
  return newest;
}

Surroundings WitnessFiles::ReadSurroundings() const {
  Surroundings latest;
  for (size_t copy = 0; copy < kCopies; ++copy) {
    std::string bytes;
    if (!rocksdb::ReadFileToString(env_, Path(copy), &bytes).ok()) continue;
    std::optional<Surroundings> found = DecodeSurroundings(bytes);
    if (!found) continue;
    const auto end_of = [](const Surroundings& in) {
      return std::pair(in.manifest_number, in.manifest_bytes);
    };
    if (latest.marker.empty() || end_of(latest) < end_of(*found)) latest = *std::move(found);
  }
  return latest;
}

void WitnessFiles::SetSurroundings(Surroundings surroundings) {
  Lock lock(mutex_);
  surroundings_ = std::move(surroundings);
}

absl::Status WitnessFiles::SaveManifest(uint64_t number, uint64_t bytes) {
  {
    Lock lock(mutex_);
    if (surroundings_.manifest_number == number && surroundings_.manifest_bytes == bytes)
      return absl::OkStatus();
    surroundings_.manifest_number = number;
    surroundings_.manifest_bytes = bytes;
    ++news_;
  }
  return WriteCopies();
}

absl::Status WitnessFiles::SaveMarker(std::string marker) {
  {
    Lock lock(mutex_);
    surroundings_.marker = std::move(marker);
    ++news_;
  }
  return WriteCopies();
}

absl::Status WitnessFiles::Start(Witness contents) {
  RETURN_IF_ERROR(Save(std::move(contents)));
  writer_ = run::Thread("witness", [this] { Run(); });
  return absl::OkStatus();
}

absl::Status WitnessFiles::Save(Witness contents) {
  {
    Lock lock(mutex_);
    contents_ = std::move(contents);
    has_new_states_ = true;
  }
  // A crash can tear the file that is being written, so the better one comes last.
  const std::array<absl::StatusOr<Witness>, kCopies> found = {ReadCopy(0), ReadCopy(1)};
  const bool is_first_better =
      found[0].ok() && (!found[1].ok() || found[0]->sequence > found[1]->sequence);
  const size_t best = is_first_better ? 0 : 1;
  for (const size_t copy : {1 - best, best}) {
    if (!found[copy].ok() && found[best].ok()) {
      spdlog::warn("store: replacing {}: {}", Path(copy), View(found[copy].status().message()));
    }
    RETURN_IF_ERROR(WriteCopy(copy, found[copy].ok() ? Placement::kInPlace : Placement::kNewFile));
  }
  return absl::OkStatus();
}

absl::Status WitnessFiles::ReplaceMissing() {
  for (size_t copy = 0; copy < kCopies; ++copy) {
    if (env_->FileExists(Path(copy)).IsNotFound()) RETURN_IF_ERROR(WriteCopy(copy));
  }
  return absl::OkStatus();
}

absl::Status WitnessFiles::ReplaceDamaged() {
  for (size_t copy = 0; copy < kCopies; ++copy) {
    std::unique_lock files_lock(files_mutex_);
    const absl::Status found = ReadCopy(copy).status();
    files_lock.unlock();
    if (!absl::IsDataLoss(found)) continue;
    spdlog::error("store: replacing {}: {}", Path(copy), View(found.message()));
    RETURN_IF_ERROR(WriteCopy(copy, Placement::kNewFile));
  }
  return absl::OkStatus();
}

absl::Status WitnessFiles::Commit(const StoreWrite& write) {
  if (write.high_water.empty() && !ChangesStates(write)) return absl::OkStatus();
  const bool forgets = !ChangesStates(write) && forget_marks.IsOn();
  bool was_idle;
  {
    Lock lock(mutex_);
    was_idle = *std::min_element(written_.begin(), written_.end()) == news_;
    if (!forgets) contents_.Apply(write);
    has_new_states_ |= ChangesStates(write);
    ++news_;
  }
  if (ChangesStates(write)) return WriteCopies();
  if (was_idle) changed_.notify_one();
  return absl::OkStatus();
}

absl::Status WitnessFiles::WriteCopies() {
  for (size_t copy = 0; copy < kCopies; ++copy) RETURN_IF_ERROR(WriteCopy(copy));
  return absl::OkStatus();
}

absl::Status WitnessFiles::WriteCopy(size_t copy, Placement placement) {
  Lock files_lock(files_mutex_);
  std::string bytes;
  uint64_t news;
  {
    Lock lock(mutex_);
    ++contents_.sequence;
    if (std::exchange(has_new_states_, false)) {
      states_ = EncodeStates(contents_);
      has_states_.fill(false);
    }
    bytes = EncodeWitness(contents_, states_) + EncodeSurroundings(surroundings_);
    news = news_;
  }
  const bool keeps = std::exchange(has_states_[copy], false) && states_.size() >= kLargeStatesBytes;
  // A node whose database was deleted too is being erased, and must leave no files.
  if (placement == Placement::kInPlace && env_->FileExists(Path(copy)).IsNotFound() &&
      env_->FileExists(directory_ + "/rocksdb").ok()) {
    spdlog::error("store: {} was deleted; writing it again", Path(copy));
    placement = Placement::kNewFile;
  }
  RETURN_IF_ERROR(placement == Placement::kNewFile
                      ? WriteNewFile(Path(copy), bytes)
                      : WriteFile(Path(copy), bytes, keeps ? states_.size() : 0));
  has_states_[copy] = true;
  Lock lock(mutex_);
  written_[copy] = news;
  return absl::OkStatus();
}

// In place: the file keeps its size, so that the sync needs no journal of the file system.
absl::Status WitnessFiles::WriteFile(const std::string& path, std::string_view bytes,
                                     size_t kept_states) {
  std::unique_ptr<rocksdb::RandomRWFile> file;
  rocksdb::Status status = env_->NewRandomRWFile(path, &file, rocksdb::EnvOptions());
  const size_t rest = kept_states == 0 ? 0 : kWitnessStatesOffset + kept_states;
  if (status.ok() && rest > 0) status = file->Write(0, {bytes.data(), kWitnessStatesOffset});
  if (status.ok()) status = file->Write(rest, {bytes.data() + rest, bytes.size() - rest});
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = file->Close();
  return FromRocks(status, Text("write ", path));
}

// A write in place would have to read the rest of an unreadable block first.
absl::Status WitnessFiles::WriteNewFile(const std::string& path, const std::string& bytes) {
  const std::string draft = path + ".tmp";
  std::unique_ptr<rocksdb::Directory> directory;
  rocksdb::Status status = rocksdb::WriteStringToFile(env_, bytes, draft, /*should_sync=*/true);
  if (status.ok()) status = env_->RenameFile(draft, path);
  if (status.ok()) status = env_->NewDirectory(directory_, &directory);
  if (status.ok()) status = directory->Fsync();
  return FromRocks(status, Text("write ", path));
}

void WitnessFiles::Run() {
  std::unique_lock<std::mutex> lock(mutex_);
  while (true) {
    const size_t oldest = std::min_element(written_.begin(), written_.end()) - written_.begin();
    if (written_[oldest] == news_) {
      if (is_stopping_) return;
      changed_.wait(lock);
      continue;
    }
    changed_.wait_for(lock, kPause, [&] { return is_stopping_; });
    lock.unlock();
    const absl::Status status = WriteCopy(oldest);
    if (!status.ok()) {
      on_error_(status);
      return;
    }
    lock.lock();
  }
}

uint64_t WitnessFiles::version() const {
  Lock lock(mutex_);
  return contents_.version;
}

std::vector<SegmentState> WitnessFiles::States() const {
  Lock lock(mutex_);
  std::vector<SegmentState> states;
  for (const auto& [segment, state] : contents_.states) states.push_back(state);
  return states;
}

std::optional<SegmentState> WitnessFiles::State(SegmentId segment) const {
  Lock lock(mutex_);
  const auto state = contents_.states.find(segment);
  if (state == contents_.states.end()) return std::nullopt;
  return state->second;
}

std::optional<LogHighWater> WitnessFiles::Mark(SegmentId segment) const {
  Lock lock(mutex_);
  const auto mark = contents_.marks.find(segment);
  if (mark == contents_.marks.end()) return std::nullopt;
  return mark->second;
}

}  // namespace sextant::storage
