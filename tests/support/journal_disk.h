// JournalDisk: the files of a journal in memory, which a crash can catch in the middle of a change.
//
// For the journal's tests and the simulator. Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "common/base/prng.h"
#include "storage-node/store/journal/journal_files.h"
#include "storage-node/store/journal/journal_frame.h"

namespace sextant::storage {

class JournalDisk {
 public:
  enum class Operation { kWrite, kRead, kCreate, kRename, kRemove };
  // What one process sees of the disk. Each may be empty.
  struct Hooks {
    // Before each operation. An error: it does not begin.
    std::function<absl::Status()> before;
    // In the middle of each operation; it may wait. An error: Crash() decides what became of it.
    std::function<absl::Status(Operation)> during;
  };

  std::unique_ptr<JournalFiles> Files(Hooks hooks);
  // An unfinished change of a name happens or does not. Each sector of an unfinished write is new,
  // old or garbage. Returns whether that left a frame incomplete.
  bool Crash(Prng* prng);

  // Makes the block at `offset` of one of `files` unreadable, until it is written again.
  static void MakeUnreadable(std::string* file, size_t offset);

  // Told of each frame, with its bytes, once all of it is on the disk.
  std::function<void(const JournalFrame&, std::string_view)> on_frame;
  // Told of each new file, with the function that says whether to go on writing its zeros.
  std::function<void(const std::function<bool()>&)> on_create;
  // Asked before a crash leaves a part of a frame. False: it leaves none of it.
  std::function<bool()> may_tear;
  // Tests damage these.
  std::map<JournalFileName, std::shared_ptr<std::string>> files;
  std::map<JournalFileName, std::shared_ptr<std::string>> set_aside;
  // What Read returns in place of a file's bytes, as the operating system's cache would.
  std::map<JournalFileName, std::string> page_cache;
  uint32_t sector_bytes = kJournalBlockBytes;

 private:
  class OpenFile;
  class OpenFiles;
  // Performs a change; with a Prng, as a crash would. Returns whether it left a frame incomplete.
  using Change = std::function<bool(Prng*)>;

  absl::Status Perform(const Hooks& hooks, Operation operation, Change change);
  bool Write(uint64_t salt, uint64_t offset, const std::string& blocks, std::string* file,
             Prng* crash) const;

  std::map<uint64_t, Change> unfinished_;
  uint64_t changes_ = 0;
};

}  // namespace sextant::storage
