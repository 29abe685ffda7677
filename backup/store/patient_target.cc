// See patient_target.h.
#include "backup/store/patient_target.h"

#include <thread>
#include <utility>

#include "common/run/outcome.h"
#include "common/run/thread.h"

namespace sextant::backup {
namespace {

constexpr absl::Duration kBetweenChecks = absl::Milliseconds(200);

}  // namespace

template <typename Call, typename Result>
Result PatientTarget::Await(Call call) const {
  const run::Outcome<Result> outcome;
  std::thread([target = target_, call = std::move(call), outcome] {
    run::NameThisThread("store-call");
    outcome.Set(call(*target));
  }).detach();
  while (true) {
    if (std::optional<Result> result = outcome.TakeUntil(run::Now() + kBetweenChecks)) {
      return *std::move(result);
    }
    if (absl::Status status = goes_on_(); !status.ok()) return status;
  }
}

absl::Status PatientTarget::Put(const std::string& name, std::string_view bytes) {
  return Await(
      [name, bytes = std::string(bytes)](Target& target) { return target.Put(name, bytes); });
}

absl::StatusOr<std::string> PatientTarget::Get(const std::string& name) {
  return Await([name](Target& target) { return target.Get(name); });
}

absl::StatusOr<std::vector<StoredObject>> PatientTarget::List(const std::string& prefix) {
  return Await([prefix](Target& target) { return target.List(prefix); });
}

absl::StatusOr<uint64_t> PatientTarget::Identify(bool may_create) {
  return Await([may_create](Target& target) { return target.Identify(may_create); });
}

absl::Status PatientTarget::Delete(const std::string& name) {
  return Await([name](Target& target) { return target.Delete(name); });
}

}  // namespace sextant::backup
