// RedoFollower: turns the redo of one commit after another into row changes. It applies the redo to
// a cache of its own, and asks its source only for pages that it lacks, always as of position().
// So whoever feeds it holds that one read point, or an older one. By one thread at a time.
//
// Errors are the deriver's. After one, the follower must be opened anew.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/changes/deriver.h"

namespace sextant::changes {

// One record of a commit. The payload may carry a time stamp.
struct PageRedo {
  PageNo page;
  bool is_full_image = false;
  std::string_view payload;
  bool is_first = false;  // no record has changed the page before, which saves reading it
};

struct FollowerOptions {
  uint32_t page_bytes = 0;  // of the volume
  TableFilter tables = {};
  ChooseAlteration choose_alteration = {};
  size_t cache_bytes = size_t{32} << 20;
  Scope scope = Scope::kDatabase;
};

class RedoFollower {
 public:
  // `position` is a read point; Lsn{0} is the empty volume, for which `source` is never asked.
  // `source` outlives the follower. It takes as long as Deriver::Open.
  static absl::StatusOr<std::unique_ptr<RedoFollower>> Open(PageSource* source, Lsn position,
                                                            FollowerOptions options);
  virtual ~RedoFollower() = default;

  virtual Lsn position() const = 0;
  virtual std::vector<Shape> tables() const = 0;
  // Tells every table and row as of position().
  virtual absl::Status Copy(ChangeSink& sink) = 0;
  // Fetches at once the pages that this redo of the next commits needs. It is only a hint.
  virtual void Expect(const std::vector<PageRedo>& redo) = 0;
  // Tells the next commit, whose LSN becomes position(). Many commits tell nothing.
  virtual absl::Status Apply(Lsn commit, const std::vector<PageRedo>& redo, ChangeSink& sink) = 0;
};

}  // namespace sextant::changes
