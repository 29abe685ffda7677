// EtcdClient against a real etcd: many keys, large answers, and an answer that is lost.
#include "client/routes/etcd_client.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_format.h"
#include "client/routes/etcd.grpc.pb.h"
#include "common/base/text.h"
#include "common/rpc/status.h"
#include "tests/support/etcd_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::edge {
namespace {

// A member that passes reads and deletions on to a real etcd, and loses the answers to deletions.
class ProxyMember final : public etcdserverpb::KV::Service {
 public:
  // `after_page` runs before the answer to a read leaves.
  ProxyMember(const std::string& etcd, std::function<void()> after_page)
      : etcd_(grpc::CreateChannel(etcd, grpc::InsecureChannelCredentials())),
        after_page_(std::move(after_page)) {
    server_ = grpc::ServerBuilder()
                  .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_)
                  .RegisterService(this)
                  .BuildAndStart();
  }
  ~ProxyMember() override { server_->Shutdown(); }
  std::string address() const { return Text("127.0.0.1:", port_); }

  grpc::Status Range(grpc::ServerContext*, const etcdserverpb::RangeRequest* request,
                     etcdserverpb::RangeResponse* response) override {
    grpc::ClientContext context;
    grpc::Status status = etcd_.Range(&context, *request, response);
    after_page_();
    return status;
  }
  grpc::Status DeleteRange(grpc::ServerContext*, const etcdserverpb::DeleteRangeRequest* request,
                           etcdserverpb::DeleteRangeResponse* response) override {
    grpc::ClientContext context;
    EXPECT_TRUE(etcd_.DeleteRange(&context, *request, response).ok());
    return rpc::ToGrpc(absl::UnavailableError("the member has failed"));
  }

 private:
  etcdserverpb::KV::Stub etcd_;
  const std::function<void()> after_page_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

class EtcdClientTest : public ::testing::Test {
 protected:
  static constexpr size_t kKeys = 1001;  // two pages

  void SetUp() override {
    SKIP_WITHOUT_ETCD();
    etcd_ = std::make_unique<EtcdProcess>();
    client_ = std::make_unique<EtcdClient>(EtcdOptions{.members = {etcd_->address()}});
  }
  static std::string Key(size_t number) { return absl::StrFormat("key/%04d", number); }
  // These repeat their requests, because the disk of etcd may be busy.
  void Put(const std::string& key, const std::string& value) {
    ASSERT_TRUE(testing::Await([&] { return client_->Put(key, value).ok(); }));
  }
  static absl::StatusOr<EtcdClient::Snapshot> Read(const std::string& member) {
    absl::StatusOr<EtcdClient::Snapshot> read;
    testing::Await([&] {
      read = EtcdClient({member}).Read("key/");
      return !absl::IsDeadlineExceeded(read.status());
    });
    return read;
  }

  std::unique_ptr<EtcdProcess> etcd_;
  std::unique_ptr<EtcdClient> client_;
};

TEST_F(EtcdClientTest, ReadsAllPagesAtOneRevision) {
  for (size_t i = 0; i < kKeys; ++i) Put(Key(i), "0");
  std::atomic<int> pages = 0, compactions_left = 0;
  // Between any two pages, the first key changes and then the last one.
  const ProxyMember member(etcd_->address(), [&] {
    const std::string value = Text(++pages);
    Put(Key(0), value);
    Put(Key(kKeys - 1), value);
    if (compactions_left-- <= 0) return;
    const auto now = client_->Read("none/");
    if (now.ok()) client_->Compact(now->revision).IgnoreError();
  });
  for (const int compactions : {0, 1}) {
    compactions_left = compactions;
    const int before = pages;
    const auto read = Read(member.address());
    ASSERT_OK(read);
    EXPECT_GE(pages - before, 2);
    ASSERT_EQ(read->entries.size(), kKeys);
    for (size_t i = 0; i < kKeys; ++i) ASSERT_EQ(read->entries[i].first, Key(i));
    EXPECT_EQ(read->entries.front().second, read->entries.back().second);
  }
}

// gRPC's default limit for an answer is 4 MiB.
TEST_F(EtcdClientTest, ReadsAndWatchesAnswersOfAnySize) {
  constexpr size_t kLarge = 6;
  const auto empty = Read(etcd_->address());
  ASSERT_OK(empty);
  for (size_t i = 0; i < kLarge; ++i) Put(Key(i), std::string(1 << 20, 'x'));
  const auto read = Read(etcd_->address());
  ASSERT_OK(read);
  EXPECT_EQ(read->entries.size(), kLarge);

  bool has_last = false;
  const absl::Status end =
      client_->Watch("key/", empty->revision, [&](const auto& changes, int64_t) {
        has_last = has_last || (!changes.empty() && changes.back().key == Key(kLarge - 1));
        if (has_last) client_->CancelWatch();
      });
  EXPECT_TRUE(has_last) << end;
}

TEST_F(EtcdClientTest, ARemovalWhoseAnswerIsLostHasFoundTheKey) {
  Put(Key(0), "0");
  const ProxyMember member(etcd_->address(), [] {});
  EtcdClient client({member.address(), etcd_->address()});
  const absl::StatusOr<bool> first = client.Remove(Key(0));
  ASSERT_OK(first);
  EXPECT_TRUE(*first);
  const absl::StatusOr<bool> second = client.Remove(Key(0));
  ASSERT_OK(second);
  EXPECT_FALSE(*second);
}

}  // namespace
}  // namespace sextant::edge
