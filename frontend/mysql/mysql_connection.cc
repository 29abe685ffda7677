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
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/event_loop.h"
#include "frontend/offload.h"

namespace sextant::frontend {

namespace net = boost::asio;

namespace {

// Read at once: little while nothing is known of what comes, for thousands are idle here.
constexpr size_t kSmallRead = 1024, kLargeRead = 256 << 10;
// The answers to the statements of one text are collected up to this size.
constexpr size_t kMaxUnsentBytes = 64 << 10;
constexpr size_t kMaxLoginBytes = 64 << 10;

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

absl::StatusOr<std::unique_ptr<Server>> StartMysqlServer(const std::string& listen,
                                                         const MysqlOptions& options) {
  const auto connect = [options](Connection::Socket socket, EventLoop* loop) {
    return std::make_shared<MysqlConnection>(std::move(socket), loop, &options);
  };
  return EventLoop::Start(listen, {"MySQL", connect});
}

void MysqlConnection::Start() {
  KeepAlive(socket_.native_handle());
  if (const auto why = loop_.WhyRefused(socket_.native_handle(), options_.limits.max_connections)) {
    const mysql::MysqlError error{
        .number = 1040, .state = "", .message = "Too many connections: " + *why};
    return Write(ErrorPacket(error, 0), [this, self = shared_from_this()](bool) { Leave(); });
  }
  login_ = std::make_unique<mysql::LoginDialog>(
      [this](std::string_view name) { return Choose(name); }, options_.sessions->NewId(),
      NewScramble(), options_.tls != nullptr, is_stranger_);
  Write(login_->Greeting(), [this, self = shared_from_this()](bool is_written) {
    if (!is_written) return;
    SetTimeout(options_.limits.login);
    ReadMore();
  });
}

// --- Packets

void MysqlConnection::ReadMore() {
  if (is_leaving_) return Drain();
  std::optional<mysql::MysqlError> refusal;
  if (TakePacket(&refusal)) return is_logged_in_ ? OnCommand() : OnLogin();
  if (refusal.has_value()) {
    is_idle_ = false;
    return Write(ErrorPacket(*refusal, number_ + 1),
                 [this, self = shared_from_this()](bool) { Leave(); });
  }
  // Until TLS may have begun, nothing is read beyond the packet.
  const size_t wanted = part_left_ > 0 ? part_left_ : mysql::kHeaderBytes - received_.size();
  const size_t size = is_logged_in_ ? std::clamp(wanted, kSmallRead, kLargeRead) : wanted;
  const size_t before = received_.size();
  received_.resize(before + size);
  async_read_some(net::buffer(received_.data() + before, size),
                  [this, self = shared_from_this(), before](Error error, size_t bytes) {
                    received_.resize(before + bytes);
                    OnRead(error, bytes);
                  });
}

void MysqlConnection::OnRead(Error error, size_t bytes) {
  if (error || bytes == 0) {  // the socket closes with this object
    if (session_ != nullptr) session_->Release();
    return;
  }
  if (is_logged_in_ && !is_leaving_ && packet_memory_.bytes() == 0 && received_.size() == bytes) {
    SetTimeout(read_timeout_);  // it has begun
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
  const size_t most = is_logged_in_ ? options_.limits.max_packet_bytes : kMaxLoginBytes;
  if (size > most) {
    return mysql::MysqlError{
        .number = 1153,
        .state = "08S01",
        .message = Text(
            "a packet is limited to ", most, " bytes",
            is_logged_in_ ? " (max_allowed_packet): split the statement" : " during the login")};
  }
  if (!is_logged_in_) return std::nullopt;
  if (const absl::Status reserved = packet_memory_.Resize(size); !reserved.ok()) {
    return mysql::ErrorOfText(reserved);
  }
  packet_.reserve(is_last_part_ ? size : most);  // so that it is never copied
  return std::nullopt;
}

void MysqlConnection::Write(std::string bytes, Written written) {
  net::dispatch(get_executor(), [this, self = shared_from_this(), bytes = std::move(bytes),
                                 written = std::move(written)]() mutable {
    WriteNow(std::move(bytes), std::move(written));
  });
}

void MysqlConnection::WriteNow(std::string bytes, Written written) {
  // Most answers find room at once.
  size_t sent = 0;
  if (!has_tls()) {
    const ssize_t size =
        ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    sent = static_cast<size_t>(std::max<ssize_t>(size, 0));
    if (sent == bytes.size()) return written(true);
  }
  sending_ = std::move(bytes);
  SetTimeout(write_timeout_);
  auto done = [this, self = shared_from_this(), written = std::move(written)](Error error, size_t) {
    ClearTimeout();
    std::string().swap(sending_);
    written(!error);
  };
  net::async_write(static_cast<Connection&>(*this), net::buffer(sending_) + sent, std::move(done));
}

// --- Login

absl::StatusOr<auth::Authenticator*> MysqlConnection::Choose(std::string_view database) {
  const Database own{options_.database, options_.sessions, options_.authenticator};
  ASSIGN_OR_RETURN(database_, ChooseDatabase(own, options_.others, database));
  return database_.authenticator;
}

void MysqlConnection::OnLogin() { GoOnLogin(login_->Take(packet_, number_)); }

// Nothing of the previous user's session is left, whether or not the login succeeds.
void MysqlConnection::ChangeUser() {
  is_logged_in_ = false;
  packet_memory_.Set(0);
  replication_.reset();
  session_->SetEvents({});
  session_->Release();
  GoOnLogin(login_->ChangeUser(packet_, number_));
}

void MysqlConnection::GoOnLogin(mysql::LoginDialog::Step step) {
  using Step = mysql::LoginDialog::Step;
  std::string().swap(packet_);
  if (step == Step::kStartTls) {
    if (!has_tls()) StartTls(options_.tls.get(), [this] { ReadMore(); });  // no client asks twice
    return;
  }
  if (!login_->may_judge_again()) return AnswerLogin(step);
  database_.authenticator->ReadUsersAgain(
      [this, self = shared_from_this(), step](bool has_changed) {
        net::post(get_executor(), [this, self, step, has_changed] {
          AnswerLogin(has_changed ? login_->JudgeAgain() : step);
        });
      });
}

void MysqlConnection::AnswerLogin(mysql::LoginDialog::Step step) {
  using Step = mysql::LoginDialog::Step;
  Write(login_->TakeOutput(), [this, self = shared_from_this(), step](bool is_written) {
    if (!is_written) return;
    if (step == Step::kRefused) return Leave();
    if (step == Step::kReadMore) {
      SetTimeout(options_.limits.login);
      return ReadMore();
    }
    OpenSession();
    AwaitCommand();
  });
}

void MysqlConnection::OpenSession() {
  conversation_.emplace(mysql::Session{.user = login_->user(),
                                       .database = database_.name,
                                       .wants_found_rows = login_->wants_found_rows()},
                        login_->takes_many());
  SetSession(database_.sessions->Open({.id = login_->connection_id(),
                                       .address = peer(),
                                       .protocol = sql::Protocol::kMysql,
                                       .login = login_->login()}));
  replication_.emplace(options_.binlog, &session_->client(), &statements(),
                       login_->is_mariadb_binlog());
  is_logged_in_ = true;
  TakeTimeouts();
  session_->SetEvents({.ended = [this, weak = weak_from_this()] {
    if (const auto self = weak.lock()) {
      net::post(get_executor(), [this, self] { CheckClosed(); });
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
        [this, self = shared_from_this()](bool) { Leave(/*is_reading=*/is_idle_); });
}

// --- Commands

void MysqlConnection::AwaitCommand() {
  if (received_.capacity() > 2 * kSmallRead) received_.shrink_to_fit();
  if (!why_closed_.ok()) return LeaveClosed();
  is_idle_ = true;
  if (received_.empty()) {
    SetTimeout(idle_timeout_);
    return ReadMore();
  }
  // A client that sends ahead: its next command is no part of this one's call.
  SetTimeout(read_timeout_);
  net::post(get_executor(), [this, self = shared_from_this()] { ReadMore(); });
}

void MysqlConnection::TakeTimeouts() {
  const auto take = [this](std::string_view variable, std::chrono::milliseconds otherwise) {
    const std::optional<int64_t> seconds = statements().session().Number(variable);
    return seconds.has_value() ? std::chrono::seconds(*seconds) : otherwise;
  };
  read_timeout_ = take("net_read_timeout", options_.limits.read);
  write_timeout_ = take("net_write_timeout", options_.limits.write);
  idle_timeout_ = take("wait_timeout", options_.limits.idle);
}

void MysqlConnection::OnCommand() {
  is_idle_ = false;
  ClearTimeout();
  if (packet_.starts_with(mysql::kChangeUser)) return ChangeUser();
  is_busy_ = true;
  OffloadIfLarge(conversation_->WorkOf(packet_), [this, self = shared_from_this()] {
    if (options_.binlog != nullptr) statements().SetBinlogVolume(options_.binlog->volume().value());
    replication::Job job = replication_->Take(packet_);
    if (job != nullptr && replication_->commits_first()) {
      after_commit_ = std::exchange(job, nullptr);
      packet_ = "\3COMMIT";  // COM_QUERY
    }
    if (job == nullptr) {
      conversation_->Begin(packet_, number_ + 1, [this] {
        const auto uptime = std::chrono::duration_cast<std::chrono::seconds>(loop_.uptime());
        return Text("Uptime: ", uptime.count(), "  Connections: ", loop_.connections());
      });
    }
    std::string().swap(packet_);
    packet_memory_.Set(0);
    job != nullptr ? RunReplication(std::move(job)) : RunNext();
  });
  WatchClient();
}

void MysqlConnection::Send(sql::Response response, std::function<void(bool)> sent) {
  const bool has_more = statements().has_more();
  const bool goes_on = statements().Take(response);
  const bool is_due =
      !response.is_last || (has_more && conversation_->output_bytes() > kMaxUnsentBytes);
  if (!goes_on || !is_due) return sent(goes_on);
  TakeTimeouts();
  Write(conversation_->TakeOutput(),
        [this, self = shared_from_this(), sent = std::move(sent)](bool is_written) {
          if (!is_written) is_gone_ = true;
          sent(is_written);
        });
}

void MysqlConnection::OnAllRun() {
  constexpr size_t kKindOffset = 4;  // of a packet; 0 means OK
  std::string output = conversation_->TakeOutput();
  replication::Job job = std::exchange(after_commit_, nullptr);
  if (job != nullptr && output.size() > kKindOffset && output[kKindOffset] == '\0') {
    return RunReplication(std::move(job));
  }
  EndCommand(std::move(output), conversation_->is_over());
}

void MysqlConnection::EndCommand(std::string output, bool is_over) {
  if (is_gone_) return;  // the connection ends with its last callback
  TakeTimeouts();
  is_busy_ = false;
  Write(std::move(output), [this, self = shared_from_this(), is_over](bool is_written) {
    if (!is_written || is_over) {
      session_->Release();
      return Leave();
    }
    AwaitCommand();
  });
}

void MysqlConnection::Abort() {
  is_gone_ = true;
  Connection::Abort();
}

}  // namespace sextant::frontend
