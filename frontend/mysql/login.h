// Login: MySQL's handshake, up to the first command.
//
// A machine without I/O: Greeting() is sent first, then each packet of the client's goes to Take().
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/auth/authenticator.h"
#include "frontend/mysql/errors.h"
#include "frontend/mysql/wire.h"

namespace sextant::mysql {

inline constexpr char kChangeUser = 17;  // the first byte of the command

class LoginDialog {
 public:
  // Returns who checks the logins of the database that the client names, which may be none. Null:
  // everybody may come in. NOT_FOUND: there is no such database.
  using ChooseDatabase = std::function<absl::StatusOr<auth::Authenticator*>(std::string_view)>;

  // `scramble`: 20 random bytes, none of them 0. `is_stranger`: see frontend/stranger.h.
  LoginDialog(ChooseDatabase choose, uint32_t connection_id, std::string scramble, bool has_tls,
              bool is_stranger = false);

  enum class Step { kReadMore, kStartTls, kDone, kRefused };
  std::string Greeting();
  // `number`: of the packet. TakeOutput() is to be sent whatever comes of it.
  Step Take(std::string_view packet, uint8_t number);
  // Begins another login with COM_CHANGE_USER. It goes on as the first one does.
  Step ChangeUser(std::string_view command, uint8_t number);
  // After kRefused: whether it was for the user or the password. Then this may follow once, in
  // place of TakeOutput().
  bool may_judge_again() const { return denied_.has_value(); }
  Step JudgeAgain();
  std::string TakeOutput() { return out_.Take(); }

  // --- once it is done
  const auth::Login& login() const { return login_; }
  uint32_t connection_id() const { return connection_id_; }
  const std::string& user() const { return user_; }  // as the client calls itself
  bool takes_many() const;                           // statements in one text
  bool wants_found_rows() const;                     // as affected rows, and not the changed ones
  bool is_mariadb_binlog() const { return is_mariadb_binlog_; }  // by its attributes

 private:
  Step Admit(std::string_view database, uint16_t collation, std::string_view reply);
  Step Judge(std::string_view reply);
  Step Refuse(const MysqlError& error);

  const ChooseDatabase choose_;
  auth::Authenticator* authenticator_ = nullptr;
  const uint32_t connection_id_;
  const std::string scramble_;
  const bool has_tls_, is_stranger_;
  PacketWriter out_;
  uint64_t capabilities_ = 0;
  std::string user_, method_;
  bool is_encrypted_ = false;  // from its first packet on
  bool has_switched_ = false;  // to method_: the next packet is the reply alone
  bool is_mariadb_binlog_ = false;
  auth::Login login_;
  struct Denied {
    std::string reply;
    PacketWriter out;  // before the refusal
  };
  std::optional<Denied> denied_;
};

}  // namespace sextant::mysql
