// Backups, the archive and exports of a raw volume, as a user of the `sextant` binary meets them.
#include <gmock/gmock.h>

#include <cstdint>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "client/record_logs.h"
#include "client/volume.h"
#include "common/base/prng.h"
#include "common/file/file.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

// What clients can see of a volume with the one log "events".
struct RawContent {
  std::map<uint64_t, std::string> pages;
  std::map<uint64_t, std::string> records;
  std::string facts;  // term, start, end and cursors
};

RawContent ContentAt(const std::vector<std::string>& nodes) {
  RawContent content;
  client::Volume volume(nodes);
  const auto take = [&content](uint64_t number, const client::Page& page) {
    content.pages[number] = page.bytes;
    return true;
  };
  EXPECT_OK(volume.ScanUsed(0, *volume.Hold().value(), take));
  client::RecordLogs logs(nodes);
  const client::LogFacts log = logs.Describe("events").value();
  content.facts = Text("term ", log.term, ", ", log.start, " to ", log.end);
  for (const client::LogFacts::Cursor& cursor : log.cursors) {
    content.facts += Text(", ", cursor.name, " at ", cursor.position);
  }
  const std::unique_ptr<client::RecordReader> reader = logs.Read("events");
  for (auto batch = reader->Next().value(); !batch.records.empty();
       batch = reader->Next().value()) {
    for (const std::string& record : batch.records) content.records[batch.position++] = record;
  }
  return content;
}

class RawBackupTest : public ClusterCommandTest {
 protected:
  ~RawBackupTest() override { Sextant("cluster kill all --dir " + second_); }

  void Must(const std::string& verb, const std::string& arguments = "") {
    const Ran ran = Run(verb, arguments);
    ASSERT_EQ(ran.exit_code, kExitOk) << verb << " " << arguments << ": " << ran.text;
  }
  static std::vector<std::string> NodesOf(const std::string& folder) {
    return LoadState(folder).value().ComputeAddresses();
  }

