// VolumeVfs: a SQLite VFS whose one database is a volume. Registered under a name of its own.
//
// SQLite runs unmodified on top: every connection opened with this VFS gets a VolumeFile, whatever
// file name it says. Temporary files are real ones (temp_file.h), journals are private
// (journal_file.h), and WALs are refused. Which calls mark a transaction is written down, and
// pinned by volume_vfs_contract_test.cc, for the SQLite that we build with.
//
// Thread-safety: any number of connections on any threads. It must outlive all of them.
#pragma once

#include <atomic>
#include <string>

#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/space/transaction_limits.h"

struct sqlite3_vfs;

namespace sextant::sql {

class ScoutPool;
class SharedTempFile;
class VolumeFile;

class VolumeVfs {
 public:
  // `volume` outlives the VFS.
  explicit VolumeVfs(compute::PageVolume* volume);
  ~VolumeVfs();
  VolumeVfs(const VolumeVfs&) = delete;
  VolumeVfs& operator=(const VolumeVfs&) = delete;

  // For sqlite3_open_v2; unique in the process.
  const std::string& name() const { return name_; }
  compute::PageVolume& volume() const { return *volume_; }
  ScoutPool& scouts() const { return *scouts_; }

  // At most one file writes at a time. The write ticket sees to that; this is the belt to its
  // braces.
  bool TryBecomeWriter(VolumeFile* file);
  void StopWriting(VolumeFile* file);
  bool HasWriter() const { return writer_.load() != nullptr; }

  // Asks for the pages behind the end of the database before an insert needs them, once each: a new
  // page's base is read too, and would cost a commit a round trip.
  void PrefetchBeyond(const compute::ReadView& view, uint64_t size_pages);

  // While a file is set, this name opens it and not the volume. For the holder of the write lock.
  static constexpr char kVacuumCopyName[] = "vacuum-copy";
  void SetVacuumCopy(SharedTempFile* file) { vacuum_copy_ = file; }
  SharedTempFile* vacuum_copy() const { return vacuum_copy_; }

  // This applies to all journals, because SQLite does not say whose statement journal it opens.
  void SetSpillBytes(uint64_t bytes) { spill_bytes_ = bytes; }
  uint64_t spill_bytes() const { return spill_bytes_; }

 private:
  compute::PageVolume* volume_;
  const std::unique_ptr<ScoutPool> scouts_;
  std::string name_;
  std::unique_ptr<sqlite3_vfs> vfs_;
  std::atomic<VolumeFile*> writer_{nullptr};
  std::atomic<SharedTempFile*> vacuum_copy_{nullptr};
  std::atomic<uint64_t> prefetched_pages_{0};
  std::atomic<uint64_t> spill_bytes_{kNoSpillLimit};
};

// SQLite's process-wide settings, before its first use: memory counts against HeapBudget(), without
// SQLite's own statistics, which take a global lock. Harmless when repeated.
void InitializeSqlite();

}  // namespace sextant::sql
