// What a writer that cannot commit shows, and when it steps down.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>

#include "common/base/text.h"
#include "compute-node/server/compute_service.h"
#include "compute-node/server/health.h"
#include "compute-node/server/successor_watch.h"
#include "compute-node/server/writer_report.h"
#include "tests/support/await.h"

namespace sextant::server {
namespace {

v1::ComputeStatus ShownWith(absl::Status verdict,
                            compute::VolumePhase phase = compute::VolumePhase::kOpen) {
  compute::VolumeStatus volume{.phase = phase};
  if (absl::IsDataLoss(verdict)) volume.progress.halt = std::string(verdict.message());
  volume.verdict = std::move(verdict);
  v1::ComputeStatus status;
  status.set_role("writer");
  FillWriterStatus(volume, &status);
  return status;
}

TEST(WriterVerdictTest, OnlyAnOpenWriterShowsAsBlocked) {
  const absl::Status stuck = absl::UnavailableError("a thread is stuck");
  EXPECT_EQ(ShownWith(stuck).phase(), "blocked");
  EXPECT_EQ(ShownWith(absl::ResourceExhaustedError("too few members")).phase(), "blocked");
  EXPECT_THAT(CheckIsWriter(ShownWith(stuck)).ToString(),
              ::testing::HasSubstr("a thread is stuck"));
  EXPECT_EQ(ShownWith(stuck, compute::VolumePhase::kRecovering).phase(), "recovering");
}

TEST(WriterVerdictTest, FullDisksPassTheHealthCheck) {
  v1::ComputeStatus status = ShownWith(absl::OkStatus());
  v1::PgProgress* const group = status.add_pgs();
  for (int slot = 0; slot < 6; ++slot) group->add_members()->set_state("no-space");
  EXPECT_EQ(CheckIsWriter(status), absl::OkStatus());
}

TEST(WriterVerdictTest, CopiesThatAreAheadFailTheHealthCheckWithoutTheirNames) {
  const absl::Status health = CheckIsWriter(ShownWith(absl::DataLossError("az1-a is ahead")));
  EXPECT_TRUE(absl::IsUnavailable(health));
  EXPECT_THAT(health.ToString(), ::testing::Not(::testing::HasSubstr("az1-a")));
}

// The fixture is the other compute node. The writer has epoch 5 of volume 7.
class SuccessorWatchTest : public ::testing::Test, private v1::ComputeService::Service {
 protected:
  SuccessorWatchTest() {
    int port = 0;
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
    others_ = {Text("127.0.0.1:", port)};
  }
  grpc::Status GetStatus(grpc::ServerContext*, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    status->set_volume(volume_);
    status->set_epoch(epoch_);
    return is_late_ ? grpc::Status(grpc::StatusCode::DEADLINE_EXCEEDED, "") : grpc::Status::OK;
  }
  static SuccessorWatch MakeWatch(bool may_lead_again = true) {
    return {VolumeId(7), VolumeEpoch(5), may_lead_again};
  }
  // A stall of the machine looks like silence, so the polls are repeated.
  bool Stays(SuccessorWatch* watch) {
    return sextant::testing::Await([&] { return !watch->Poll(others_) && !watch->Poll(others_); });
  }

  std::atomic<uint64_t> volume_ = 7, epoch_ = 5;
  std::atomic<bool> is_late_ = false;
  std::vector<std::string> others_;
  std::unique_ptr<grpc::Server> server_;
};

TEST_F(SuccessorWatchTest, OnlyRepeatedSilenceCounts) {
  SuccessorWatch watch = MakeWatch();
  EXPECT_FALSE(watch.Poll({}));
  is_late_ = true;
  EXPECT_FALSE(watch.Poll(others_));
  EXPECT_TRUE(watch.Poll(others_));
  is_late_ = false;
  EXPECT_TRUE(Stays(&watch));
}

TEST_F(SuccessorWatchTest, AConfirmationCountsForOnePoll) {
  SuccessorWatch watch = MakeWatch();
  is_late_ = true;
  watch.OnConfirmation()(absl::OkStatus());
  watch.OnConfirmation()(absl::DeadlineExceededError("an earlier request"));
  EXPECT_FALSE(watch.Poll(others_));
  EXPECT_FALSE(watch.Poll(others_));
  EXPECT_TRUE(watch.Poll(others_));
}

TEST_F(SuccessorWatchTest, ANodeThatDoesNotRunIsNoSuccessor) {
  server_.reset();
  SuccessorWatch watch = MakeWatch();
  EXPECT_TRUE(Stays(&watch));
}

TEST_F(SuccessorWatchTest, WithoutFailoverOnlyAHigherEpochOfItsVolumeCounts) {
  SuccessorWatch watch = MakeWatch(/*may_lead_again=*/false);
  is_late_ = true;
  EXPECT_TRUE(Stays(&watch));
  is_late_ = false;
  volume_ = 8;
  epoch_ = 6;
  EXPECT_FALSE(watch.Poll(others_));
  volume_ = 7;
  EXPECT_TRUE(sextant::testing::Await([&] { return watch.Poll(others_); }));
}

}  // namespace
}  // namespace sextant::server
