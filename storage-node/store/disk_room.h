// DiskRoom: how much may still be written on the disk of a store, and for what. Internal to store/.
//
// Giving room back takes room: a compaction writes its result before it deletes what that replaces,
// a flush comes before the write-ahead log goes. So free space is spent in an order. From the top:
//   batches        refused first, while all that follows can still be done;
//   page versions  that let the log go, and compactions: a compaction that would not fit is put off
//                  by RocksDB and tried again each second;
//   flushes        always find what they need, as long as nobody else fills the disk;
//   promises       (an epoch, a log start, a dropped segment) are never refused. For the day when
//                  somebody else has taken everything there is the ballast (free_space.h).
//
// What compactions need rises after the last batch too, as its log becomes page versions. That
// never takes the last of the batches' room, because deleting data takes batches. Other files, or
// other nodes on the disk, can take that room. The store then accepts a small overdraft of batches,
// which suffices to fence a log and to begin deleting.
//
// A store that is opened where not even its memtables could be flushed is *cramped*: it keeps them
// and their write-ahead logs until there is room.
//
// Thread-safety: any thread; Watch and Stop by the owner.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/run/periodic_task.h"
#include "rocksdb/db.h"
#include "rocksdb/sst_file_manager.h"
#include "storage-node/store/free_space.h"
#include "storage-node/store/rocksdb_store.h"

namespace sextant::storage {

// A compaction begins if its inputs and this buffer fit below a limit. A table that was flushed
// counts against the limit alone, with no buffer: it must never come near.
inline constexpr uint64_t kCompactionBufferBytes = 1ull << 50;

class DiskRoom {
 public:
  explicit DiskRoom(const RocksDbStoreOptions& options);
  ~DiskRoom() { Stop(); }

  // Before the database is opened: lets it spend no more than there is.
  void Prepare(const std::string& store_path, rocksdb::DBOptions* db,
               std::vector<rocksdb::ColumnFamilyDescriptor>* families);
  // The database is open; `families` in the order of Families(). Both outlive Stop().
  void Watch(rocksdb::DB* db, std::vector<rocksdb::ColumnFamilyHandle*> families);
  void Stop();

  // RESOURCE_EXHAUSTED: there is no room for a batch of so many bytes, or for what upkeep writes.
  absl::Status CheckBatch(uint64_t bytes);
  absl::Status CheckUpkeep(uint64_t bytes) { return Check(bytes, kept_from_upkeep_); }
  // Counts a new page version. True: the earlier ones are to be flushed first.
  bool NotePageVersion(uint64_t bytes);
  // Gives the ballast away if a promise may need it.
  void MakeRoomForPromise();
  // Has the write-ahead logs released within a second, as when room is short.
  void ReleaseLogsSoon() { must_release_logs_ = true; }
  // That batches may still take.
  uint64_t left() const;

 private:
  uint64_t Free() const;
  absl::Status Check(uint64_t bytes, uint64_t kept);
  uint64_t RoomBeyondReserve(uint64_t free) const;
  uint64_t Overdraft(uint64_t free) const;
  void Look();
  // `spare`: the free bytes beyond the reserve. `allowed`: those that compactions may write now.
  void KeepForCompactions(uint64_t spare, uint64_t allowed);
  void AvoidWriteStop(size_t flushed_tables, bool is_put_off);
  void ReleaseWriteAheadLogs(uint64_t memtable_bytes);
  void EndCramped();
  void GiveBallastAway();

  const RocksDbStoreOptions options_;
  const std::shared_ptr<FreeSpace> space_;
  const std::shared_ptr<rocksdb::SstFileManager> tables_;
  std::string store_path_;
  bool is_cramped_ = false;
  std::vector<uint64_t> buffer_bytes_;  // of the families, as they are with room
  rocksdb::DB* db_ = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> families_;
  uint64_t kept_for_compactions_ = 0;
  bool is_stop_lifted_ = false;
  std::atomic<uint64_t> kept_from_batches_, kept_from_upkeep_;
  std::atomic<uint64_t> in_memory_{0};  // taken in since the last look, and yet to be flushed
  std::atomic<uint64_t> overdrawn_{0};  // since the batches last had room
  std::atomic<uint64_t> unflushed_versions_{0};  // bytes, since the last early flush
  mutable std::atomic<uint64_t> last_free_{0};

  std::atomic<bool> must_release_logs_{false};
  run::PeriodicTask task_;
};

}  // namespace sextant::storage
