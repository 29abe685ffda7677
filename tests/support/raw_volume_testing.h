// The two nodes of volume_nodes_testing.h with a raw volume.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/record_logs.h"
#include "common/raw/layout.h"
#include "tests/support/volume_nodes_testing.h"

namespace sextant::client {

class RawVolumeTest : public VolumeTest {
 protected:
  explicit RawVolumeTest(bool has_channel = true)
      : VolumeTest(has_channel, /*group_pages=*/2048, /*most_pages=*/1 << 20) {
    std::string header(4096, '\0');
    raw::MarkAsRaw(&header);
    EXPECT_OK(volume_.Append({{.page = 0, .image = header}}).status());
  }

  // Reads to the end.
  absl::StatusOr<std::vector<std::string>> ReadAll(const std::string& log,
                                                   const ReadOptions& options = {}) {
    const std::unique_ptr<RecordReader> reader = logs_.Read(log, options);
    for (std::vector<std::string> all;;) {
      const absl::StatusOr<RecordBatch> batch = reader->Next();
      if (!batch.ok()) return batch.status();
      if (batch->records.empty()) return all;
      all.insert(all.end(), batch->records.begin(), batch->records.end());
    }
  }

  RecordLogs logs_{{a_.address()}};
  Volume physical_{{a_.address()}, {.is_physical = true}};
};

}  // namespace sextant::client
