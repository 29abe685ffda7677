// See mysql_connection.h.
#include "frontend/mysql/mysql_connection.h"

#include <netinet/tcp.h>
#include <openssl/rand.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "frontend/event_loop.h"
#include "frontend/offload.h"
#include "frontend/peer_watch.h"

namespace sextant::frontend {

namespace net = boost::asio;

namespace {

// Read at once: little while nothing is known of what comes, for thousands are idle here.
constexpr size_t kSmallRead = 1024, kLargeRead = 256 << 10;
// The answers to the statements of one text are collected up to this size.
constexpr size_t kMaxUnsentBytes = 64 << 10;
constexpr size_t kMaxLoginBytes = 64 << 10;
// For a client that still sends what was refused, so that it sees why.
constexpr auto kDrainTime = std::chrono::seconds(2);

std::string NewScramble() {
  std::string bytes(20, '\0');
  SEXTANT_CHECK(RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()),
                           static_cast<int>(bytes.size())) == 1)
      << "no random numbers";
  // Clients take them for text.
  for (char& byte : bytes) byte = static_cast<char>('!' + static_cast<unsigned char>(byte) % 94);
  return bytes;
}

// A client whose machine is gone says nothing: it is asked after a minute, and let go after half a
// minute more.
void KeepAlive(int socket) {
  const std::pair<int, int> options[] = {{TCP_KEEPIDLE, 60}, {TCP_KEEPINTVL, 10}, {TCP_KEEPCNT, 3}};
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  for (const auto& [name, value] : options) {
    ::setsockopt(socket, IPPROTO_TCP, name, &value, sizeof value);
  }
}

std::string ErrorPacket(const mysql::MysqlError& error, uint8_t number) {
  mysql::PacketWriter out(number);
  mysql::AppendError(error, out.Begin());
  out.End();
  return out.Take();
}

}  // namespace

MysqlConnection::MysqlConnection(net::ip::tcp::socket socket, MysqlShared* shared)
    : shared_(*shared), socket_(std::move(socket)) {
  std::lock_guard lock(shared_.mutex);
  shared_.connections.insert(this);
}

MysqlConnection::~MysqlConnection() {
  std::lock_guard lock(shared_.mutex);
  shared_.connections.erase(this);
}

void MysqlConnection::EndLate(MysqlShared* shared) {
  const Clock::time_point now = Clock::now();
  std::vector<std::shared_ptr<MysqlConnection>> late;  // released without the lock
  {
    std::lock_guard lock(shared->mutex);
    for (MysqlConnection* connection : shared->connections) {
      if (connection->deadline_.load() > now) continue;
      if (auto held = connection->weak_from_this().lock()) late.push_back(std::move(held));
    }
  }
  for (const auto& connection : late) connection->Abort();
}

void MysqlConnection::Start() {
  Error ignored;
  socket_.set_option(net::ip::tcp::no_delay(true), ignored);
  KeepAlive(socket_.native_handle());
  Greet();
}

void MysqlConnection::Greet() {
  const size_t most = shared_.options.limits.max_connections;
  if (Connections() > most) {
    const mysql::MysqlError error{
        .number = 1040,
        .state = "",
        .message = Text("Too many connections: ", most, " are open; close some, then retry")};
    return Write(ErrorPacket(error, 0), [self = shared_from_this()](bool) { self->Leave(); });
  }
  login_ =
      std::make_unique<mysql::LoginDialog>(shared_.options.authenticator, shared_.sessions->NewId(),
                                           NewScramble(), shared_.options.tls != nullptr);
  Write(login_->Greeting(), [self = shared_from_this()](bool is_written) {
    if (!is_written) return;
    self->Limit(self->shared_.options.limits.login);
    self->ReadMore();
  });
}

// --- Packets

void MysqlConnection::ReadMore() {
  if (is_leaving_) return Drain();
  std::optional<mysql::MysqlError> refusal;
  if (TakePacket(&refusal)) return login_ != nullptr ? OnLogin() : OnCommand();
  if (refusal.has_value()) {
    is_idle_ = false;
    return Write(ErrorPacket(*refusal, number_ + 1),
                 [self = shared_from_this()](bool) { self->Leave(); });
  }
  // Until TLS may have begun, nothing is read beyond the packet.
  const size_t wanted = part_left_ > 0 ? part_left_ : mysql::kHeaderBytes - received_.size();
  const size_t size = login_ != nullptr ? wanted : std::clamp(wanted, kSmallRead, kLargeRead);
  const size_t before = received_.size();
  received_.resize(before + size);
  const auto buffer = net::buffer(received_.data() + before, size);
  auto done = [self = shared_from_this(), before](Error error, size_t bytes) {
    self->received_.resize(before + bytes);
    self->OnRead(error, bytes);
  };
  if (tls_ != nullptr) {
    tls_->async_read_some(buffer, std::move(done));
  } else {
    socket_.async_read_some(buffer, std::move(done));
  }
}

