// See archive_keeper.h.
#include "agent/server/archive_keeper.h"

#include <spdlog/spdlog.h>

#include <memory>
#include <utility>
#include <vector>

#include "agent/client/catalog_archive.h"
#include "agent/core/archiving.h"
#include "agent/core/records.h"
#include "backup/archive/terms.h"
#include "backup/files/write_setting.h"
#include "backup/store/patient_target.h"
#include "backup/store/pinned_target.h"
#include "common/base/message_parts.h"
#include "common/base/node_address.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kArchiveStepInterval = absl::Milliseconds(500);
constexpr absl::Duration kArchiveRetryInterval = absl::Seconds(2);
// The target may lose the catalog while that does not change.
constexpr absl::Duration kArchiveCheckInterval = absl::Seconds(10);
constexpr absl::Duration kArchiveTargetTimeout = absl::Seconds(30);

}  // namespace

void ArchiveKeeper::Start() {
  task_.Start("archive", [this] { return Step(); });
}

void ArchiveKeeper::AddTo(MachineReport* report) const {
  const std::lock_guard lock(mutex_);
  const bool is_recent = run::Now() < confirmed_at_ + kArchiveTargetTimeout;
  report->set_archived_catalog(is_recent ? version_ : 0);
  if (!trouble_.ok()) report->add_troubles(Printable(View(trouble_.message())));
}

absl::Duration ArchiveKeeper::Step() {
  FleetState state = exchanger_.State();
  const bool acts = catalog_.Find(state) && FindAdmitted(state) != nullptr;
  absl::Status outcome;
  if (acts) outcome = ErrorAbout("cannot archive the catalog", StoreCatalog(&state));
  const bool is_stored = acts && outcome.ok();
  if (!is_stored) next_check_ = Instant::Min();
  std::unique_lock lock(mutex_);
  version_ = is_stored ? state.stamp().version() : 0;
  confirmed_at_ = run::Now();
  lock.unlock();
  if (is_stored) outcome = ArchiveNewDatabases(state);
  lock.lock();
  if (!outcome.ok() && outcome != trouble_) {
    spdlog::warn("the controller will try again{}", rpc::Fields("error", outcome));
  }
  trouble_ = outcome;
  return outcome.ok() ? kArchiveStepInterval : kArchiveRetryInterval;
}

absl::Status ArchiveKeeper::StoreCatalog(FleetState* state) {
  if (run::Now() < next_check_ && AreEqual(ArchivedPartOf(state->catalog()), stored_)) return {};
  // A controller that has been replaced fails here, instead of storing its outdated catalog.
  RETURN_IF_ERROR(catalog_.Commit([](Catalog*) { return absl::OkStatus(); }, state));
  const DatabaseRecord* const admitted = FindAdmitted(*state);
  if (admitted == nullptr) return absl::UnavailableError("the archive's setting has just changed");
  const v1::ArchiveRecord& archive = state->catalog().archive();
  ASSIGN_OR_RETURN(backup::Sealer sealer, backup::Sealer::Make(archive.key_file()));
  ASSIGN_OR_RETURN(std::shared_ptr<backup::Target> opened, backup::OpenTarget(archive.to()));
  const auto goes_on = [this, deadline = run::Now() + kArchiveTargetTimeout] {
    return task_.is_stopping() || run::Now() > deadline
               ? absl::UnavailableError("the target does not answer")
               : absl::OkStatus();
  };
  const auto target = std::make_shared<backup::PatientTarget>(std::move(opened), goes_on);
  // On this machine, the path may be an empty mount point.
  ASSIGN_OR_RETURN(const std::vector<backup::StoredObject> histories,
                   target->List(Text(FormatVolumeId(VolumeId(admitted->volume())), "/",
                                     backup::kHistoryFolder)));
  if (histories.empty()) return backup::NotMounted(*target);
  stored_ = ArchivedPartOf(state->catalog());
  next_check_ = run::Now() + kArchiveCheckInterval;
  return CatalogArchive(target, std::move(sealer), state->stamp().cluster())
      .Store(stored_, absl::ToUnixMicros(run::WallTime()));
}

absl::Status ArchiveKeeper::ArchiveNewDatabases(const FleetState& state) {
  const std::vector<PlacedServer> writers = WritersToArchive(state);
  if (writers.empty()) return absl::OkStatus();
  // The command may be about to make the volume raw, which would leave a hole in its archive.
  ASSIGN_OR_RETURN(const CommandLock lock, catalog_.store().ReadLock());
  absl::Status first;
  if (commands_.IsHeld(lock, run::Now())) return first;
  for (const PlacedServer& writer : writers) {
    first.Update(ErrorAbout("cannot archive " + writer.server->database(),
                            GiveSetting(*writer.server, state)));
  }
  return first;
}

absl::Status ArchiveKeeper::GiveSetting(const ServerReport& writer, FleetState state) {
  const backup::ArchiveSetting setting = SettingOf(state.catalog().archive());
  const VolumeId volume(writer.volume());
  const std::string address = AtNode(writer.name(), writer.listen());
  const uint32_t page_bytes = FindDatabase(state.catalog(), writer.database())->page_bytes();
  ASSIGN_OR_RETURN(const auto terms, backup::ReadTerms(address, volume, page_bytes));
  RETURN_IF_ERROR(
      backup::WriteSetting(address, volume, page_bytes, backup::NotWeakerThan(terms, setting)));
  spdlog::info("a database is added to the archive{}",
               rpc::Fields("database", writer.database(), "target", setting.to));
  // If a new `backup start` has come first, its setting was overwritten, and is now due again.
  const auto note = [&](Catalog* catalog) {
    DatabaseRecord* const database = FindVolume(catalog, volume);
    if (database != nullptr) database->set_archive_request(setting.request);
    return absl::OkStatus();
  };
  return catalog_.Commit(note, &state);
}

}  // namespace sextant::fleet
