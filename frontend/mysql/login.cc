// See login.h.
#include "frontend/mysql/login.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "frontend/database_user.h"
#include "frontend/dialect/tokens.h"
#include "frontend/dialect/variables.h"
#include "frontend/stranger.h"

namespace sextant::mysql {
namespace {

enum Capability : uint32_t {
  kLongPassword = 1 << 0,
  kFoundRows = 1 << 1,
  kLongFlag = 1 << 2,
  kConnectWithDatabase = 1 << 3,
  kProtocol41 = 1 << 9,
  kTls = 1 << 11,
  kTransactions = 1 << 13,
  kSecureConnection = 1 << 15,
  kMultiStatements = 1 << 16,
  kMultiResults = 1 << 17,
  kPreparedMultiResults = 1 << 18,
  kPluginAuth = 1 << 19,
  kConnectAttributes = 1 << 20,
  kReplyWithLength = 1 << 21,
};
constexpr uint32_t kOffered = kLongPassword | kFoundRows | kLongFlag | kConnectWithDatabase |
                              kProtocol41 | kTransactions | kSecureConnection | kMultiStatements |
                              kMultiResults | kPreparedMultiResults | kPluginAuth |
                              kConnectAttributes | kReplyWithLength;

constexpr char kNative[] = "mysql_native_password";
constexpr char kSha2[] = "caching_sha2_password";
constexpr uint8_t kUtf8Collation = 45;
constexpr size_t kSslRequestBytes = 32;

// Character sets whose letters may end in a backslash or a quote: what their clients escape could
// be read as something else. By their collations' numbers.
constexpr uint8_t kUnsafeCollations[] = {1, 13, 28, 84, 87, 88, 95, 96, 248, 249, 250};

}  // namespace

LoginDialog::LoginDialog(ChooseDatabase choose, uint32_t connection_id, std::string scramble,
                         bool has_tls, bool is_stranger)
    : choose_(std::move(choose)),
      connection_id_(connection_id),
      scramble_(std::move(scramble)),
      has_tls_(has_tls),
      is_stranger_(is_stranger) {}

std::string LoginDialog::Greeting() {
  constexpr size_t kFirstPart = 8;
  const uint32_t offered = has_tls_ ? kOffered | kTls : kOffered;
  std::string* const packet = out_.Begin();
  packet->push_back(10);
  packet->append(kServerVersion).push_back('\0');
  AppendInteger(connection_id_, 4, packet);
  packet->append(scramble_, 0, kFirstPart).push_back('\0');
  AppendInteger(offered & 0xffff, 2, packet);
  AppendInteger(kUtf8Collation, 1, packet);
  AppendInteger(2, 2, packet);  // autocommit
  AppendInteger(offered >> 16, 2, packet);
  AppendInteger(scramble_.size() + 1, 1, packet);
  packet->append(10, '\0');
  packet->append(scramble_, kFirstPart).push_back('\0');
  packet->append(kNative).push_back('\0');
  out_.End();
  return out_.Take();
}

bool LoginDialog::takes_many() const { return (capabilities_ & kMultiStatements) != 0; }
bool LoginDialog::wants_found_rows() const { return (capabilities_ & kFoundRows) != 0; }

LoginDialog::Step LoginDialog::Take(std::string_view bytes, uint8_t number) {
  out_ = PacketWriter(number + 1);
  if (has_switched_) return Judge(bytes);
  PacketReader packet(bytes);
  capabilities_ = packet.Integer(4);
  packet.Integer(4);  // the largest packet that it takes
  const auto collation = static_cast<uint8_t>(packet.Integer(1));
  packet.Bytes(23);
  if (packet.is_short() || (capabilities_ & kProtocol41) == 0) {
    return Refuse({.number = 1043,
                   .state = "08S01",
                   .message = "the login does not use the MySQL 4.1+ protocol"});
  }
  if ((capabilities_ & kTls) != 0 && bytes.size() == kSslRequestBytes && !is_encrypted_) {
    is_encrypted_ = has_tls_;
    if (has_tls_) return Step::kStartTls;
    return Refuse({.number = 1043, .state = "08S01", .message = "this server has no TLS"});
  }
  if (has_tls_ && !is_encrypted_) {
    return Refuse({.number = 3159,
                   .state = "HY000",
                   .message = "this server requires TLS: enable TLS in your client"});
  }
  user_ = packet.TextToNul();
  std::string reply;
  if ((capabilities_ & kReplyWithLength) != 0) {
    reply = packet.Text();
  } else if ((capabilities_ & kSecureConnection) != 0) {
    reply = packet.Bytes(packet.Integer(1));
  } else {
    reply = packet.TextToNul();
  }
  const std::string_view database =
      (capabilities_ & kConnectWithDatabase) != 0 && !packet.AtEnd() ? packet.TextToNul() : "";
  method_ = kNative;
  if ((capabilities_ & kPluginAuth) != 0 && !packet.AtEnd()) method_ = packet.TextToNul();
  if (packet.is_short()) {
    return Refuse({.number = 1043, .state = "08S01", .message = "the login's packet is too short"});
  }
  const std::string_view attributes = packet.Rest();
  is_mariadb_binlog_ = attributes.find("mysqlbinlog") != std::string_view::npos &&
                       attributes.find("libmariadb") != std::string_view::npos;
  return Admit(database, collation, reply);
}

LoginDialog::Step LoginDialog::ChangeUser(std::string_view command, uint8_t number) {
  out_ = PacketWriter(number + 1);
  has_switched_ = false;
  PacketReader packet(command.substr(1));
  user_ = packet.TextToNul();
  const std::string_view reply = (capabilities_ & kSecureConnection) != 0
                                     ? packet.Bytes(packet.Integer(1))
                                     : packet.TextToNul();
  const std::string_view database = packet.TextToNul();
  const uint16_t collation = packet.AtEnd() ? kUtf8Collation : packet.Integer(2);
  method_ = (capabilities_ & kPluginAuth) != 0 && !packet.AtEnd() ? packet.TextToNul() : kNative;
  if (packet.is_short()) {
    return Refuse({.number = 1043, .state = "08S01", .message = "the login's packet is too short"});
  }
  return Admit(database, collation, reply);
}

LoginDialog::Step LoginDialog::Admit(std::string_view database, uint16_t collation,
                                     std::string_view reply) {
  if (std::find(std::begin(kUnsafeCollations), std::end(kUnsafeCollations), collation) !=
      std::end(kUnsafeCollations)) {
    return Refuse({.number = 1115,
                   .state = "42000",
                   .message = "connect with the character set utf8mb4: text is always UTF-8"});
  }
  // Libraries that read only the catalog log in to it, and name its tables in full.
  if (Upper(database) == "INFORMATION_SCHEMA") database = {};
  const std::string in_user = frontend::TakeDatabaseOfUser(&user_);
  if (!in_user.empty() && !database.empty() && Upper(database) != Upper(in_user)) {
    return Refuse({.number = 1049,
                   .state = "42000",
                   .message = Text("Unknown database '", database, "': the user names ", in_user)});
  }
  const absl::StatusOr<auth::Authenticator*> chosen = choose_(in_user.empty() ? database : in_user);
  if (!chosen.ok()) {
    return Refuse({.number = 1049, .state = "42000", .message = Text(chosen.status().message())});
  }
  authenticator_ = *chosen;
  return Judge(reply);
}

LoginDialog::Step LoginDialog::Judge(std::string_view reply) {
  const bool is_sha2 = method_ == kSha2;
  absl::StatusOr<auth::Login> login = auth::Login();
  if (authenticator_ != nullptr && !authenticator_->IsLoginRequired()) {
    login = authenticator_->WithoutLogin();
  } else if (authenticator_ != nullptr) {
    // The client has not replied to this greeting, or by a method that is not known here.
    if (!has_switched_ && (reply.empty() || (!is_sha2 && method_ != kNative))) {
      has_switched_ = true;
      if (!is_sha2) method_ = kNative;
      std::string* const packet = out_.Begin();
      packet->push_back('\xfe');
      packet->append(method_).push_back('\0');
      packet->append(scramble_).push_back('\0');
      out_.End();
      return Step::kReadMore;
    }
    login = is_sha2 ? authenticator_->WithSha2Password(user_, scramble_, reply)
                    : authenticator_->WithNativePassword(user_, scramble_, reply);
  }
  login = frontend::RequireUserOfStranger(std::move(login), is_stranger_);
  if (!login.ok()) {
    denied_ = Denied{std::string(reply), out_};
    return Refuse(absl::IsUnavailable(login.status())
                      ? ShutdownError(View(login.status().message()), false)
                      : DeniedError(Text("user '", user_, "': ", login.status().message())));
  }
  login_ = *std::move(login);
  if (is_sha2 && !reply.empty()) out_.Add(std::string_view("\x01\x03", 2));  // the reply was right
  std::string ok(1, '\0');
  AppendInteger(0, 2, &ok);
  AppendInteger(2, 2, &ok);  // autocommit
  AppendInteger(0, 2, &ok);
  out_.Add(ok);
  return Step::kDone;
}

LoginDialog::Step LoginDialog::JudgeAgain() {
  const Denied denied = denied_.value_or(Denied());
  out_ = denied.out;
  const Step step = Judge(denied.reply);
  denied_.reset();
  return step;
}

LoginDialog::Step LoginDialog::Refuse(const MysqlError& error) {
  AppendError(error, out_.Begin());
  out_.End();
  return Step::kRefused;
}

}  // namespace sextant::mysql