void MysqlConnection::OnRead(Error error, size_t bytes) {
  if (error || bytes == 0) {  // the socket closes with this object
    if (session_ != nullptr) session_->Release();
    return;
  }
  if (login_ == nullptr && !is_leaving_ && packet_memory_.bytes() == 0 &&
      received_.size() == bytes) {
    Limit(shared_.options.limits.read);  // it has begun
  }
  ReadMore();
}

bool MysqlConnection::TakePacket(std::optional<mysql::MysqlError>* error) {
  for (;;) {
    const size_t taken = std::min(part_left_, received_.size());
    packet_.append(received_, 0, taken);
    received_.erase(0, taken);
    part_left_ -= taken;
    if (part_left_ > 0) return false;
    if (std::exchange(is_last_part_, false)) return true;
    if (received_.size() < mysql::kHeaderBytes) return false;
    *error = BeginPart();
    if (error->has_value()) return false;
  }
}

// Takes a header off received_. A packet is refused by its announced size, before it is read.
std::optional<mysql::MysqlError> MysqlConnection::BeginPart() {
  mysql::PacketReader header(received_);
  part_left_ = header.Integer(3);
  number_ = header.Integer(1);
  received_.erase(0, mysql::kHeaderBytes);
  is_last_part_ = part_left_ < mysql::kMaxPartBytes;
  const size_t size = packet_.size() + part_left_;
  const size_t most = login_ != nullptr ? kMaxLoginBytes : shared_.options.limits.max_packet_bytes;
  if (size > most) {
    return mysql::MysqlError{
        .number = 1153,
        .state = "08S01",
        .message = Text("a packet has at most ", most, " bytes",
                        login_ != nullptr ? " during the login"
                                          : " (max_allowed_packet): split the statement")};
  }
  if (login_ != nullptr) return std::nullopt;
  if (const absl::Status reserved = packet_memory_.Resize(size); !reserved.ok()) {
    return mysql::ErrorOfText(reserved);
  }
  packet_.reserve(is_last_part_ ? size : most);  // so that it is never copied
  return std::nullopt;
}

void MysqlConnection::Write(std::string bytes, Written written) {
  net::dispatch(socket_.get_executor(), [self = shared_from_this(), bytes = std::move(bytes),
                                         written = std::move(written)]() mutable {
    self->WriteNow(std::move(bytes), std::move(written));
  });
}

void MysqlConnection::WriteNow(std::string bytes, Written written) {
  // Most answers find room at once.
  size_t sent = 0;
  if (tls_ == nullptr) {
    const ssize_t size =
        ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    sent = static_cast<size_t>(std::max<ssize_t>(size, 0));
    if (sent == bytes.size()) return written(true);
  }
  sending_ = std::move(bytes);
  Limit(shared_.options.limits.write);
  auto done = [self = shared_from_this(), written = std::move(written)](Error error, size_t) {
    self->deadline_ = Clock::time_point::max();
    std::string().swap(self->sending_);
    written(!error);
  };
  const auto rest = net::buffer(sending_) + sent;
  if (tls_ != nullptr) {
    net::async_write(*tls_, rest, std::move(done));
  } else {
    net::async_write(socket_, rest, std::move(done));
  }
}

// --- Login

void MysqlConnection::OnLogin() {
  using Step = mysql::LoginDialog::Step;
  const Step step = login_->Take(packet_, number_);
  packet_.clear();
  if (step == Step::kStartTls) return StartTls();
  Write(login_->TakeOutput(), [self = shared_from_this(), this, step](bool is_written) {
    if (!is_written) return;
    if (step == Step::kRefused) return Leave();
    if (step == Step::kReadMore) {
      Limit(shared_.options.limits.login);
      return ReadMore();
    }
    OpenSession();
    AwaitCommand();
  });
}

void MysqlConnection::OpenSession() {
  conversation_.emplace(mysql::Session{.user = login_->user()}, login_->takes_many());
  SetSession(shared_.sessions->Open({.id = login_->connection_id(),
                                     .address = PeerOf(socket_),
                                     .protocol = sql::Protocol::kMysql,
                                     .login = login_->login()}));
  login_ = nullptr;
  session_->SetEvents({.ended = [weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      net::post(self->socket_.get_executor(), [self] { self->CheckClosed(); });
    }
  }});
  CheckClosed();  // the user may have been revoked since the login
}

