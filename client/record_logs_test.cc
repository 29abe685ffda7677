// Record logs through the client, over both transports, at a reader and across failovers.
#include "client/record_logs.h"

#include <array>
#include <atomic>
#include <filesystem>
#include <iterator>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/release_wire.h"
#include "common/run/thread.h"
#include "gmock/gmock.h"
#include "tests/support/await.h"
#include "tests/support/raw_volume_testing.h"

namespace sextant::client {
namespace {

using absl::StatusCode;
using ::testing::ElementsAre;
using testing::StatusIs;

class RecordTransportTest : public RawVolumeTest, public ::testing::WithParamInterface<bool> {
 protected:
  RecordTransportTest() : RawVolumeTest(/*has_channel=*/GetParam()) {}
};
INSTANTIATE_TEST_SUITE_P(ChannelOrGrpc, RecordTransportTest, ::testing::Bool());

TEST_P(RecordTransportTest, LogsAreListedWhileAppendsAreAnswered) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  std::atomic<bool> is_over = false;
  std::thread appender([&] {
    while (!is_over) ASSERT_OK(writer->Append({.records = {"x"}}).status());
  });
  absl::Status listed;
  for (int i = 0; i < 200; ++i) listed.Update(logs_.List().status());
  is_over = true;
  appender.join();
  EXPECT_OK(listed);
}

TEST_P(RecordTransportTest, PipelinedRecordsAreThereOnceAndInOrderAcrossFailovers) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  const std::unique_ptr<RecordReader> follower = logs_.Read("a", {.follows = true});
  std::vector<std::string> sent, followed;
  std::vector<uint64_t> positions;
  constexpr size_t kCount = 6000;
  std::thread consumer([&] {
    while (followed.size() < kCount) {
      const absl::StatusOr<RecordBatch> batch = follower->Next();
      ASSERT_OK(batch.status());
      followed.insert(followed.end(), batch->records.begin(), batch->records.end());
    }
  });
  for (size_t i = 0; i < kCount; ++i) {
    sent.push_back(Text(i / 2, std::string(i % 700, '.')));
    writer->AppendAsync({.records = {sent.back()}},
                        [&positions](const auto& at) { positions.push_back(at.value_or(-1)); });
    if (i % 1000 == 500) {
      EXPECT_OK(writer->Flush());
    }
    if (i % 1000 == 999) Lead(leader_ == &a_ ? &b_ : &a_);
  }
  EXPECT_OK(writer->Flush());
  consumer.join();
  ASSERT_EQ(positions.size(), kCount);
  for (size_t i = 0; i < kCount; ++i) ASSERT_EQ(positions[i], i);
  EXPECT_TRUE(*ReadAll("a") == sent);
  EXPECT_TRUE(followed == sent);
}

TEST_P(RecordTransportTest, SoAreThoseOfEachProducer) {
  const std::array producers = {*logs_.Join("s"), *logs_.Join("s"), *logs_.Join("s")};
  constexpr int kCount = 900;
  for (int i = 0; i < kCount; ++i) {
    for (size_t p = 0; p < producers.size(); ++p) {
      producers[p]->AppendAsync({.records = {Text(p, i)}}, nullptr);
      if (i % 300 == 100) {
        EXPECT_OK(producers[p]->Flush());
      }
    }
    if (i % 300 == 299) Lead(leader_ == &a_ ? &b_ : &a_);
  }
  for (const auto& producer : producers) EXPECT_OK(producer->Flush());
  const std::vector<std::string> records = *ReadAll("s");
  std::array<int, 3> next{};
  for (const std::string& record : records) {
    ASSERT_EQ(record.substr(1), Text(next.at(record[0] - '0')++));
  }
  EXPECT_THAT(next, ElementsAre(kCount, kCount, kCount));
}

