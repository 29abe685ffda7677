// See observed_volume.h.
#include "tests/simulation/compute/observed_volume.h"

#include <utility>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "tests/simulation/compute/compute_host.h"

namespace sextant::simulation {
namespace {

absl::Status DeadError() { return absl::UnavailableError("the process is dead"); }

// A view that its host knows of.
class OpenedView final : public compute::ReadView {
 public:
  OpenedView(ComputeHost* host, std::unique_ptr<compute::ReadView> view)
      : host_(*host), view_(std::move(view)) {
    host_.ViewOpened(view_->read_point());
  }
  ~OpenedView() override { host_.ViewClosed(view_->read_point()); }
  Lsn read_point() const override { return view_->read_point(); }

 private:
  ComputeHost& host_;
  const std::unique_ptr<compute::ReadView> view_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<compute::ReadView>> ObservedVolume::OpenView(Lsn read_point) {
  ASSIGN_OR_RETURN(auto view, volume_.OpenView(read_point));
  return std::make_unique<OpenedView>(&host_, std::move(view));
}

absl::StatusOr<compute::PageRef> ObservedVolume::ReadPage(const compute::ReadView& view,
                                                          PageNo page) {
  ASSIGN_OR_RETURN(const compute::PageRef image, volume_.ReadPage(view, page));
  if (Life::IsOver()) return DeadError();
  host_.observer().PageRead(0, host_.epoch(), page, view.read_point(), *image);
  return image;
}

ObservedVolume::Changes ObservedVolume::ChangesOf(const std::vector<compute::PageWrite>& writes) {
  Changes mtr;
  for (const compute::PageWrite& write : writes) {
    const bool frees = write.after.empty();
    const std::string& before = write.base->bytes;
    page::Diff diff = frees || compute::IsInherited(*write.base)
                          ? page::Diff{.is_full_image = true, .payload = write.after}
                          : page::DiffPages(before, write.after);
    if (frees ? page::IsBlank(before) : diff.payload.empty()) continue;
    mtr.changes.push_back(
        {write.page, write.base->lsn, diff.is_full_image, std::move(diff.payload)});
    mtr.images.push_back(frees ? std::string(before.size(), '\0') : write.after);
  }
  return mtr;
}

void ObservedVolume::Report(const Changes& mtr, Lsn commit) {
  if (mtr.changes.empty()) return;
  const Lsn first(commit.value() - (mtr.changes.size() - 1));
  host_.observer().Appended(0, host_.epoch(), {first, commit}, mtr.changes, mtr.images);
}

absl::StatusOr<Lsn> ObservedVolume::Append(std::vector<compute::PageWrite> writes) {
  if (Life::IsOver()) return DeadError();
  if (before_append) before_append(host_.epoch(), writes);
  Expect({});
  const Changes mtr = ChangesOf(writes);
  ASSIGN_OR_RETURN(const Lsn commit, volume_.Append(std::move(writes)));
  // Nobody else has run since: what it sent is under way.
  Report(mtr, commit);
  return commit;
}

void ObservedVolume::Expect(const std::vector<compute::PageWrite>& writes) {
  ReportExpected();
  expected_ = ChangesOf(writes);
  head_before_expected_ = volume_.head();
}

void ObservedVolume::ReportExpected() {
  if (expected_.changes.empty() || volume_.head() == head_before_expected_) return;
  const Changes mtr = std::exchange(expected_, {});
  if (!Life::IsOver()) Report(mtr, volume_.head());
}

void ObservedVolume::WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) {
  const VolumeEpoch epoch = host_.epoch();
  volume_.WhenDurable(lsn, timeout,
                      [this, lsn, epoch, done = std::move(done)](absl::Status status) {
                        if (!status.ok()) {
                          host_.observer().CommitUnknown(0, epoch, lsn);
                        } else if (!Life::IsOver()) {
                          host_.observer().CommitAcked(0, epoch, lsn);
                        }
                        done(std::move(status));
                      });
}

}  // namespace sextant::simulation
