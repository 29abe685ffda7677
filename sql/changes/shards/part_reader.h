// PartReader follows Sextant's own tables through one shard's log, and so learns what each commit
// is a part of. By one thread at a time. After an error it must be opened anew.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/changes/redo_follower.h"
#include "sql/changes/shards/part.h"

namespace sextant::changes {

class PartReader final : private ChangeSink {
 public:
  // As RedoFollower::Open. The part has all marks that are stored at `commit`.
  absl::StatusOr<Part> Open(PageSource* source, Lsn commit, uint32_t page_bytes);
  // The next commit. FAILED_PRECONDITION: it is a part that an earlier release has not marked.
  absl::StatusOr<Part> Read(Lsn commit, const std::vector<PageRedo>& redo);

 private:
  absl::Status OnSchema(SchemaChange /*change*/) override { return absl::OkStatus(); }
  absl::Status OnRow(RowChange change) override;
  absl::StatusOr<Part> Finish(Lsn commit);

  std::unique_ptr<RedoFollower> follower_;
  std::string page_one_;
  std::vector<sql::Row> map_rows_;  // as ParseMap takes them
  std::map<size_t, Lsn> origins_;
  std::shared_ptr<const Layout> layout_;  // null: the commit has changed it
  Marks marks_;
};

}  // namespace sextant::changes