// A statement that runs is answered first.
void MysqlConnection::CheckClosed() {
  if (is_leaving_) return;
  why_closed_ = session_->why_closed();
  if (is_idle_ && !why_closed_.ok()) LeaveClosed();
}

// Says why as if it were the answer to the next command, which may be on its way.
void MysqlConnection::LeaveClosed() {
  is_leaving_ = true;
  Write(ErrorPacket(mysql::ClosedError(why_closed_), 1),
        [self = shared_from_this()](bool) { self->Leave(); });
}

void MysqlConnection::StartTls() {
  if (tls_ != nullptr) return;  // asked for twice: no client does
  tls_context_ = shared_.options.tls();
  tls_ = std::make_unique<net::ssl::stream<net::ip::tcp::socket&>>(socket_, *tls_context_);
  tls_->async_handshake(net::ssl::stream_base::server, [self = shared_from_this()](Error error) {
    if (!error) self->ReadMore();
  });
}

// --- Commands

void MysqlConnection::AwaitCommand() {
  if (received_.capacity() > 2 * kSmallRead) received_.shrink_to_fit();
  if (!why_closed_.ok()) return LeaveClosed();
  is_idle_ = true;
  if (received_.empty()) {
    Limit(shared_.options.limits.idle);
    return ReadMore();
  }
  // A client that sends ahead: its next command is no part of this one's call.
  Limit(shared_.options.limits.read);
  net::post(socket_.get_executor(), [self = shared_from_this()] { self->ReadMore(); });
}

void MysqlConnection::OnCommand() {
  is_idle_ = false;
  deadline_ = Clock::time_point::max();
  is_busy_ = true;
  OffloadIfLarge(conversation_->WorkOf(packet_), [this, self = shared_from_this()] {
    conversation_->Begin(packet_, number_ + 1, [this] {
      const auto uptime =
          std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - shared_.start);
      return Text("Uptime: ", uptime.count(), "  Connections: ", Connections());
    });
    std::string().swap(packet_);
    packet_memory_.Set(0);
    RunNext();
  });
  WatchClient();
}

size_t MysqlConnection::Connections() const {
  std::lock_guard lock(shared_.mutex);
  return shared_.connections.size();
}

void MysqlConnection::Send(sql::Response response, std::function<void(bool)> sent) {
  const bool has_more = statements().has_more();
  const bool goes_on = statements().Take(response);
  const bool is_due =
      !response.is_last || (has_more && conversation_->output_bytes() > kMaxUnsentBytes);
  if (!goes_on || !is_due) return sent(goes_on);
  Write(conversation_->TakeOutput(),
        [this, self = shared_from_this(), sent = std::move(sent)](bool is_written) {
          if (!is_written) is_gone_ = true;
          sent(is_written);
        });
}

void MysqlConnection::OnAllRun() {
  if (is_gone_) return;  // the connection ends with its last callback
  const bool is_over = conversation_->is_over();
  is_busy_ = false;
  Write(conversation_->TakeOutput(), [self = shared_from_this(), is_over](bool is_written) {
    if (!is_written || is_over) {
      self->session_->Release();
      return self->Leave();
    }
    self->AwaitCommand();
  });
}

void MysqlConnection::Abort() {
  is_gone_ = true;
  net::dispatch(socket_.get_executor(), [self = shared_from_this()] {
    Error ignored;
    self->socket_.close(ignored);
  });
}

// While SQL runs: whoever leaves wants no answer.
void MysqlConnection::WatchClient() {
  if (is_watching_ || !is_busy_) return;
  is_watching_ = true;
  WatchPeer(
      &socket_, [this] { return is_busy_.load(); },
      [this, self = shared_from_this()](bool is_gone) {
        is_watching_ = false;
        if (is_gone) GiveUp();
      });
}

void MysqlConnection::Leave() {
  Error ignored;
  socket_.shutdown(net::ip::tcp::socket::shutdown_send, ignored);
  Limit(kDrainTime);
  if (!is_idle_) Drain();  // else a read is under way, which goes on so
}

// Closing while something comes in would take the answer away from the client.
void MysqlConnection::Drain() {
  received_.resize(kSmallRead);
  socket_.async_read_some(net::buffer(received_), [self = shared_from_this()](Error error, size_t) {
    if (!error) self->Drain();
  });
}

}  // namespace sextant::frontend
