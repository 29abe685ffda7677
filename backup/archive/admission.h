// Admission: whether a writer may make its timeline the current one of an archive. Core.
#pragma once

#include <optional>

#include "backup/archive/catalog.h"
#include "backup/archive/setting.h"
#include "backup/archive/timeline.h"

namespace sextant::backup {

// A writer that wants to archive.
struct Applicant {
  History history;
  Lineage lineage;
  bool has_joined = false;  // its timeline has been the current one
  bool takes_over = false;  // the operator has declared the previous owner gone
};

enum class Admission {
  kJoin,      // it may write a history file, once it has confirmed that it is still the writer
  kCopy,      // the archive belongs to the cluster that this one is a copy of
  kReplaced,  // a region with a newer claim archives here
  kDiverged,  // the archive has commits of the same region that this volume does not have
};

// `current`: the content of the newest history file, if there is one and it can be read.
Admission Admit(const ArchiveCatalog& all, const std::optional<History>& current,
                const Applicant& applicant);

}  // namespace sextant::backup
