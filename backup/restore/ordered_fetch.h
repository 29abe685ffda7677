// OrderedFetch: objects of an archive one after the other, with the next ones on their way.
#pragma once

#include <deque>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/store/archive.h"
#include "common/run/thread.h"

namespace sextant::backup {

class OrderedFetch {
 public:
  // `archive` outlives it. `ahead`: so many at once.
  OrderedFetch(const Archive& archive, std::vector<std::string> names, size_t ahead)
      : archive_(archive), names_(std::move(names)), ahead_(ahead) {}

  // The next one; there is one.
  absl::StatusOr<std::string> Next() {
    while (asked_ < names_.size() && coming_.size() < ahead_) {
      coming_.push_back(std::async(std::launch::async, [this, name = names_[asked_]] {
        run::NameThisThread("archive-fetch");
        return archive_.Get(name);
      }));
      ++asked_;
    }
    absl::StatusOr<std::string> object = coming_.front().get();
    coming_.pop_front();
    return object;
  }

 private:
  const Archive& archive_;
  const std::vector<std::string> names_;
  const size_t ahead_;
  size_t asked_ = 0;
  std::deque<std::future<absl::StatusOr<std::string>>> coming_;
};

}  // namespace sextant::backup