TEST_P(RecordTransportTest, AFailedAppendStopsThoseBehindItAndChangesNoPage) {
  const uint64_t stale = Put(7, "old");
  Put(7, "new");
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  std::vector<StatusCode> codes;
  const auto note = [&codes](const auto& at) { codes.push_back(at.status().code()); };
  compute::WriteLock::Guard guard = *cluster_->write_lock().AcquireBlocking(embedded::kLong);
  writer->AppendAsync({.records = {"0"}}, note);
  writer->AppendAsync(
      {.records = {"1"}, .edits = {{.page = 7, .ranges = {{0, "bad"}}, .base_lsn = stale}}}, note);
  writer->AppendAsync({.records = {"2"}}, note);
  guard.Release();
  EXPECT_THAT(writer->Flush(), StatusIs(StatusCode::kAborted));
  EXPECT_THAT(codes, ElementsAre(StatusCode::kOk, StatusCode::kAborted, StatusCode::kAborted));
  EXPECT_THAT(writer->Append({.records = {"3"}}).status(), StatusIs(StatusCode::kAborted));
  EXPECT_THAT(*ReadAll("a"), ElementsAre("0"));
  EXPECT_EQ(Start(volume_.ReadPage(7), 3), "new");
}

TEST_F(RawVolumeTest, ARivalFencesTheWriterAndItsPageEdits) {
  const std::unique_ptr<RecordWriter> first = *logs_.Open("a");
  ASSERT_EQ(*first->Append({.records = {"0", "1"}}), 0u);
  const std::unique_ptr<RecordWriter> second = *logs_.Open("a");
  EXPECT_EQ(second->end(), 2u);
  const auto late =
      first->Append({.records = {"late"}, .edits = {{.page = 1, .ranges = {{0, "x"}}}}});
  EXPECT_TRUE(IsFenced(late.status()) && !IsOutcomeUnknown(late.status())) << late.status();
  EXPECT_EQ(volume_.ReadPage(1)->lsn, 0u);
  EXPECT_OK(second->Append({}).status());
  ASSERT_EQ(*second->Append({.records = {"2"}, .trim_before = 1}), 2u);
  EXPECT_THAT(*ReadAll("a"), ElementsAre("1", "2"));
}

TEST_F(RawVolumeTest, AConditionKeepsAStaleLeaderAndAStaleConsumerOut) {
  const uint64_t first = (*logs_.Open("a", {.replaces = 0}))->term();
  const std::unique_ptr<RecordWriter> second = *logs_.Open("a", {.replaces = first});
  EXPECT_TRUE(IsFenced(logs_.Open("a", {.replaces = first}).status()));
  ASSERT_OK(second->Append({.records = {"0", "1"}}).status());
  ASSERT_OK(logs_.SetCursor("a", "c", 2, {.expected = 0}));
  EXPECT_THAT(logs_.SetCursor("a", "c", 1, {.expected = 0}), StatusIs(StatusCode::kAborted));
  EXPECT_EQ(logs_.Describe("a")->cursors.at(0).position, 2u);
}

TEST_F(RawVolumeTest, ARepeatedAppendDoesNotApplyItsEditsAgain) {
  v1::AppendMtrRequest request;
  request.mutable_records()->set_log("a");
  request.mutable_records()->set_term((*logs_.Open("a"))->term());
  request.mutable_records()->add_records("x=1");
  request.add_edits()->mutable_ranges()->add_ranges()->set_bytes("x=1");
  const auto stub = v1::VolumeService::NewStub(rpc::MakeChannel(a_.address()));
  for (int attempt = 0; attempt < 2; ++attempt) {
    grpc::ClientContext context;
    v1::AppendMtrResponse response;
    ASSERT_TRUE(stub->Append(&context, request, &response).ok());
    if (attempt == 0) Put(0, "x=2");
  }
  EXPECT_EQ(Start(volume_.ReadPage(0), 3), "x=2");
  EXPECT_THAT(*ReadAll("a"), ElementsAre("x=1"));
}

TEST_F(RawVolumeTest, AnAppendWithoutAQuorumIsNotShownAndIsRepeatedUntilThereIsOne) {
  RecordLogs hasty({a_.address()}, {.append_timeout = absl::Milliseconds(300)});
  const std::unique_ptr<RecordWriter> writer = *hasty.Open("a");
  ASSERT_OK(writer->Append({.records = {"0"}}).status());
  const std::unique_ptr<RecordReader> follower = logs_.Read("a", {.follows = true});
  ASSERT_THAT(follower->Next()->records, ElementsAre("0"));
  const auto members = embedded::EmbeddedCluster::Members();
  for (int i = 0; i < 3; ++i) cluster_->SetConnected(members[i].node, false);
  const Lsn head = cluster_->writer().head();
  writer->AppendAsync({.records = {"1"}}, nullptr);
  ASSERT_TRUE(testing::Await([&] { return cluster_->writer().head() > head; }));
  EXPECT_EQ(logs_.Describe("a")->end, 1u);
  Volume timed({a_.address()}, {.append_timeout = absl::Milliseconds(600)});
  EXPECT_TRUE(IsOutcomeUnknown(timed.Append({{.page = 1, .ranges = {{0, "x"}}}}).status()));
  for (int i = 0; i < 3; ++i) cluster_->SetConnected(members[i].node, true);
  EXPECT_OK(writer->Flush());
  EXPECT_THAT(follower->Next()->records, ElementsAre("1"));
  EXPECT_EQ(logs_.Describe("a")->end, 2u);
}

