// Connections of frames by TLS: what they carry, who is refused and why, and how they end.
#include "common/rpc/tls_context.h"

#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <thread>

#include "common/auth/certificate.h"
#include "common/channel/loop.h"
#include "common/run/outcome.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::rpc {
namespace {

using channel::Connection;
using channel::Frame;
using channel::FrameKind;
using channel::TlsEnd;
using ::sextant::testing::Await;
using ::sextant::testing::StatusIs;
using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr auto kRefused = absl::StatusCode::kUnauthenticated;

std::shared_ptr<const std::string> Bytes(std::string bytes) {
  return std::make_shared<const std::string>(std::move(bytes));
}

// One end of a connection: says hello and remembers what it hears.
class End {
 public:
  End(channel::Loop* loop, std::unique_ptr<TlsEnd> tls, int fd, absl::Duration hello_within) {
    connection_ = loop->Add(fd, {.peer = "the peer", .hello_within = hello_within},
                            {[this](Connection* connection, const Frame& frame) {
                               if (frame.kind == FrameKind::kHello) {
                                 is_certain_ = connection->has_certificate();
                               }
                               bytes_ += frame.payload.size();
                               sum_ = Sum(sum_, frame.payload);
                               ++frames_;
                               return absl::OkStatus();
                             },
                             [this](const absl::Status& why) {
                               end_.Set(why);
                               is_over_ = true;
                             }},
                            std::move(tls));
  }
  ~End() {
    connection_->End(absl::CancelledError("the test is over"));
    EXPECT_TRUE(Await([this] { return is_over_.load(); }));
  }
  static uint64_t Sum(uint64_t sum, std::string_view bytes) {
    return sum * 31 + std::hash<std::string_view>()(bytes);
  }
  void Hello() { connection_->Send(FrameKind::kHello, Bytes("")); }
  Connection* operator->() { return connection_.get(); }
  absl::Status Why() { return end_.Take(); }

  std::atomic<bool> is_certain_{false}, is_over_{false};
  std::atomic<int> frames_{0};
  uint64_t bytes_ = 0, sum_ = 0;

 private:
  const run::Outcome<absl::Status> end_;
  std::shared_ptr<Connection> connection_;
};

class TlsContextTest : public ::testing::Test {
 protected:
  TlsContextTest() {
    for (const std::string& dir : {dir_, others_}) {
      EXPECT_OK(auth::MakeAuthority(dir));
      EXPECT_OK(auth::MakeCertificate(dir, "node", {"10.0.0.1", "writer.example"}));
    }
    own_ = Tls(Files(dir_));
  }

  static TlsFiles Files(const std::string& dir, const std::string& ca_dir = "") {
    return {.cert = dir + "/node.pem",
            .key = dir + "/node.pem",
            .ca = (ca_dir.empty() ? dir : ca_dir) + "/ca.pem"};
  }
  static std::shared_ptr<TlsContext> Tls(const TlsFiles& files) {
    auto tls = TlsContext::Make(files);
    EXPECT_OK(tls);
    return *std::move(tls);
  }
  // Null: that end is plain.
  void Connect(std::unique_ptr<TlsEnd> client, std::unique_ptr<TlsEnd> server,
               absl::Duration hello_within = absl::Minutes(1)) {
    int pair[2];
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    server_ = std::make_unique<End>(&server_loop_, std::move(server), pair[0], hello_within);
    client_ = std::make_unique<End>(&client_loop_, std::move(client), pair[1], hello_within);
    client_->Hello();
  }
  // The server's end alone, and a socket to play the client on.
  int ConnectByHand(absl::Duration hello_within = absl::Minutes(1)) {
    int pair[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    server_ = std::make_unique<End>(&server_loop_, own_->Accept(true), pair[0], hello_within);
    return pair[1];
  }

  const testing::TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/own", others_ = folder_.path() + "/others";
  const std::string at_ = "10.0.0.1:7001";
  std::shared_ptr<TlsContext> own_;
  channel::Loop client_loop_, server_loop_;
  std::unique_ptr<End> client_, server_;
};

TEST_F(TlsContextTest, CarriesFramesOfAllSizesBothWaysAtOnce) {
  Connect(own_->Connect(at_), own_->Accept(/*needs_certificate=*/true));
  ASSERT_TRUE(Await([&] { return server_->frames_ == 1; }));
  EXPECT_TRUE(server_->is_certain_);
  server_->Hello();
  uint64_t sum = End::Sum(0, "");
  std::vector<std::shared_ptr<const std::string>> payloads;
  for (const size_t size : {0, 1, 16'379, 16'384, 100'000, 5'000'000, 12}) {
    for (int i = 0; i < 4; ++i) {
      payloads.push_back(Bytes(std::string(size, static_cast<char>('a' + i))));
      sum = End::Sum(sum, *payloads.back());
    }
  }
  const auto send = [&](End* end) {
    for (const auto& payload : payloads) {
      // As much waits as a connection takes.
      run::Outcome<bool> sent;
      (*end)->Send(FrameKind::kBatch, payload, [sent](bool is_sent) { sent.Set(is_sent); });
      EXPECT_TRUE(sent.Take());
    }
  };
  std::thread other([&] { send(client_.get()); });
  send(server_.get());
  other.join();
  const int count = 1 + static_cast<int>(payloads.size());
  ASSERT_TRUE(Await([&] { return client_->frames_ == count && server_->frames_ == count; }));
  EXPECT_EQ(client_->sum_, sum);
  EXPECT_EQ(server_->sum_, sum);
  (*client_)->End(absl::CancelledError("enough"));
  EXPECT_THAT(server_->Why(),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("the peer ended the connection")));
}

// Keeps a loop's thread busy for as long as it lives.
class Pause {
 public:
  explicit Pause(channel::Loop* loop) {
    int pair[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair), 0);
    const run::Outcome<bool> begun;
    loop->Add(pair[0], {}, {.on_end = [begun, over = over_](const absl::Status& /*why*/) {
                begun.Set(true);
                over.Take();
              }});
    ::close(pair[1]);
    begun.Take();
  }
  ~Pause() { over_.Set(true); }
  Pause(const Pause&) = delete;

