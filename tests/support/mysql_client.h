// MysqlClient: MySQL's protocol as a client speaks it, blocking. Unlike a client library, it lets a
// test send malformed packets and look at every part of an answer.
//
// Of one thread, but for Cancel().
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/mysql/field.h"
#include "frontend/mysql/wire.h"

struct ssl_st;

namespace sextant::mysql {

// A string literal as the drivers of this world write it.
std::string Escaped(std::string_view text);

// What a client sends in place of its password.
std::string NativeProof(const std::string& password, const std::string& scramble);
std::string Sha2Proof(const std::string& password, const std::string& scramble);

struct Reply {
  int error = 0;  // -1: the server has closed, or is silent
  std::string state, message;
  std::vector<std::string> names, tables;
  std::vector<FieldType> types;
  std::vector<std::vector<std::optional<std::string>>> rows;
  uint64_t changes = 0, insert_id = 0;
  uint16_t status = 0, warnings = 0;
  std::string info;
  uint32_t statement = 0;  // that was prepared

  // "a|b;c|NULL;", or the error's number and message.
  std::string text() const;
};

struct LoginOptions {
  std::string user = "ann", password = {}, database = {};
  uint32_t capabilities = 0;  // beside those that it always has
  bool has_sha2 = false;      // caching_sha2_password in place of mysql_native_password
  bool has_tls = false;       // whatever certificate the server shows
};

class MysqlClient {
 public:
  static constexpr uint32_t kManyStatements = 1 << 16;

  // HOST:PORT. Where nobody listens, each answer is an error.
  explicit MysqlClient(const std::string& address,
                       std::chrono::milliseconds patience = std::chrono::milliseconds(0));
  ~MysqlClient();
  MysqlClient(const MysqlClient&) = delete;

  // How long a packet is waited for; 0: for ever.
  void SetPatience(std::chrono::milliseconds patience);
  Reply LogIn(const LoginOptions& options = {});
  // With COM_CHANGE_USER.
  Reply ChangeUser(const LoginOptions& options);
  Reply Query(const std::string& sql) { return Command('\x03', sql); }
  Reply Command(char kind, const std::string& body, bool is_binary = false);
  Reply Prepare(const std::string& sql);
  // All parameters as texts; `type` says what they are.
  Reply Execute(uint32_t statement, const std::vector<std::optional<std::string>>& values,
                uint8_t type = 253);
  // Several results may follow one text.
  Reply ReadReply(bool is_binary);
  // Ends what waits, from any thread; the connection is over.
  void Cancel();
  // With TLS: announces the end of the connection, as drivers do before they close it.
  void SendCloseNotify();

  // --- The protocol's parts
  void Write(const std::string& payload, uint8_t number);
  void WriteRaw(const std::string& bytes);
  // One packet's payload, of all parts; empty: the server has closed.
  std::string Read();
  bool IsClosed() { return ReadRaw(1).empty(); }
  // What has come, of whatever protocol.
  std::string ReadSome();

 private:
  struct TlsDeleter {
    void operator()(ssl_st* tls) const;
  };

  ssize_t ReadPart(char* to, size_t size);
  std::string ReadRaw(size_t size);
  bool StartTls();
  // `number`: of the packet that began the login.
  Reply FinishLogin(const std::string& password, uint8_t number);
  void ReadColumns(uint64_t count, Reply* reply);

  const int socket_;
  std::unique_ptr<ssl_st, TlsDeleter> tls_;  // null: none
};

}  // namespace sextant::mysql
