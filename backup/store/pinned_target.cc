// See pinned_target.h.
#include "backup/store/pinned_target.h"

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {

absl::Status NotMounted(const Target& target) {
  return absl::UnavailableError(
      Text("the archive is no longer in ", target.PathOf(""),
           ": its disk is not mounted, or the folder was moved or deleted. Nothing is written "
           "there until the archive is back. If it is lost, repeat `sextant backup start`"));
}

absl::Status PinnedTarget::CheckPlace() {
  const absl::StatusOr<uint64_t> place = target_->Identify(/*may_create=*/false);
  if (!place.ok() && !absl::IsNotFound(place.status())) return place.status();
  return place.ok() && *place == place_ ? absl::OkStatus() : NotMounted(*target_);
}

absl::Status PinnedTarget::Put(const std::string& name, std::string_view bytes) {
  RETURN_IF_ERROR(CheckPlace());
  const absl::Status put = target_->Put(name, bytes);
  RETURN_IF_ERROR(CheckPlace());
  return put;
}

absl::StatusOr<std::string> PinnedTarget::Get(const std::string& name) {
  absl::StatusOr<std::string> bytes = target_->Get(name);
  if (absl::IsNotFound(bytes.status())) RETURN_IF_ERROR(CheckPlace());
  return bytes;
}

absl::Status PinnedTarget::Delete(const std::string& name) {
  RETURN_IF_ERROR(CheckPlace());
  return target_->Delete(name);
}

}  // namespace sextant::backup
