// See volume_import.h.
#include "backup/files/volume_import.h"

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "backup/archive/setting.h"
#include "backup/files/foreign_pages.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"
#include "common/sqlite/page_one.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kBytesAtOnce = 1 << 20;  // of one mini-transaction
// While one waits for its quorum, others are read, sent and compared.
constexpr int kLoaders = 4;
// The volume takes pages faster than disks do, and says so.
constexpr client::VolumeOptions kPatient{.patience = absl::Minutes(2),
                                         .append_timeout = absl::Minutes(1)};

absl::Status HoldsData() {
  return absl::FailedPreconditionError(
      "the volume already holds a database, and an import needs an empty volume: create a new "
      "cluster with `sextant cluster up --dir NEW` (without --preset), or load the tables with "
      "`.restore FILE` in `sextant sql`");
}

class Import {
 public:
  Import(const std::string& address, const SqliteFile& file, const Progress& progress)
      : volume_({address}, kPatient), file_(file), progress_(progress) {}

  absl::StatusOr<CopiedDatabase> Run() {
    ASSIGN_OR_RETURN(const client::Page first, volume_.ReadPage(sql::kPageOne.value()));
    if (first.bytes.find_first_not_of('\0') != std::string::npos) return HoldsData();
    first_lsn_ = first.lsn;
    RETURN_IF_ERROR(CheckOverwritesNothing({Lsn(first.lsn), first.bytes}));
    std::vector<run::Thread> loaders;
    for (int i = 0; i < kLoaders; ++i) loaders.emplace_back("import", [this] { Load(); });
    for (run::Thread& loader : loaders) loader.join();
    RETURN_IF_ERROR(status_);
    RETURN_IF_ERROR(file_.CheckUnchanged());
    return Finish();
  }

 private:
  absl::Status CheckOverwritesNothing(const page::PageImage& page_one) {
    ForeignPageFinder finder(page_one);
    RETURN_IF_ERROR(
        VisitWritten(&volume_, 1, file_.pages(), [&](uint64_t number, const client::Page& page) {
          const bool is_loaded = file_.Read(number, 1).value_or("") == page.bytes;
          return is_loaded || finder.Take(PageNo(number), {Lsn(page.lsn), page.bytes});
        }));
    const std::optional<PageNo> page = finder.found();
    if (!page) return absl::OkStatus();
    return absl::FailedPreconditionError(
        Text("page ", *page,
             " holds data of another engine, which the import would overwrite: create a new "
             "cluster with `sextant cluster up --dir NEW`, and import there"));
  }

  // Of a mini-transaction: nobody has begun a database meanwhile.
  client::PageEdit StillEmpty() const {
    return {.page = sql::kPageOne.value(), .base_lsn = first_lsn_};
  }

  void Load() {
    const uint64_t step = std::max<uint64_t>(1, kBytesAtOnce / file_.page_bytes());
    while (true) {
      uint64_t first = 0;
      {
        std::lock_guard lock(mutex_);
        if (!status_.ok() || next_ >= file_.pages()) return;
        first = std::exchange(next_, next_ + step);
      }
      const uint64_t count = std::min(step, file_.pages() - first);
      const absl::Status status = LoadPages(first, count);
      std::lock_guard lock(mutex_);
      if (status_.ok()) status_ = status;
      loaded_ += count;
      if (progress_ && status_.ok()) {
        progress_(loaded_ * file_.page_bytes(), file_.pages() * file_.page_bytes());
      }
    }
  }

  absl::Status LoadPages(uint64_t first, uint64_t count) {
    ASSIGN_OR_RETURN(const std::string bytes, file_.Read(first, count));
    std::vector<client::PageEdit> edits = {StillEmpty()};
    const uint64_t setting = SettingPage(file_.page_bytes()).value();  // not the database's
    for (uint64_t i = 0; i < count; ++i) {
      if (first + i == setting) continue;
      edits.push_back(
          {.page = first + i, .image = bytes.substr(i * file_.page_bytes(), file_.page_bytes())});
    }
    return volume_.Append(std::move(edits)).status();
  }

  absl::StatusOr<CopiedDatabase> Finish() {
    ASSIGN_OR_RETURN(const std::string image, file_.FirstPage());
    client::PageEdit edit = StillEmpty();
    edit.image = image;
    const absl::StatusOr<uint64_t> lsn = volume_.Append({edit});
    CopiedDatabase copied{file_.page_bytes(), file_.pages(), Lsn(lsn.value_or(0))};
    if (lsn.ok()) return copied;
    // Its answer may have been lost on the way.
    const absl::StatusOr<client::Page> now = volume_.ReadPage(sql::kPageOne.value());
    if (!now.ok() || now->bytes != image) return lsn.status();
    copied.lsn = Lsn(now->lsn);
    return copied;
  }

  client::Volume volume_;
  const SqliteFile& file_;
  const Progress& progress_;
  uint64_t first_lsn_ = 0;
  std::mutex mutex_;  // of what follows
  absl::Status status_;
  uint64_t next_ = 1;  // the first page goes last
  uint64_t loaded_ = 1;
};

}  // namespace

absl::StatusOr<CopiedDatabase> ImportVolume(const std::string& address, const SqliteFile& file,
                                            const Progress& progress) {
  return Import(address, file, progress).Run();
}

}  // namespace sextant::backup
