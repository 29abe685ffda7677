// FirstCopy: the database as of one commit, for a dump that seeds a replica. It takes the place of
// MySQL's read lock, and locks nothing.
//
// Once the client has asked for the position, it answers a dump tool's queries about tables and
// rows itself, so that the copy has exactly the tables, types and values that the binlog assumes.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/dialect/cursor.h"
#include "frontend/replication/replica_table.h"
#include "frontend/replication/reply.h"
#include "frontend/replication/source.h"
#include "sql/changes/change.h"
#include "sql/changes/page_view.h"

namespace sextant::replication {

class FirstCopy final : private changes::PageView {
 public:
  FirstCopy(Lsn lsn, std::unique_ptr<Feed> feed, bool makes_misfits_null)
      : lsn_(lsn), feed_(std::move(feed)), makes_misfits_null_(makes_misfits_null) {}

  Lsn lsn() const { return lsn_; }
  // From now on, tables appear as a replica has them.
  absl::Status ShowReplicaTables();
  // Null: the statement is ordinary SQL. The job must not outlive this object.
  Job Take(mysql::Cursor& in);
  // After ShowReplicaTables.
  absl::Status SendTables(bool has_types, Reply& reply) const;
  absl::Status SendDefinition(std::string_view name, Reply& reply) const;

 private:
  absl::StatusOr<changes::PageBytes> Read(PageNo page) override { return feed_->Read(lsn_, page); }
  void Prefetch(const std::vector<PageNo>& pages) override { feed_->Prefetch(lsn_, pages); }

  changes::Shape Find(std::string_view table) const;
  absl::StatusOr<ReplicaTable> TableNamed(std::string_view name) const;
  Job TakeSelect(mysql::Cursor& in);
  // `names`: of columns; empty: all.
  absl::Status SendRows(const changes::TableShape& shape, const std::vector<std::string>& names,
                        Reply& reply);

  const Lsn lsn_;
  const std::unique_ptr<Feed> feed_;
  const bool makes_misfits_null_;
  std::optional<std::vector<changes::Shape>> tables_;
};

}  // namespace sextant::replication
