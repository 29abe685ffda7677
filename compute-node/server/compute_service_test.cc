// ComputeService over gRPC: promotions, which take long, one after the other.
#include "compute-node/server/compute_service.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>

#include "tests/support/await.h"

namespace sextant::server {
namespace {

class SlowNode final : public NodeControl {
 public:
  void FillStatus(v1::ComputeStatus*, uint32_t /*max_pgs*/) const override {}
  void FillActivity(uint64_t, v1::Activity*) const override {}
  void ReplaceSegment(const v1::ReplaceSegmentRequest&,
                      std::function<void(absl::Status)> done) override {
    done(absl::OkStatus());
  }
  absl::Status UndoReplace(const v1::UndoReplaceRequest&) override { return absl::OkStatus(); }
  // The first waits for another to come in between.
  absl::Status Promote(const v1::PromoteRequest&, v1::PromoteResponse*) override {
    ++under_way_;
    if (!is_first_over_ && testing::Await([this] { return under_way_ > 1; }, kLongEnough)) {
      were_together_ = true;
    }
    is_first_over_ = true;
    --under_way_;
    return absl::OkStatus();
  }
  bool were_together() const { return were_together_; }

 private:
  static constexpr std::chrono::seconds kLongEnough{1};
  std::atomic<int> under_way_{0};
  std::atomic<bool> is_first_over_{false}, were_together_{false};
};

TEST(ComputeServiceTest, PromotesOnceAtATime) {
  SlowNode node;
  ComputeService service(&node);
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const auto server = builder.BuildAndStart();
  const auto stub = v1::ComputeService::NewStub(
      grpc::CreateChannel("127.0.0.1:" + std::to_string(port), grpc::InsecureChannelCredentials()));
  const auto promote = [&stub] {
    grpc::ClientContext context;
    v1::PromoteResponse response;
    return stub->Promote(&context, {}, &response).ok();
  };
  std::future<bool> first = std::async(std::launch::async, promote);
  std::future<bool> second = std::async(std::launch::async, promote);
  EXPECT_TRUE(first.get());
  EXPECT_TRUE(second.get());
  EXPECT_FALSE(node.were_together());
}

}  // namespace
}  // namespace sextant::server
