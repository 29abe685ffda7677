// BranchChecker: the parent's pages, and the rules of a branch.
//
//   BR1  A page is the branch's own newest version, or else the parent's.
//   BR2  The copy changes no page.
//   BR3  The parent is released only when all its pages are durable in the branch.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "compute-node/pages/page_volume.h"
#include "compute-node/pages/parent_volume.h"
#include "tests/simulation/check/history.h"

namespace sextant::simulation {

class BranchChecker final : public Observer {
 public:
  // A third of the parent's first `pages` pages are zeros.
  BranchChecker(Sim* sim, uint64_t pages, uint32_t page_bytes);

  History& history() { return history_; }
  bool is_released() const { return is_released_; }

  // --- as the parent
  absl::StatusOr<compute::ParentPages> Answer(const compute::ParentRead& read);
  void Release();

  void Copies(VolumeEpoch epoch, const std::vector<compute::PageWrite>& writes);

  // --- Observer
  void Opened(ComputeNo compute, const compute::RecoveredVolume& volume) override {
    history_.Opened(compute, volume);
  }
  void Appended(ComputeNo compute, VolumeEpoch epoch, const compute::Writer::Appended& appended,
                const std::vector<page::PageChange>& changes,
                const std::vector<std::string>& images) override {
    history_.Appended(compute, epoch, appended, changes, images);
  }
  void VdlMoved(ComputeNo compute, VolumeEpoch epoch, Lsn vdl) override {
    history_.VdlMoved(compute, epoch, vdl);
  }
  void CommitAcked(ComputeNo compute, VolumeEpoch epoch, Lsn commit) override {
    history_.CommitAcked(compute, epoch, commit);
  }
  void PageRead(ComputeNo compute, VolumeEpoch epoch, PageNo page, Lsn read_point,
                const page::PageImage& image) override;
  void ReaderRead(int reader, VolumeEpoch epoch, PageNo page, Lsn read_point,
                  const page::PageImage& image) override {
    PageRead(reader, epoch, page, read_point, image);
  }

 private:
  const std::string& BytesAt(PageNo page, VolumeEpoch epoch, Lsn read_point) const;

  Sim& sim_;
  History history_;
  const std::string zeros_;
  std::map<PageNo, std::string> parent_;
  bool is_released_ = false;
};

}  // namespace sextant::simulation