TEST_F(RawVolumeTest, WhatIsTooLargeIsRefusedAndLeavesNoGap) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  const std::vector<std::string> largest(14, std::string(1 << 20, 'r'));
  ASSERT_OK(writer->Append({.records = largest}).status());
  EXPECT_THAT(writer->Append({.records = {largest[0] + "r"}}).status(),
              StatusIs(StatusCode::kInvalidArgument));
  EXPECT_FALSE(writer->Append({.records = {"behind"}}).ok());
  EXPECT_TRUE(*ReadAll("a") == largest);
}

TEST_F(RawVolumeTest, CursorsAreStoredListedAndShownInTheStatus) {
  ASSERT_OK((*logs_.Open("b"))->Append({.records = {"0", "1", "2"}}).status());
  ASSERT_OK(logs_.Open("a").status());
  ASSERT_OK(logs_.SetCursor("b", "billing", 2));
  Lead(&b_);
  EXPECT_THAT(*ReadAll("b", {.cursor = "billing"}), ElementsAre("2"));
  EXPECT_THAT(*ReadAll("b", {.cursor = "new"}), ElementsAre("0", "1", "2"));
  EXPECT_THAT(logs_.Trim("b", 3), StatusIs(StatusCode::kAborted));
  const std::vector<LogFacts> all = *logs_.List();
  ASSERT_EQ(all.size(), 2u);
  EXPECT_EQ(Text(all[1].name, all[1].end, all[1].cursors.at(0).name), "b3billing");
  v1::ComputeStatus status;
  ASSERT_TRUE(testing::Await([&] {
    b_.logs().Tick();
    b_.logs().FillStatus(&status);
    return status.raw().logs_size() == 2;
  }));
  EXPECT_EQ(status.raw().logs(1).cursors(0).position(), 2u);
  ASSERT_OK(logs_.RemoveCursor("b", "billing"));
  ASSERT_OK(logs_.Trim("b", 3));
  EXPECT_THAT(ReadAll("b", {.position = 2}).status(), StatusIs(StatusCode::kOutOfRange));
  EXPECT_THAT(ReadAll("b", {.position = 4}).status(), StatusIs(StatusCode::kOutOfRange));
}

TEST_F(RawVolumeTest, AReadBeginsAtATimeOrNearTheEndAndGoesOnAfterItsTimeout) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  for (const char* record : {"0", "1", "2"})
    ASSERT_OK(writer->Append({.records = {record}}).status());
  const absl::Time second = logs_.Read("a")->Next()->times.at(1).value_or(absl::InfinitePast());
  EXPECT_THAT(*ReadAll("a", {.since = second}), ElementsAre("1", "2"));
  EXPECT_THAT(*ReadAll("a", {.since = absl::InfiniteFuture()}), ElementsAre());
  EXPECT_THAT(*ReadAll("a", {.last = 1}), ElementsAre("2"));
  EXPECT_THAT(*ReadAll("a", {.last = 9}), ElementsAre("0", "1", "2"));
  EXPECT_THAT(ReadAll("a", {.position = 0, .last = 1}).status(),
              StatusIs(StatusCode::kInvalidArgument));
  const auto reader = logs_.Read("a", {.last = 0, .timeout = absl::Milliseconds(20)});
  EXPECT_THAT(reader->Next()->records, ElementsAre());
  ASSERT_OK(writer->Append({.records = {"3"}}).status());
  EXPECT_THAT(reader->Next()->records, ElementsAre("3"));
}

TEST_F(RawVolumeTest, AFollowerDoesNotGoOnInANewLogOfTheSameName) {
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"old"}}).status());
  const std::unique_ptr<RecordReader> follower = logs_.Read("a", {.follows = true});
  ASSERT_OK(follower->Next().status());
  ASSERT_OK(logs_.Delete("a"));
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"new", "newer"}}).status());
  EXPECT_THAT(follower->Next().status(), StatusIs(StatusCode::kNotFound));
}

