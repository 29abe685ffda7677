// The record logs in the text and the JSON of `cluster status`.
#include "status/draw_logs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "client/admin/record_log_status.h"

namespace sextant::cli {
namespace {

std::string DrawnLogs(const admin::ClusterStatus& cluster) {
  Canvas canvas(/*color=*/false);
  DrawRecordLogs(cluster, &canvas);
  return canvas.text();
}

TEST(DrawLogsTest, ManyLogsTakeFewLinesAndTheWorstComeFirst) {
  admin::ClusterStatus cluster;
  EXPECT_EQ(DrawnLogs(cluster), "");
  v1::RawVolumeProgress* const raw = cluster.writer.status.mutable_raw();
  raw->set_log_count(300);
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) raw->add_logs()->set_name(name);
  v1::RecordLogProgress* const last = raw->mutable_logs(5);
  last->set_start(10);
  last->set_end(50);
  last->set_bytes(4000);
  for (const uint64_t position : {50, 49, 50, 4}) {
    v1::RecordLogProgress::Cursor* const cursor = last->add_cursors();
    cursor->set_name(Text("c", last->cursors_size()));
    cursor->set_position(position);
  }
  EXPECT_EQ(DrawnLogs(cluster),
            "engine   raw, 300 record logs, 295 not shown: see `sextant log list`\n"
            "log      f  start 10  end 50  3.91 KiB\n"
            "         cursor c4  46 records behind, 6 of them trimmed\n"
            "         cursor c2  1 record behind\n"
            "         cursor c1  at the end\n"
            "         1 more cursor is not shown\n"
            "log      a  start 0  end 0  0 B\n"
            "log      b  start 0  end 0  0 B\n"
            "log      c  start 0  end 0  0 B\n"
            "log      d  start 0  end 0  0 B\n");
  EXPECT_EQ(admin::RawVolumeJson(cluster)["logs"][5]["cursors"][3].dump(),
            R"({"name":"c4","position":4,"behind":46,"trimmed":6})");
}

TEST(DrawLogsTest, LogsThatTheWriterCannotReadAreUnknownUnlessAReaderCan) {
  admin::ClusterStatus cluster;
  cluster.writer.status.mutable_raw()->set_trouble("no quorum");
  EXPECT_EQ(DrawnLogs(cluster), "engine   raw, record logs unknown: no quorum\n");
  EXPECT_TRUE(admin::RawVolumeJson(cluster)["log_count"].is_null());
  cluster.readers.emplace_back().status.mutable_raw()->set_read_point(7);
  EXPECT_EQ(DrawnLogs(cluster), "engine   raw, 0 record logs\n");
}

}  // namespace
}  // namespace sextant::cli
