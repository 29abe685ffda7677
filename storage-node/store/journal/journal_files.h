// JournalFiles: the files of the journal, as far as the journal uses them. Core header.
//
// JournalDirectory implements them on disk. Tests and the simulator keep them in memory.
//
// Thread-safety: JournalFiles and JournalFile::Write by one thread at a time each; Read by any.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/ids.h"

namespace sextant::storage {

// A turn is one use of a file, from its first block to its last. Turns are numbered in the order of
// writing.
using JournalTurn = StrongInt<struct JournalTurnTag>;

struct JournalFileName {
  JournalTurn turn;
  // Every frame contains the random salt of its turn, so the frames of earlier turns do not count.
  uint64_t salt = 0;

  auto operator<=>(const JournalFileName&) const = default;
};

class JournalFile {
 public:
  virtual ~JournalFile() = default;

  virtual uint64_t size() const = 0;
  // A sector is the least that the disk can write or read, and a multiple of the journal's block.
  virtual uint32_t sector_bytes() const = 0;
  // Returns false if the file was deleted, replaced or cut short since it was opened.
  virtual bool IsInPlace() const = 0;
  // Overwrites whole sectors, and returns once they survive a power loss. The writes to an open
  // file ascend, so it may write zeros behind them.
  virtual absl::Status Write(uint64_t offset, std::string_view blocks) = 0;
  // Returns fewer than `bytes` only where the file ends. DATA_LOSS: the disk cannot read them.
  virtual absl::StatusOr<std::string> Read(uint64_t offset, size_t bytes) = 0;
  // Reads whole sectors in the same way, but bypasses all caches.
  virtual absl::StatusOr<std::string> ReadFromDisk(uint64_t offset, size_t bytes) = 0;
};

// Every change survives a power loss once its method has returned.
class JournalFiles {
 public:
  virtual ~JournalFiles() = default;

  // Returns the names in the order of their turns.
  virtual absl::StatusOr<std::vector<JournalFileName>> List() = 0;
  // Whatever is read from the file survives a power loss, also if a killed process wrote it.
  virtual absl::StatusOr<std::shared_ptr<JournalFile>> Open(const JournalFileName& name) = 0;
  // Allocates a file that reads as zeros. A block that was written before is faster to sync, so the
  // zeros are written in chunks for as long as `has_time`. RESOURCE_EXHAUSTED: the disk is full.
  virtual absl::StatusOr<std::shared_ptr<JournalFile>> Create(
      const JournalFileName& name, uint64_t bytes, const std::function<bool()>& has_time) = 0;
  // Returns the file under its new name. An open file stays readable, also after Remove.
  // NOT_FOUND: the file is missing.
  virtual absl::StatusOr<std::shared_ptr<JournalFile>> Rename(const JournalFileName& from,
                                                              const JournalFileName& to) = 0;
  // Remove and SetAside succeed if the file is missing.
  virtual absl::Status Remove(const JournalFileName& name) = 0;
  // Takes the file out of the journal, and keeps its bytes.
  virtual absl::Status SetAside(const JournalFileName& name) = 0;
  virtual absl::Status RemoveAll() = 0;
};

}  // namespace sextant::storage
