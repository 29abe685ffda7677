// PinnedTarget: a target that is changed only while its path leads to the expected storage.
//
// Without its disk, a mount point is an empty folder that accepts writes and lacks every object.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/store/target.h"

namespace sextant::backup {

// UNAVAILABLE, with the remedy.
absl::Status NotMounted(const Target& target);

class PinnedTarget final : public Target {
 public:
  explicit PinnedTarget(std::shared_ptr<Target> target) : target_(std::move(target)) {}

  // `place`: a result of Identify. Nothing can be changed before the first call.
  void Pin(uint64_t place) { place_ = place; }

  absl::Status Put(const std::string& name, std::string_view bytes) override;
  absl::StatusOr<std::string> Get(const std::string& name) override;
  absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) override {
    return target_->List(prefix);
  }
  absl::Status Delete(const std::string& name) override;
  absl::StatusOr<uint64_t> Identify(bool may_create) override {
    return target_->Identify(may_create);
  }
  std::string PathOf(const std::string& name) const override { return target_->PathOf(name); }
  std::string ScratchPath(const std::string& name) const override {
    return target_->ScratchPath(name);
  }

 private:
  absl::Status CheckPlace();

  const std::shared_ptr<Target> target_;
  std::atomic<uint64_t> place_{0};
};

}  // namespace sextant::backup