// A log that is made again has other records at the same positions, as a restored one has.
TEST_F(RawVolumeTest, APositionOfAnotherHistoryIsRefusedForReadsAndCursors) {
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"old"}}).status());
  const std::string history = logs_.Read("a")->Next()->history;
  Lead(&b_);
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"later"}}).status());
  EXPECT_THAT(*ReadAll("a", {.position = 1, .history = history}), ElementsAre("later"));
  EXPECT_OK(logs_.SetCursor("a", "c", 1, {.history = history}));
  ASSERT_OK(logs_.Delete("a"));
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"new", "newer"}}).status());
  EXPECT_EQ(DivergedAt(ReadAll("a", {.position = 1, .history = history}).status()), 0u);
  EXPECT_EQ(DivergedAt(logs_.SetCursor("a", "c", 1, {.history = history})), 0u);
  EXPECT_TRUE(logs_.Describe("a")->cursors.empty());
}

// A reader that is cut off as soon as a stream has begun, and sends no record.
class CutOffLogReader : public v1::ComputeService::Service, public v1::LogService::Service {
 public:
  explicit CutOffLogReader(std::string writer) : writer_(std::move(writer)) {}

  grpc::Status GetStatus(grpc::ServerContext*, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    status->set_node("cut");
    rpc::TellRelease(status);
    status->set_role("reader");
    status->set_phase(has_stream_ ? "cut-off" : "following");
    if (has_stream_) status->mutable_writer()->set_address(writer_);
    return grpc::Status::OK;
  }
  grpc::Status Read(grpc::ServerContext* context, const v1::ReadLogRecordsRequest*,
                    grpc::ServerWriter<v1::ReadLogRecordsResponse>* stream) override {
    stream->Write({});
    has_stream_ = true;
    while (!context->IsCancelled()) run::Pause(absl::Milliseconds(10));
    return grpc::Status::CANCELLED;
  }

 private:
  const std::string writer_;
  std::atomic<bool> has_stream_ = false;
};

TEST_F(RawVolumeTest, AFollowerLeavesACutOffReader) {
  ASSERT_OK((*logs_.Open("a"))->Append({.records = {"0"}}).status());
  CutOffLogReader reader(a_.address());
  const auto server = rpc::Server::Start({.metrics_listen = ""},
                                         {static_cast<v1::ComputeService::Service*>(&reader),
                                          static_cast<v1::LogService::Service*>(&reader)},
                                         nullptr);
  ASSERT_OK(server.status());
  RecordLogs logs({(*server)->address()}, {.preference = Preference::kReader});
  const absl::StatusOr<RecordBatch> batch = logs.Read("a", {.follows = true})->Next();
  (*server)->Stop(/*grace_ms=*/0);
  ASSERT_OK(batch.status());
  EXPECT_THAT(batch->records, ElementsAre("0"));
}

TEST_F(RawVolumeTest, ManyIdleFollowersAtAReaderTakeNoThreadAndAllGetTheNextRecord) {
  const std::unique_ptr<RecordWriter> writer = *logs_.Open("a");
  ASSERT_OK(writer->Append({.records = {"0"}}).status());
  ASSERT_OK(cluster_->StartReader("b", embedded::kLong));
  auto backend = std::make_unique<server::VolumeBackend>(&cluster_->reader("b"),
                                                         server::VolumeServiceOptions{});
  backend->reader = &cluster_->reader("b");
  b_.Serve(std::move(backend), "reader");
  const auto count_threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  };
  const auto threads = count_threads();
  RecordLogs at_reader({b_.address()}, {.preference = Preference::kOnly});
  std::vector<std::unique_ptr<RecordReader>> followers(500);
  for (auto& follower : followers) {
    follower = at_reader.Read("a", {.follows = true});
    ASSERT_THAT(follower->Next()->records, ElementsAre("0"));
  }
  EXPECT_LT(count_threads(), threads + 50);
  ASSERT_OK(writer->Append({.records = {"1"}}).status());
  for (auto& follower : followers) ASSERT_THAT(follower->Next()->records, ElementsAre("1"));
  b_.Detach();
  b_.Forget();
}

}  // namespace
}  // namespace sextant::client