 private:
  const run::Outcome<bool> over_;
};

TEST_F(TlsContextTest, ASenderHearsOfItsFrameWhenAReadSendsTheLastBytes) {
  Connect(own_->Connect(at_), own_->Accept(/*needs_certificate=*/true));
  server_->Hello();
  ASSERT_TRUE(Await([&] { return server_->frames_ == 1 && client_->frames_ == 1; }));
  const auto left = std::make_shared<std::atomic<int>>(0);
  int offered = 0;
  {
    const Pause client_pause(&client_loop_);
    for (const Pause server_pause(&server_loop_); *left == offered; ++offered) {
      (*client_)->Send(FrameKind::kBatch, Bytes(std::string(1000, 'x')),
                       [left](bool has_left) { *left += has_left ? 1 : 0; });
    }
    ASSERT_TRUE(Await([&] { return server_->frames_ == offered; }));
    (*server_)->Send(FrameKind::kBatch, Bytes("answer"));
    (*client_)->ReadHere(absl::Minutes(1), [&] { return client_->frames_ == 2; });
    ASSERT_TRUE(Await([&] { return server_->frames_ == offered + 1; }));
  }
  EXPECT_TRUE(Await([&] { return *left == offered; }));
}

TEST_F(TlsContextTest, RefusesWhomGrpcRefuses) {
  const auto stranger = Tls(Files(others_));
  const auto pretender = Tls(Files(others_, dir_));  // trusts this authority, and is not of it
  const auto user = Tls({.ca = dir_ + "/ca.pem"});
  ASSERT_OK(auth::MakeCertificate(dir_, "late", {"10.0.0.1"}, -absl::Minutes(1)));
  const std::string late_file = dir_ + "/late.pem";
  const auto late = Tls({.cert = late_file, .key = late_file, .ca = dir_ + "/ca.pem"});

  Connect(own_->Connect(at_), stranger->Accept(false));
  EXPECT_THAT(client_->Why(), StatusIs(kRefused, HasSubstr("its certificate is refused")));
  EXPECT_THAT(server_->Why(), StatusIs(kRefused, HasSubstr("unknown ca")));
  Connect(own_->Connect(at_), late->Accept(false));
  EXPECT_THAT(client_->Why(), StatusIs(kRefused, HasSubstr("certificate has expired")));
  Connect(own_->Connect("10.0.0.2:7001"), own_->Accept(false));
  EXPECT_THAT(client_->Why(), StatusIs(kRefused, HasSubstr("IP address mismatch")));
  for (const char* name : {"reader.example:7001", ":7001", "example:7001"}) {
    Connect(own_->Connect(name), own_->Accept(false));
    EXPECT_THAT(client_->Why(), StatusIs(kRefused, HasSubstr("hostname mismatch"))) << name;
  }

  for (const bool needs_certificate : {false, true}) {
    for (const auto& other : {pretender, late}) {
      Connect(other->Connect(at_), own_->Accept(needs_certificate));
      EXPECT_THAT(server_->Why(), StatusIs(kRefused, HasSubstr("its certificate is refused")));
      EXPECT_THAT(client_->Why(), StatusIs(kRefused, HasSubstr("TLS fails")));
    }
  }
  Connect(user->Connect(at_), own_->Accept(true));
  EXPECT_THAT(server_->Why(), StatusIs(kRefused, HasSubstr("did not return a certificate")));
  Connect(user->Connect("writer.example:7001"), own_->Accept(false));
  ASSERT_TRUE(Await([&] { return server_->frames_ == 1; }));
  EXPECT_FALSE(server_->is_certain_);
}

TEST_F(TlsContextTest, NeitherSideGoesOnWithoutTls) {
  Connect(nullptr, own_->Accept(false));
  EXPECT_THAT(server_->Why(), StatusIs(kRefused, HasSubstr("does not speak TLS")));
  EXPECT_FALSE(client_->Why().ok());
  EXPECT_EQ(server_->frames_, 0);
  Connect(own_->Connect(at_), nullptr);
  EXPECT_TRUE(absl::IsInvalidArgument(server_->Why()));
  EXPECT_THAT(client_->Why(), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(server_->frames_, 0);
}

TEST_F(TlsContextTest, EndsWithPeersThatStopHalfway) {
  const std::string first(own_->Connect(at_)->outgoing());
  const auto say = [](int fd, std::string_view bytes) {
    EXPECT_EQ(::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL), bytes.size());
  };
  for (const size_t part : {size_t{1}, first.size() / 2, first.size()}) {
    const int silent = ConnectByHand(/*hello_within=*/absl::ZeroDuration());
    say(silent, std::string_view(first).substr(0, part));
    EXPECT_THAT(server_->Why(), StatusIs(absl::StatusCode::kDeadlineExceeded));
    ::close(silent);
    const int gone = ConnectByHand();
    say(gone, std::string_view(first).substr(0, part));
    ::shutdown(gone, SHUT_WR);
    EXPECT_THAT(server_->Why(), StatusIs(absl::StatusCode::kUnavailable, HasSubstr("was cut off")));
    ::close(gone);
  }
  const int garbled = ConnectByHand();
  say(garbled, std::string_view("\xd7\x16\x03\x01\0\x05hello", 11));
  EXPECT_THAT(server_->Why(), StatusIs(kRefused, HasSubstr("TLS fails")));
  ::close(garbled);
}

TEST_F(TlsContextTest, UsesARenewedCertificateWithoutARestart) {
  const std::string at = "10.0.0.9:7001";
  const auto is_taken = [&](const std::string& address) {
    Connect(own_->Connect(address), own_->Accept(true));
    EXPECT_TRUE(Await([&] { return server_->frames_ == 1 || client_->is_over_; }));
    return server_->frames_ == 1;
  };
  EXPECT_FALSE(is_taken(at));
  // What was in the file before goes on.
  std::ofstream(dir_ + "/node.pem") << "half a file";
  const Instant changed = run::Now();
  EXPECT_TRUE(Await([&] { return run::Now() - changed > absl::Seconds(1); }));
  EXPECT_TRUE(is_taken(at_));
  ASSERT_OK(auth::MakeCertificate(dir_, "node", {"10.0.0.9"}));
  EXPECT_TRUE(Await([&] { return is_taken(at); }));
}

// Counts messages in which the other end changes its key.
void CountKeys(int is_written, int, int type, const void* bytes, size_t size, SSL*, void* count) {
  constexpr char kKeyUpdate = SSL3_MT_KEY_UPDATE;
  if (is_written == 0 && type == SSL3_RT_HANDSHAKE && size > 0 &&
      *static_cast<const char*>(bytes) == kKeyUpdate) {
    ++*static_cast<int*>(count);
  }
}

TEST_F(TlsContextTest, ChangesKeysAsItGoesOn) {
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_method()),
                                                                  &SSL_CTX_free);
  const std::string file = dir_ + "/node.pem";
  ASSERT_EQ(SSL_CTX_use_certificate_file(context.get(), file.c_str(), SSL_FILETYPE_PEM), 1);
  ASSERT_EQ(SSL_CTX_use_PrivateKey_file(context.get(), file.c_str(), SSL_FILETYPE_PEM), 1);
  SSL* const receiver = SSL_new(context.get());
  SSL_set_accept_state(receiver);
  int keys = 0;
  SSL_set_msg_callback(receiver, &CountKeys);
  SSL_set_msg_callback_arg(receiver, &keys);
  const auto client = own_->Connect(at_), server = std::make_unique<TlsEnd>(receiver);
  std::string to(1 << 20, '\0');
  const auto carry = [&to](TlsEnd* from, TlsEnd* receiver) {
    const std::string bytes(from->outgoing());
    from->Sent(bytes.size());
    const auto read = receiver->Decrypt(bytes, to.data());
    EXPECT_OK(read);
    return read.value_or(0);
  };
  while (!server->is_open()) {
    carry(client.get(), server.get());
    carry(server.get(), client.get());
  }
  const std::string record(16 << 10, 'x');
  for (int i = 0; i < 10'000; ++i) {
    client->Encrypt(record);
    ASSERT_EQ(carry(client.get(), server.get()), record.size());
  }
  EXPECT_EQ(keys, 2);
}

}  // namespace
}  // namespace sextant::rpc
