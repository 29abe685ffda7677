// The pages from which row changes are derived. Whoever feeds the library implements PageSource.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::changes {

// A whole page, which never changes while it is held.
using PageBytes = std::shared_ptr<const std::string>;

// One state of a SQLite database. Pages count from zero, as in a volume.
class PageView {
 public:
  virtual ~PageView() = default;
  // A page that was never written is zeros.
  virtual absl::StatusOr<PageBytes> Read(PageNo page) = 0;
  // These pages will be read next, in this order. It may do nothing.
  virtual void Prefetch(const std::vector<PageNo>& /*pages*/) {}
};

// The states of a volume, by read point.
class PageSource {
 public:
  virtual ~PageSource() = default;
  // A page that was never written is zeros. Errors reach the caller of the library unchanged.
  virtual absl::StatusOr<PageBytes> Read(Lsn read_point, PageNo page) = 0;
  virtual void Prefetch(Lsn /*read_point*/, const std::vector<PageNo>& /*pages*/) {}
};

}  // namespace sextant::changes
