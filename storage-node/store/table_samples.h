// Keys that a table keeps in its properties, taken at even distances in its file. They tell how
// much of the table is no longer needed, without reading it. Internal to store/.
#pragma once

#include <cstdint>
#include <optional>

#include "rocksdb/options.h"
#include "rocksdb/table_properties.h"
#include "storage-node/store/table_removal.h"

namespace sextant::storage {

// For the options of a family whose tables are to have samples.
void SampleTables(rocksdb::ColumnFamilyOptions* family);

// About the bytes that RewriteTable would give back. Nothing: the table has no samples.
std::optional<uint64_t> EstimateSkippedBytes(const rocksdb::TableProperties& table,
                                             const SkipKeys& skip);

}  // namespace sextant::storage
