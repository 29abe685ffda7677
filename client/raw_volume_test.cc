// The pages of a raw volume, as its engine and as a backup see them.
#include <memory>
#include <string>
#include <vector>

#include "backup/archive/setting.h"
#include "gmock/gmock.h"
#include "grpcpp/create_channel.h"
#include "sextant/v1/volume.grpc.pb.h"
#include "tests/support/await.h"
#include "tests/support/raw_volume_testing.h"

namespace sextant::client {
namespace {

using absl::StatusCode;
using ::testing::ElementsAre;
using testing::StatusIs;

std::vector<uint64_t> UsedPages(Volume* volume) {
  std::vector<uint64_t> pages;
  EXPECT_OK(volume->ListPages(0, **volume->Hold(), [&pages](uint64_t page, uint64_t) {
    pages.push_back(page);
    return true;
  }));
  return pages;
}

TEST_F(RawVolumeTest, TheEngineSeesOnlyItsOwnPagesInEveryCall) {
  const std::unique_ptr<ReadPoint> held = *volume_.Hold();  // later commits stay readable
  const uint64_t begin = held->lsn();
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  ASSERT_OK(writer->Append({.records = {"only a record"}}).status());
  ASSERT_OK(writer->Append({.records = {"r"}, .edits = {{.page = 64, .ranges = {{0, "both"}}}}})
                .status());
  const uint64_t end = Put(0, "zero");

  EXPECT_TRUE(volume_.Facts()->is_raw);
  EXPECT_EQ(Start(volume_.ReadPage(0), 4) + Start(volume_.ReadPage(64), 4), "zeroboth");
  EXPECT_THAT(UsedPages(&volume_), ElementsAre(0, 64));
  std::vector<uint64_t> scanned;
  uint64_t count = 0;
  ASSERT_OK(volume_
                .Scan({},
                      [&](uint64_t page, std::string_view bytes) {
                        if (bytes.front() != 0) scanned.push_back(page);
                        return ++count > 0;
                      })
                .status());
  EXPECT_THAT(scanned, ElementsAre(0, 64));
  EXPECT_EQ(count, volume_.Facts()->page_count);
  EXPECT_THAT(volume_.ReadPage(1 << 19).status(), StatusIs(StatusCode::kOutOfRange));

  const std::unique_ptr<LogTail> tail = volume_.Tail(begin);
  const MiniTransaction both = *tail->Next();
  ASSERT_EQ(both.records.size(), 1u);
  EXPECT_EQ(both.records[0].page, 64u);
  EXPECT_EQ(Start(volume_.ReadPage(64, both.lsn), 4), "both") << "its LSN is the commit's";
  EXPECT_EQ(tail->Next()->lsn, end);
  EXPECT_THAT(*ReadAll("a"), ElementsAre("only a record", "r"));
}

TEST_F(RawVolumeTest, ABackupSeesAllPagesAsTheyAreStored) {
  Put(0, "zero");
  EXPECT_THAT(UsedPages(&physical_), ElementsAre(0, 1024));
  EXPECT_TRUE(raw::IsRawHeader(physical_.ReadPage(0)->bytes));
  EXPECT_GT(physical_.Facts()->page_count, 2 * volume_.Facts()->page_count);
  ASSERT_OK(physical_.Append({{.page = 1025, .ranges = {{0, "one"}}}}).status());
  EXPECT_EQ(Start(volume_.ReadPage(1), 3), "one");
  EXPECT_THAT(physical_.Append({{.page = 0, .image = std::string(4096, 'x')}}).status(),
              StatusIs(StatusCode::kInvalidArgument));
}

TEST_F(RawVolumeTest, FreedPagesAreZerosAndAreNotListedAlsoAfterAFailover) {
  for (uint64_t page = 0; page < 5; ++page) Put(page, "data");
  const uint64_t before = volume_.Facts()->vdl;
  ASSERT_OK(volume_.Free(1, 3));
  const LogRecord freed = volume_.Tail(before)->Next()->records.front();
  EXPECT_EQ(freed.payload.size(), 4096u) << "as released clients expect it";
  EXPECT_EQ(physical_.Tail(before)->Next()->records.front().payload, "");
  Lead(&b_);
  EXPECT_EQ(volume_.ReadPage(1)->bytes, std::string(4096, '\0'));
  EXPECT_THAT(UsedPages(&volume_), ElementsAre(0, 4));
  Put(1, "again");
  EXPECT_EQ(Start(volume_.ReadPage(1), 6), std::string("again\0", 6));
}

TEST_F(RawVolumeTest, ATailGetsTheZerosOfFreedPagesInResponsesOfLimitedSize) {
  constexpr uint64_t kPages = 1024;
  std::vector<PageEdit> edits;
  for (uint64_t page = 0; page < kPages; ++page)
    edits.push_back({.page = page, .ranges = {{0, "data"}}});
  ASSERT_OK(volume_.Append(std::move(edits)).status());
  const std::unique_ptr<ReadPoint> held = *volume_.Hold();
  ASSERT_OK(volume_.Free(0, kPages));

  const auto stub = v1::VolumeService::NewStub(
      grpc::CreateChannel(a_.address(), grpc::InsecureChannelCredentials()));
  grpc::ClientContext context;
  v1::TailRequest request;
  request.set_after_lsn(held->lsn());
  const auto tail = stub->Tail(&context, request);
  v1::TailResponse response;
  for (uint64_t pages = 0; pages < kPages; pages += response.records_size()) {
    ASSERT_TRUE(tail->Read(&response));
    EXPECT_LT(response.ByteSizeLong(), 3 << 20) << "the zeros take 4 MiB";
    EXPECT_EQ(response.records(0).page(), pages);
    EXPECT_TRUE(response.records().rbegin()->is_cpl());
  }
  context.TryCancel();
}

TEST_F(RawVolumeTest, TrimmedRecordsAreFreedInTheBackgroundAlsoByTheNextWriter) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  for (int i = 0; i < 4; ++i)
    writer->AppendAsync({.records = {std::string(1 << 20, 'r')}}, nullptr);
  ASSERT_OK(writer->Append({.records = {"last"}}).status());
  ASSERT_GT(UsedPages(&physical_).size(), 1024u);
  ASSERT_OK(logs_.Trim("a", 4));
  Lead(&b_);
  EXPECT_TRUE(testing::Await([this] {
    b_.logs().Tick();
    return UsedPages(&physical_).size() < 32;
  }));
  EXPECT_THAT(*ReadAll("a"), ElementsAre("last"));
}

class PlainVolumeTest : public VolumeTest {
 protected:
  PlainVolumeTest() : VolumeTest(true, /*group_pages=*/1 << 19, /*most_pages=*/1 << 19) {}
};

TEST_F(PlainVolumeTest, ItHasNoLogsAndCannotBecomeRawOnceWritten) {
  EXPECT_THAT(RecordLogs({a_.address()}).Open("a").status().message(),
              ::testing::HasSubstr("--engine raw"));
  Put(0, "mine");
  ASSERT_OK(volume_.Free(0, 1));
  EXPECT_THAT(UsedPages(&volume_), ElementsAre());
  std::string header(4096, '\0');
  raw::MarkAsRaw(&header);
  EXPECT_THAT(volume_.Append({{.page = 0, .image = header}}).status(),
              StatusIs(StatusCode::kInvalidArgument));
}

TEST_F(PlainVolumeTest, AnEngineCannotOverwriteTheSettingOfTheArchive) {
  const uint64_t page = backup::SettingPage(4096).value();
  const std::string setting = *backup::EncodeSetting(VolumeId(1), {{.to = "folder"}}, 4096);
  const uint64_t lsn = *volume_.Append({{.page = page, .image = setting}});
  for (const PageEdit& edit : {PageEdit{.page = page, .ranges = {{4000, "mine"}}, .base_lsn = lsn},
                               PageEdit{.page = page, .image = ""}}) {
    EXPECT_THAT(volume_.Append({edit}).status(), StatusIs(StatusCode::kInvalidArgument));
  }
  EXPECT_EQ(volume_.ReadPage(page)->bytes, setting);
}

TEST_F(PlainVolumeTest, ConsumersAtTheirLimitDoNotKeepOutAScan) {
  const uint64_t begin = Put(1, "one");
  Put(1, "two");
  std::vector<std::unique_ptr<LogTail>> tails;
  for (int i = 0; i < server::VolumeServiceOptions().max_paced_streams; ++i) {
    ASSERT_OK(tails.emplace_back(volume_.Tail(begin))->Next().status());
  }
  Volume hasty({a_.address()}, {.patience = absl::Seconds(1)});
  EXPECT_THAT(hasty.Tail(begin)->Next().status(), StatusIs(StatusCode::kResourceExhausted));
  EXPECT_THAT(UsedPages(&volume_), ElementsAre(1));
}

}  // namespace
}  // namespace sextant::client
