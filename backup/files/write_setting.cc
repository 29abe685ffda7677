// See write_setting.h.
#include "backup/files/write_setting.h"

#include <utility>

#include "backup/archive/terms.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

// The page may lie far beyond the volume's end.
absl::StatusOr<client::Page> ReadSettingPage(client::Volume* log, uint32_t page_bytes) {
  absl::StatusOr<client::Page> page = log->ReadPage(SettingPage(page_bytes).value());
  if (!absl::IsOutOfRange(page.status())) return page;
  return client::Page{.bytes = std::string(page_bytes, '\0')};
}

}  // namespace

absl::StatusOr<std::optional<ArchiveSetting>> ReadSetting(const std::string& address,
                                                          VolumeId volume, uint32_t page_bytes) {
  client::Volume log({address}, {.is_physical = true});
  ASSIGN_OR_RETURN(const client::Page page, ReadSettingPage(&log, page_bytes));
  return DecodeSetting(volume, page.bytes).value_or(std::nullopt);
}

absl::StatusOr<std::optional<ArchiveSetting>> ReadTerms(const std::string& address, VolumeId volume,
                                                        uint32_t page_bytes) {
  client::Volume log({address}, {.is_physical = true});
  ASSIGN_OR_RETURN(const client::Page page, ReadSettingPage(&log, page_bytes));
  return DecodeTerms(volume, page.bytes);
}

absl::Status WriteSetting(const std::string& address, VolumeId volume, uint32_t page_bytes,
                          const std::optional<ArchiveSetting>& setting) {
  constexpr int kAttempts = 5;
  // It may have to grow.
  client::Volume log({address}, {.append_timeout = absl::Minutes(1), .is_physical = true});
  for (int attempt = 1;; ++attempt) {
    ASSIGN_OR_RETURN(const client::Page before, ReadSettingPage(&log, page_bytes));
    if (!IsFreeForSetting(before.bytes)) {
      return absl::FailedPreconditionError(
          Text("page ", SettingPage(page_bytes),
               " is reserved for the archive's setting, but it holds another engine's data: move "
               "that data and overwrite the page with zeros, or move the engine to a raw volume "
               "(`sextant database create NAME --engine raw`)"));
    }
    Lineage lineage = DecodeLineage(volume, before.bytes);
    lineage.place = 0;  // the operator vouches for whatever is at the path now
    const auto stored = setting ? setting : DecodeTerms(volume, before.bytes);
    ASSIGN_OR_RETURN(std::string image, EncodeSetting(volume, stored, page_bytes, lineage));
    if (image == before.bytes) return absl::OkStatus();
    const absl::Status appended = log.Append({{.page = SettingPage(page_bytes).value(),
                                               .image = std::move(image),
                                               .base_lsn = before.lsn}})
                                      .status();
    // ABORTED: the writer has changed the lineage meanwhile.
    if (!absl::IsAborted(appended) || attempt == kAttempts) return appended;
  }
}

}  // namespace sextant::backup