  // Forty records of 50 kB, each with an edit of one of the engine's pages.
  void Write() {
    const auto writer = client::RecordLogs(NodesOf(dir())).Open("events");
    ASSERT_OK(writer.status());
    for (int i = 0; i < 40; ++i) {
      std::string record;
      while (record.size() < 50'000) record += Text(prng_.Next());
      const client::PageEdit edit{.page = prng_.Between(0, 5) * 1000 + prng_.Between(0, 3),
                                  .ranges = {{.offset = 9, .bytes = record.substr(0, 99)}}};
      (*writer)->AppendAsync({.records = {record}, .edits = {edit}}, {});
    }
    ASSERT_OK((*writer)->Flush());
  }

  void ExpectContent(const std::string& folder, const RawContent& expected) {
    const RawContent found = ContentAt(NodesOf(folder));
    EXPECT_EQ(found.facts, expected.facts) << folder;
    EXPECT_TRUE(found.records == expected.records) << folder;
    EXPECT_TRUE(found.pages == expected.pages) << folder;
  }
  void ExpectRestore(const std::string& name, const std::string& from, const RawContent& expected) {
    ASSERT_NO_FATAL_FAILURE(Must("backup restore", Text(from, " --into ", name)));
    ExpectContent(DatabasePath(dir(), name), expected);
  }

  const std::string second_ = root_ + "/second";
  Prng prng_{58};
};

TEST_F(RawBackupTest, RecordsAndPagesComeBackFromEveryKindOfCopy) {
  ASSERT_NO_FATAL_FAILURE(Must("cluster up", "--engine raw --readers 1"));
  client::RecordLogs logs(NodesOf(dir()));
  Write();
  ASSERT_OK(logs.SetCursor("events", "consumer", 35));
  const RawContent at_backup = ContentAt(NodesOf(dir()));
  ASSERT_EQ(at_backup.records.size(), 40U);
  Must("backup run", Text("--to ", root_, "/full"));
  Must("volume export", root_ + "/by-node");
  Must("volume export", root_ + "/by-storage --from-storage");
  EXPECT_TRUE(file::Read(root_ + "/by-node").value() == file::Read(root_ + "/by-storage").value());

  std::ofstream(root_ + "/key") << std::string(64, 'k');
  const std::string archive = Text(root_, "/archive --key-file ", root_, "/key");
  Must("backup start", "--to " + archive);
  Write();
  const RawContent at_time = ContentAt(NodesOf(dir()));
  const std::string time = absl::FormatTime(absl::RFC3339_full, absl::Now(), absl::UTCTimeZone());
  Must("cluster kill", "writer");
  ASSERT_OK(logs.SetCursor("events", "consumer", 75));
  ASSERT_OK(logs.Trim("events", 70));
  ASSERT_OK(client::Volume(NodesOf(dir())).Free(1000, 2000));
  // The writer frees trimmed pages in the background. Before, the records take 4 MB.
  ASSERT_TRUE(sextant::testing::Await(
      [&] { return Json("volume export", root_ + "/trimmed --overwrite")["bytes"] < 1'200'000; }));
  Write();
  const RawContent at_end = ContentAt(NodesOf(dir()));
  ASSERT_EQ(at_end.records.size(), 50U);
  EXPECT_EQ(Json("backup stop")["complete"], true);
  ExpectContent(dir(), at_end);

  ExpectRestore("then", Text("--from ", archive, " --as-of ", time), at_time);
  ExpectRestore("full", Text("--from ", root_, "/full"), at_backup);
  const client::RecordBatch read = logs.Read("events", {.position = 119})->Next().value();
  client::RecordLogs older(NodesOf(DatabasePath(dir(), "full")));
  const auto resumed = older.Read("events", {.position = 120, .history = read.history});
  EXPECT_EQ(client::DivergedAt(resumed->Next().status()), 40U);
  Must("database create", "imported --readers 0");
  Must("volume import", root_ + "/by-storage --database imported");
  ExpectContent(DatabasePath(dir(), "imported"), at_backup);
  EXPECT_THAT(Run("backup restore", Text("--from ", archive, " --into full")).text,
              ::testing::HasSubstr("raw already"));

  const uint64_t last_term = logs.Describe("events").value().term;
  Must("cluster kill", "all");
  const Ran restored = Sextant(Text("backup restore --from ", archive, " --dir ", second_));
  ASSERT_EQ(restored.exit_code, kExitOk) << restored.text;
  ExpectContent(second_, at_end);
  const auto writer = client::RecordLogs(NodesOf(second_)).Open("events");
  ASSERT_OK(writer.status());
  EXPECT_EQ((*writer)->Append({.records = {"after the restore"}}).value(), 120U);
  EXPECT_GT((*writer)->term(), last_term + 1'000'000) << "the original may have used the next ones";
}

TEST_F(RawBackupTest, AnEngineOnPageZeroOfAPlainVolumeComesBack) {
  ASSERT_NO_FATAL_FAILURE(Must("cluster up", "--readers 0"));
  client::Volume volume(NodesOf(dir()));
  ASSERT_OK(volume.Append({{.page = 0, .ranges = {{.bytes = "first"}}}}).status());
  Must("backup start", Text("--to ", root_, "/archive"));
  ASSERT_OK(volume.Append({{.page = 900'000, .ranges = {{.bytes = "later"}}}}).status());
  Must("backup stop");
  Must("backup restore", Text("--from ", root_, "/archive --into copy"));
  client::Volume copy(NodesOf(DatabasePath(dir(), "copy")));
  EXPECT_FALSE(copy.Facts().value().is_raw);
  for (const uint64_t page : {0, 1, 900'000}) {
    EXPECT_EQ(copy.ReadPage(page).value().bytes, volume.ReadPage(page).value().bytes) << page;
  }
}

}  // namespace
}  // namespace sextant::cli
