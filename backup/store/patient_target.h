// PatientTarget: a target that may be slow, or never answer again, without holding up who uses it.
//
// A folder on another machine's disk can make a process wait for ever. Each call runs on a thread
// of its own, which is left behind when whoever waits has to go on.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "backup/store/target.h"

namespace sextant::backup {

class PatientTarget final : public Target {
 public:
  // `goes_on` is asked now and then while a call waits; an error ends the call with it.
  PatientTarget(std::shared_ptr<Target> target, std::function<absl::Status()> goes_on)
      : target_(std::move(target)), goes_on_(std::move(goes_on)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) override;
  absl::Status Delete(const std::string& name) override;
  absl::StatusOr<uint64_t> Identify(bool may_create) override;
  std::string PathOf(const std::string& name) const override { return target_->PathOf(name); }
  std::string ScratchPath(const std::string& name) const override {
    return target_->ScratchPath(name);
  }

 private:
  template <typename Call, typename Result = std::invoke_result_t<Call, Target&>>
  Result Await(Call call) const;

  const std::shared_ptr<Target> target_;
  const std::function<absl::Status()> goes_on_;
};

}  // namespace sextant::backup
