// ArchivedPoint: how far a volume's log is archived.
#pragma once

#include <cstdint>
#include <memory>

#include "common/log/lsn.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::backup {

struct ArchivedPoint {
  Lsn lsn;              // a commit; everything through it is in the archive
  int64_t time_us = 0;  // when it was made, or later, if nothing came after
  // Keeps the log above the point, and pages as of it, from being collected. Null: nothing does.
  std::shared_ptr<compute::ReadView> view;

  // The archive has made progress, so the age of the view starts again.
  void Renew() const {
    if (view != nullptr) view->Renew("the archive");
  }
};

}  // namespace sextant::backup
