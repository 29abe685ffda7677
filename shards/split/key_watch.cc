// See key_watch.h.
#include "shards/split/key_watch.h"

#include <utility>

#include "sql/schema/table.h"
#include "sql/shard/slot.h"

namespace sextant::cli {

// It follows all tables, because a stream reports other commits only once a second.
KeyWatch::KeyWatch(const std::vector<std::string>& nodes, std::map<std::string, std::string> keys,
                   uint64_t lsn)
    : keys_(std::move(keys)),
      stream_(nodes, {.from = {.lsn = lsn}, .name = "sextant shard split"}),
      good_through_(lsn),
      thread_("key-watch", [this] {
        stream_.Run(*this).IgnoreError();  // whatever ends it, later commits are not known
        const std::lock_guard lock(mutex_);
        has_ended_ = true;
        moved_.notify_all();
      }) {}

KeyWatch::~KeyWatch() {
  stream_.Cancel();
  thread_.join();
}

bool KeyWatch::AwaitGoodKeys(uint64_t lsn, absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  moved_.wait_for(lock, timeout, [&] { return good_through_ >= lsn || has_ended_; });
  return good_through_ >= lsn;
}

absl::Status KeyWatch::OnSchema(changes::SchemaChange /*change*/) {
  return absl::AbortedError("the schema has changed");
}

absl::Status KeyWatch::OnRow(changes::RowChange change) {
  const auto key = keys_.find(schema::Lower(change.table->name));
  if (key == keys_.end() || !change.after.has_value()) return absl::OkStatus();
  const std::vector<changes::Column>& columns = change.table->columns;
  const auto column = schema::FindNamed(columns, key->second);
  const bool has_slot = column != columns.end() &&
                        shard::SlotOf((*change.after)[column - columns.begin()]).has_value();
  return has_slot ? absl::OkStatus() : absl::AbortedError("a key has no slot");
}

absl::Status KeyWatch::OnCommit(uint64_t lsn, std::optional<absl::Time> /*time*/) {
  return OnPosition(lsn);
}

absl::Status KeyWatch::OnPosition(uint64_t lsn) {
  const std::lock_guard lock(mutex_);
  good_through_ = lsn;
  moved_.notify_all();
  return absl::OkStatus();
}

}  // namespace sextant::cli
