// The status of the archive of a database with shards, from those of its shards.
#pragma once

#include <optional>
#include <string>

#include "client/admin/status_client.h"

namespace sextant::admin {

// Makes `whole`, which began as the status of shard 0, no better than that of the shard `name`.
// `shard` is nullopt if no writer of it was observed.
void AddShardToArchive(const std::string& name, const std::optional<v1::ArchiveProgress>& shard,
                       v1::ArchiveProgress* whole);

}  // namespace sextant::admin
