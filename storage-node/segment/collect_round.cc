// See collect_round.h.
#include "storage-node/segment/collect_round.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::storage {

CollectRound::CollectRound(CollectPlan plan, size_t pages_per_pass, size_t pages_per_step)
    : plan_(std::move(plan)),
      pages_per_pass_(std::max<size_t>(pages_per_pass, 1)),
      pages_per_step_(std::max<size_t>(pages_per_step, 1)) {
  made_.reserve(plan_.pages.size());
  if (plan_.pages.empty()) step_ = Step::kMoveLogStart;
}

std::span<const PageNo> CollectRound::pages() const {
  const auto rest = std::span(plan_.pages).subspan(made_.size());
  return rest.first(std::min(rest.size(), pages_per_pass_));
}

uint64_t CollectRound::bytes_done() const {
  // After the log's start has moved, the segment no longer counts these bytes.
  if (step_ > Step::kMoveLogStart || plan_.pages.empty()) return 0;
  return plan_.bytes / plan_.pages.size() * made_.size();
}

const std::vector<PageVersion>& CollectRound::AllVersions() const {
  return step_ == Step::kDropVersions ? replacing_ : made_;
}

std::span<const PageVersion> CollectRound::versions() const {
  const auto rest = std::span(AllVersions()).subspan(at_);
  return step_ == Step::kDropVersions ? rest : rest.first(std::min(rest.size(), pages_per_step_));
}

void CollectRound::NextVersions(Step then) {
  at_ += versions().size();
  if (at_ < AllVersions().size()) return;
  at_ = 0;
  step_ = then;
}

absl::Status CollectRound::Made(Lsn version, bool has_older) {
  SEXTANT_CHECK(step_ == Step::kMakeVersions);
  const PageNo page = pages().front();
  if (version == Lsn() || version > plan_.through) {
    return absl::AbortedError(Text("page ", page, " as of lsn ", plan_.through, " was built as of ",
                                   version, ": the start of the log has advanced"));
  }
  made_.push_back({page, version});
  if (has_older) replacing_.push_back(made_.back());
  if (made_.size() == plan_.pages.size()) step_ = Step::kFlush;
  return absl::OkStatus();
}

absl::Status CollectRound::ReadBack(const absl::Status& found) {
  SEXTANT_CHECK(step_ == Step::kReadBack);
  RETURN_IF_ERROR(found);
  NextVersions(Step::kMoveLogStart);
  return absl::OkStatus();
}

void CollectRound::Done() {
  switch (step_) {
    case Step::kFlush:
      step_ = Step::kReadBack;
      return;
    case Step::kMoveLogStart:
      step_ = replacing_.empty() ? Step::kFinished : Step::kDropVersions;
      return;
    case Step::kDropVersions:
      return NextVersions(Step::kFinished);
    default:
      SEXTANT_CHECK(false) << "step " << static_cast<int>(step_) << " is told of otherwise";
  }
}

}  // namespace sextant::storage
