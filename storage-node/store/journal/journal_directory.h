// JournalDirectory: the journal's files in a directory, which exists only while it has files.
//
// A frame takes one direct write that also syncs, or a write and an fdatasync where the file system
// has no direct I/O. Read uses the page cache, and ReadFromDisk bypasses it.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage-node/store/journal/journal_files.h"
#include "storage-node/store/set_aside.h"

namespace sextant::storage {

class JournalDirectory final : public JournalFiles {
 public:
  JournalDirectory(std::string path, SetAsideFolder aside)
      : path_(std::move(path)), aside_(std::move(aside)) {}

  absl::StatusOr<std::vector<JournalFileName>> List() override;
  absl::StatusOr<std::shared_ptr<JournalFile>> Open(const JournalFileName& name) override;
  absl::StatusOr<std::shared_ptr<JournalFile>> Create(
      const JournalFileName& name, uint64_t bytes, const std::function<bool()>& has_time) override;
  absl::StatusOr<std::shared_ptr<JournalFile>> Rename(const JournalFileName& from,
                                                      const JournalFileName& to) override;
  absl::Status Remove(const JournalFileName& name) override;
  absl::Status SetAside(const JournalFileName& name) override;
  absl::Status RemoveAll() override;

 private:
  std::string PathOf(const JournalFileName& name) const;
  absl::StatusOr<std::shared_ptr<JournalFile>> OpenIntact(const JournalFileName& name);
  absl::Status RenameTo(const std::string& from, const JournalFileName& to) const;

  const std::string path_;
  const SetAsideFolder aside_;
  bool has_logged_buffering_ = false;
};

}  // namespace sextant::storage
