// See setting_keeper.h.
#include "compute-node/archiver/setting_keeper.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "backup/archive/terms.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/await.h"
#include "common/run/clock.h"

namespace sextant::backup {
namespace {

constexpr absl::Duration kSettingTimeout = absl::Seconds(5);
constexpr absl::Duration kRecordTimeout = absl::Seconds(10);
constexpr absl::Duration kLateAnswerTimeout = absl::Seconds(2);
constexpr size_t kGroupMembers = 6;
constexpr size_t kOpeningMembers = 4;
// A volume can be recovered from three directories. Fewer copies are disks that were exchanged.
constexpr size_t kMembersOfACopy = 3;

}  // namespace

SettingKeeper::SettingKeeper(compute::WriterVolume* volume, compute::WriteLock* write_lock)
    : volume_(*volume), write_lock_(*write_lock) {
  volume_.members().NoteRecordedCopies({});
}

absl::StatusOr<compute::PageRef> SettingKeeper::PageAt(Lsn read_point) const {
  const volume::Geometry geometry = volume_.geometry();
  const PageNo page = SettingPage(geometry.page_bytes);
  if (!geometry.Contains(page)) {
    auto blank = std::make_shared<page::PageImage>();
    blank->bytes.resize(geometry.page_bytes);
    return compute::PageRef(std::move(blank));
  }
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view, volume_.OpenView(read_point));
  view->SetPatience(kSettingTimeout);
  return volume_.ReadPage(*view, page);
}

absl::StatusOr<std::optional<ArchiveSetting>> SettingKeeper::Read() const {
  ASSIGN_OR_RETURN(const compute::PageRef page, PageAt(volume_.vdl()));
  return DecodeSetting(volume_.volume(), page->bytes);
}

absl::StatusOr<std::optional<ArchiveSetting>> SettingKeeper::Poll() {
  ASSIGN_OR_RETURN(const compute::PageRef page, PageAt(volume_.vdl()));
  polled_lsn_ = page->lsn;
  if (!is_loaded_) RETURN_IF_ERROR(Load(*page));
  std::vector<uint64_t> members = volume_.MemberCopyIds();
  lineage_.AcceptCopies(members);
  const absl::StatusOr<std::string> updated = Updated(*page);
  if (updated.ok() && *updated != page->bytes) RETURN_IF_ERROR(Store());
  // A page that holds something else can record nothing, and holds up no move.
  volume_.members().NoteRecordedCopies(std::move(members));
  RETURN_IF_ERROR(updated.status());
  return setting_;
}

absl::Status SettingKeeper::Load(const page::PageImage& page) {
  lineage_ = DecodeLineage(volume_.volume(), page.bytes);
  const std::vector<uint64_t> members = volume_.MemberCopyIds();
  const size_t copies = lineage_.CountNewCopies(members);
  const bool is_open = copies > 0 && copies < kMembersOfACopy && members.size() < kGroupMembers;
  if (!answers_due_) answers_due_ = run::Now() + kLateAnswerTimeout;
  if (members.size() < kOpeningMembers || (is_open && run::Now() < *answers_due_)) {
    return absl::CancelledError("waits for the storage nodes");
  }
  ASSIGN_OR_RETURN(protocol::VolumeClaim claim, volume_.Claim());
  const auto tag = static_cast<uint32_t>(claim.writer.value() ^ claim.writer.value() >> 32);
  timeline_ = {claim.epoch, std::max(tag, 1u)};
  truncations_ = std::move(claim.truncations);
  setting_ = DecodeSetting(volume_.volume(), page.bytes).value_or(std::nullopt);
  if (copies >= kMembersOfACopy) {
    lineage_.copied_at = claim.epoch;
    suspend_through_ = truncations_.empty() ? Lsn() : truncations_.back().vdl;
  }
  is_loaded_ = true;
  return absl::OkStatus();
}

// What the page should hold. Takes note of the setting on it.
absl::StatusOr<std::string> SettingKeeper::Updated(const page::PageImage& page) {
  ASSIGN_OR_RETURN(std::optional<ArchiveSetting> setting,
                   DecodeSetting(volume_.volume(), page.bytes));
  if (setting && page.lsn <= suspend_through_) setting->is_suspended = true;
  if (setting != setting_) lineage_.place = 0;
  setting_ = std::move(setting);
  // The writer leaves the page of a volume alone that was never archived.
  if (!setting_ && lineage_.timelines.empty()) return page.bytes;
  const auto stored = setting_ ? setting_ : DecodeTerms(volume_.volume(), page.bytes);
  return EncodeSetting(volume_.volume(), stored, volume_.geometry().page_bytes, lineage_);
}

absl::Status SettingKeeper::Record(uint64_t place) {
  const bool is_known = std::ranges::count(lineage_.timelines, timeline_) > 0;
  if (is_known && lineage_.place == place && is_stored_) return absl::OkStatus();
  if (!is_known) lineage_.timelines.push_back(timeline_);
  lineage_.place = place;
  return Store();
}

absl::Status SettingKeeper::Store() {
  is_stored_ = false;
  const auto append = [this]() -> absl::StatusOr<Lsn> {
    ASSIGN_OR_RETURN(const compute::WriteLock::Guard guard,
                     write_lock_.AcquireBlocking(kRecordTimeout));
    ASSIGN_OR_RETURN(compute::PageRef base, PageAt(volume_.head()));
    ASSIGN_OR_RETURN(std::string updated, Updated(*base));
    const PageNo page = SettingPage(volume_.geometry().page_bytes);
    RETURN_IF_ERROR(volume_.CheckAppend(updated.size(), {page}));
    return volume_.Append({{page, std::move(base), std::move(updated)}});
  };
  const absl::StatusOr<Lsn> lsn = append();
  absl::Status stored = lsn.status();
  if (lsn.ok()) {
    stored = run::Await([&](const auto& done) { volume_.WhenDurable(*lsn, kRecordTimeout, done); });
  }
  is_stored_ = stored.ok();
  if (is_stored_) return stored;
  return absl::UnavailableError(
      Text("the writer cannot record its timeline in the volume: ", View(stored.message())));
}

}  // namespace sextant::backup
