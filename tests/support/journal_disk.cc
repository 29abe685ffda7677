// See journal_disk.h.
#include "tests/support/journal_disk.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/status.h"

namespace sextant::storage {
namespace {

// An unreadable block begins with this, so that it moves with its file and a write heals it.
constexpr std::string_view kUnreadable = "the disk cannot read this block";

}  // namespace

void JournalDisk::MakeUnreadable(std::string* file, size_t offset) {
  std::string block(kUnreadable);
  block.resize(kJournalBlockBytes, '!');
  file->replace(offset / kJournalBlockBytes * kJournalBlockBytes, block.size(), block);
}

class JournalDisk::OpenFile final : public JournalFile {
 public:
  OpenFile(JournalDisk* disk, Hooks hooks, const JournalFileName& name)
      : disk_(*disk), hooks_(std::move(hooks)), name_(name), bytes_(disk->files.at(name)) {}

  uint64_t size() const override { return bytes_->size(); }
  uint32_t sector_bytes() const override { return disk_.sector_bytes; }
  bool IsInPlace() const override { return disk_.files.contains(name_); }

  absl::Status Write(uint64_t offset, std::string_view blocks) override {
    if (offset % sector_bytes() != 0 || blocks.size() % sector_bytes() != 0) {
      return absl::InvalidArgumentError("a write must cover whole sectors");
    }
    SEXTANT_CHECK(offset + blocks.size() <= size()) << "a write would extend the file";
    return disk_.Perform(
        hooks_, Operation::kWrite,
        [disk = &disk_, salt = name_.salt, offset, blocks = std::string(blocks), file = bytes_](
            Prng* crash) { return disk->Write(salt, offset, blocks, file.get(), crash); });
  }

  absl::StatusOr<std::string> Read(uint64_t offset, size_t bytes) override {
    const auto cached = disk_.page_cache.find(name_);
    if (cached == disk_.page_cache.end()) return ReadFromDisk(offset, bytes);
    return cached->second.substr(offset, bytes);
  }

  absl::StatusOr<std::string> ReadFromDisk(uint64_t offset, size_t bytes) override {
    RETURN_IF_ERROR(disk_.Perform(hooks_, Operation::kRead, [](Prng*) { return false; }));
    for (uint64_t at = offset / kJournalBlockBytes * kJournalBlockBytes;
         at < std::min(offset + bytes, size()); at += kJournalBlockBytes) {
      if (std::string_view(*bytes_).substr(at).starts_with(kUnreadable)) {
        return absl::DataLossError("input/output error");
      }
    }
    return bytes_->substr(std::min(offset, size()), bytes);
  }

 private:
  JournalDisk& disk_;
  const Hooks hooks_;
  const JournalFileName name_;
  const std::shared_ptr<std::string> bytes_;
};

class JournalDisk::OpenFiles final : public JournalFiles {
 public:
  OpenFiles(JournalDisk* disk, Hooks hooks) : disk_(*disk), hooks_(std::move(hooks)) {}

  absl::StatusOr<std::vector<JournalFileName>> List() override {
    std::vector<JournalFileName> names;
    for (const auto& [name, bytes] : disk_.files) names.push_back(name);
    return names;
  }
  absl::StatusOr<std::shared_ptr<JournalFile>> Open(const JournalFileName& name) override {
    return std::shared_ptr<JournalFile>(std::make_shared<OpenFile>(&disk_, hooks_, name));
  }
  absl::StatusOr<std::shared_ptr<JournalFile>> Create(
      const JournalFileName& name, uint64_t bytes, const std::function<bool()>& has_time) override {
    if (disk_.on_create) disk_.on_create(has_time);
    RETURN_IF_ERROR(ChangeNames(Operation::kCreate, [name, bytes](auto* files) {
      (*files)[name] = std::make_shared<std::string>(bytes, '\0');
    }));
    return Open(name);
  }
  absl::StatusOr<std::shared_ptr<JournalFile>> Rename(const JournalFileName& from,
                                                      const JournalFileName& to) override {
    if (!disk_.files.contains(from)) return absl::NotFoundError("no such file");
    RETURN_IF_ERROR(ChangeNames(Operation::kRename, [from, to](auto* files) {
      (*files)[to] = files->at(from);
      files->erase(from);
    }));
    return Open(to);
  }
  absl::Status Remove(const JournalFileName& name) override {
    return ChangeNames(Operation::kRemove, [name](auto* files) { files->erase(name); });
  }
  absl::Status SetAside(const JournalFileName& name) override {
    return ChangeNames(Operation::kRemove, [name, disk = &disk_](auto* files) {
      disk->set_aside.insert(files->extract(name));
    });
  }
  absl::Status RemoveAll() override {
    return ChangeNames(Operation::kRemove, [](auto* files) { files->clear(); });
  }

 private:
  template <typename Function>
  absl::Status ChangeNames(Operation operation, Function change) {
    return disk_.Perform(hooks_, operation, [disk = &disk_, change](Prng* crash) {
      if (crash == nullptr || crash->OneIn(2)) change(&disk->files);
      return false;
    });
  }

  JournalDisk& disk_;
  const Hooks hooks_;
};

std::unique_ptr<JournalFiles> JournalDisk::Files(Hooks hooks) {
  return std::make_unique<OpenFiles>(this, std::move(hooks));
}

absl::Status JournalDisk::Perform(const Hooks& hooks, Operation operation, Change change) {
  if (hooks.before) RETURN_IF_ERROR(hooks.before());
  const uint64_t number = ++changes_;
  unfinished_[number] = std::move(change);
  if (hooks.during) RETURN_IF_ERROR(hooks.during(operation));
  unfinished_.extract(number).mapped()(nullptr);
  return absl::OkStatus();
}

bool JournalDisk::Write(uint64_t salt, uint64_t offset, const std::string& blocks,
                        std::string* file, Prng* crash) const {
  constexpr size_t kSectorBytes = 512;
  if (crash == nullptr || crash->OneIn(4)) {
    file->replace(offset, blocks.size(), blocks);
  } else if (!may_tear || may_tear()) {
    for (size_t at = 0; at < blocks.size(); at += kSectorBytes) {
      if (crash->OneIn(3)) continue;
      file->replace(offset + at, kSectorBytes, blocks, at, kSectorBytes);
      if (crash->OneIn(8)) std::fill_n(&(*file)[offset + at], kSectorBytes, '?');
    }
  }
  const std::optional<JournalFrame> frame = DecodeFrame(blocks, salt);
  SEXTANT_CHECK(frame.has_value()) << "what was written is not a frame of this file";
  if (file->compare(offset, frame->size, blocks, 0, frame->size) != 0) return true;
  if (on_frame) on_frame(*frame, blocks);
  return false;
}

bool JournalDisk::Crash(Prng* prng) {
  bool is_torn = false;
  for (const auto& [number, change] : std::exchange(unfinished_, {})) is_torn |= change(prng);
  return is_torn;
}

}  // namespace sextant::storage
