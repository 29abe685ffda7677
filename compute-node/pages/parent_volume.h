// ParentVolume: the parent of a branch, as of the commit from which the branch begins.
//
// A page that the branch has not written is inherited: it has the parent's bytes, at LSN 0.
// docs/design/archive.md, "Branches".
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/instant.h"
#include "common/page/delta.h"
#include "common/page/scratch.h"

namespace sextant::compute {

inline bool IsInherited(const page::PageImage& image) {
  return image.lsn == Lsn() && !page::IsBlank(image.bytes);
}

// Engines take LSN 0 for a page that was never written, so they are shown this one for an inherited
// page. A branch gives it to no record.
inline constexpr Lsn kInheritedLsn{1};
inline Lsn LsnForClients(const page::PageImage& image) {
  return IsInherited(image) ? kInheritedLsn : image.lsn;
}

struct ParentRead {
  std::vector<PageNo> pages;  // Without any, the parent lists its next pages from `first` on.
  PageNo first;
  Instant deadline;
};

struct ParentPages {
  std::map<PageNo, std::string> pages;  // Pages of zeros are left out.
  PageNo next;                          // A listing ends before this page.
  uint64_t database_pages = 0;          // of its SQL database; 0: it has none
  Lsn vdl;                              // now
};

class ParentVolume {
 public:
  virtual ~ParentVolume() = default;

  // Calls `done` once, on any thread. DATA_LOSS: the parent no longer has that commit. Any other
  // error is UNAVAILABLE.
  using Done = std::function<void(absl::StatusOr<ParentPages>)>;
  virtual void Read(ParentRead read, Done done) = 0;
  // Tells the parent that it may collect that commit. Blocks, and can be repeated.
  virtual absl::Status Release() = 0;
  // Fails the calls under way, and later ones.
  virtual void Shutdown() = 0;
};

}  // namespace sextant::compute
