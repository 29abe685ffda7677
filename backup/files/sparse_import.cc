// See ImportVolume for sparse files in volume_import.h.
//
// Pages of an engine can hold anything, so what an interrupted import has left cannot be told by
// its content. The import therefore first claims the volume with a note on the second page. The
// last commit replaces the note and writes the first page.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/archive/setting.h"
#include "backup/files/foreign_page_finder.h"
#include "backup/files/page_loader.h"
#include "backup/files/volume_import.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"

namespace sextant::backup {
namespace {

constexpr size_t kErasedBytesAtOnce = 1 << 20;

class SparseImport {
 public:
  SparseImport(const std::string& address, const SparseFile& file)
      : loader_(address), file_(file), zeros_(file.page_bytes(), '\0') {}

  absl::StatusOr<CopiedDatabase> Run(const Progress& progress) {
    ASSIGN_OR_RETURN(const client::Page first, loader_.Begin());
    RETURN_IF_ERROR(CheckFits(first));
    RETURN_IF_ERROR(Claim());
    ASSIGN_OR_RETURN(std::vector<client::PageEdit> last,
                     file_.Read(0, std::min(file_.pages(), kImportNotePage + 1)));
    std::erase_if(last, [](const client::PageEdit& edit) { return edit.page > kImportNotePage; });
    RETURN_IF_ERROR(loader_.Load(
        last.size(), file_.pages(), file_.page_bytes(),
        [this](uint64_t from, uint64_t count) { return file_.Read(from, count); }, progress));
    RETURN_IF_ERROR(file_.CheckUnchanged());
    std::vector<std::string> images(kImportNotePage + 1, zeros_);
    for (const client::PageEdit& edit : last) images[edit.page] = edit.image.value_or(zeros_);
    ASSIGN_OR_RETURN(const Lsn lsn, loader_.Finish(images));
    return CopiedDatabase{file_.page_bytes(), file_.pages(), lsn, /*is_sparse=*/true};
  }

 private:
  absl::Status CheckFits(const client::Page& first) const {
    if (first.bytes.size() != file_.page_bytes()) {
      return absl::InvalidArgumentError(Text("the copy has pages of ", file_.page_bytes(),
                                             " bytes, the volume of ", first.bytes.size(),
                                             ": create the database or cluster with --page-size ",
                                             file_.page_bytes()));
    }
    if (!file_.is_raw() || first.lsn == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "the copy is of a raw volume, and only a volume that was never written can become raw: "
        "create a new database");
  }

  // Afterwards the volume holds only the claim, and perhaps the archive's setting.
  absl::Status Claim() {
    ASSIGN_OR_RETURN(const client::Page before, loader_.volume().ReadPage(kImportNotePage));
    const ImportClaim earlier = ClaimOf(before.bytes);
    const bool is_repeated = earlier == ImportClaim::kAllPages;
    if (!is_repeated) {
      RETURN_IF_ERROR(
          VisitUsed(earlier == ImportClaim::kNone ? 0 : kImportNotePage + 1, CheckIsScratch));
    }
    RETURN_IF_ERROR(loader_.Claim(before, ImportClaim::kAllPages));
    return EraseLeftovers(is_repeated);
  }

  static absl::Status CheckIsScratch(uint64_t number, const client::Page& used) {
    if (page::IsScratchPage(used.bytes)) return absl::OkStatus();
    return absl::FailedPreconditionError(
        Text("page ", number,
             " holds data, and this import needs an empty volume: create a new database"));
  }

  absl::Status EraseLeftovers(bool is_repeated) {
    std::vector<client::PageEdit> edits;
    const auto erase = [&](uint64_t number, const client::Page& used) -> absl::Status {
      if (!is_repeated) RETURN_IF_ERROR(CheckIsScratch(number, used));
      edits.push_back({.page = number, .image = zeros_, .base_lsn = used.lsn});
      if (edits.size() * zeros_.size() < kErasedBytesAtOnce) return absl::OkStatus();
      return loader_.Append(std::exchange(edits, {}));
    };
    RETURN_IF_ERROR(VisitUsed(kImportNotePage + 1, erase));
    return loader_.Append(std::move(edits));
  }

  // The used pages from `first` on, without the archive's setting.
  template <typename Visit>
  absl::Status VisitUsed(uint64_t first, const Visit& visit) {
    ASSIGN_OR_RETURN(const std::unique_ptr<client::ReadPoint> now, loader_.volume().Hold());
    const PageNo setting = SettingPage(file_.page_bytes());
    absl::Status visited;
    const auto take = [&](uint64_t number, const client::Page& used) {
      if (PageNo(number) != setting || !HoldsSetting(used.bytes)) visited = visit(number, used);
      return visited.ok();
    };
    RETURN_IF_ERROR(loader_.volume().ScanUsed(first, *now, take));
    return visited;
  }

  PageLoader loader_;
  const SparseFile& file_;
  const std::string zeros_;
};

}  // namespace

absl::StatusOr<CopiedDatabase> ImportVolume(const std::string& address, const SparseFile& file,
                                            const Progress& progress) {
  return SparseImport(address, file).Run(progress);
}

}  // namespace sextant::backup
