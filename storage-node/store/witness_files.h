// WitnessFiles: the two files that hold a node's Witness (witness.h), and the thread that keeps
// them near.
//
// witness.0 and witness.1 hold the same, each whole with a CRC, and are written in place, one after
// the other, each synced before the next: a crash can tear one of them, and damage to one leaves
// the other. A change of states is in both before Commit returns. Marks alone are written in the
// background, by turns, each at most every 100 ms while there is news, until both have them; an
// append never waits for that. Such a write skips the states if they are large and the file has
// them. A file that is damaged or missing is replaced by a new one.
//
// Thread-safety: a Commit that changes states by one thread at a time, everything else by any.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/thread.h"
#include "storage-node/store/witness.h"

namespace rocksdb {
class Env;
}

namespace sextant::storage {

class WitnessFiles {
 public:
  // `on_error`: called, once, if a write in the background fails.
  WitnessFiles(rocksdb::Env* env, std::string directory,
               std::function<void(absl::Status)> on_error);
  // Writes what is not in both files yet.
  ~WitnessFiles();

  // The newer of the files that can be read. NOT_FOUND: there is none. DATA_LOSS: there is, and
  // none can be read. FAILED_PRECONDITION: of another format.
  absl::StatusOr<Witness> Read() const;

  // Of either file, the later manifest and a marker that can be read.
  Surroundings ReadSurroundings() const;
  // What each file says of them when it is written next.
  void SetSurroundings(Surroundings surroundings);
  // Puts the manifest's end into both files, synced.
  absl::Status SaveManifest(uint64_t number, uint64_t bytes);

  // The same for the text of the directory's marker.
  absl::Status SaveMarker(std::string marker);

  // Puts `contents` into both files, synced.
  absl::Status Save(Witness contents);
  // Saves, and begins.
  absl::Status Start(Witness contents);

  // These replace a file that is missing, or that is damaged on the disk.
  absl::Status ReplaceMissing();
  absl::Status ReplaceDamaged();

  // Takes in what the database holds now. Returns the first error of a write of states.
  absl::Status Commit(const StoreWrite& write);

  uint64_t version() const;
  std::vector<SegmentState> States() const;
  std::optional<SegmentState> State(SegmentId segment) const;
  std::optional<LogHighWater> Mark(SegmentId segment) const;

 private:
  static constexpr size_t kCopies = 2;

  std::string Path(size_t copy) const;
  absl::StatusOr<Witness> ReadCopy(size_t copy) const;
  enum class Placement { kInPlace, kNewFile };
  absl::Status WriteCopy(size_t copy, Placement placement = Placement::kInPlace);
  absl::Status WriteCopies();
  absl::Status WriteFile(const std::string& path, std::string_view bytes, size_t kept_states);
  absl::Status WriteNewFile(const std::string& path, const std::string& bytes);
  void Run();

  rocksdb::Env* const env_;
  const std::string directory_;
  const std::function<void(absl::Status)> on_error_;

  std::mutex files_mutex_;                  // taken before mutex_; guards the next two
  std::string states_;                      // of contents_, encoded
  std::array<bool, kCopies> has_states_{};  // the file holds states_
  mutable std::mutex mutex_;
  run::Condition changed_;
  Witness contents_;
  bool has_new_states_ = true;  // states_ is out of date
  Surroundings surroundings_;
  uint64_t news_ = 1;                        // counts what was taken in
  std::array<uint64_t, kCopies> written_{};  // how much of that each file holds
  bool is_stopping_ = false;
  run::Thread writer_;
};

}  // namespace sextant::storage
