// See mysql_client.h.
#include "tests/support/mysql_client.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <tuple>

#include "common/base/text.h"
#include "frontend/mysql/wire.h"

namespace sextant::mysql {
namespace {

// The protocol of 4.1, transactions, a scrambled login, results one after the other, its method's
// name, replies with their length.
constexpr uint32_t kAlwaysOn = 1 << 9 | 1 << 13 | 1 << 15 | 1 << 17 | 1 << 19 | 1 << 21;
constexpr char kSha2Method[] = "caching_sha2_password";
constexpr uint32_t kWithDatabase = 1 << 3, kWithTls = 1 << 11;

using Hash = unsigned char*(const unsigned char*, size_t, unsigned char*);

template <Hash* kHash, size_t kBytes>
std::string HashOf(const std::string& text) {
  std::string hash(kBytes, '\0');
  kHash(reinterpret_cast<const unsigned char*>(text.data()), text.size(),
        reinterpret_cast<unsigned char*>(hash.data()));
  return hash;
}
constexpr auto kSha1 = HashOf<SHA1, SHA_DIGEST_LENGTH>;
constexpr auto kSha256 = HashOf<SHA256, SHA256_DIGEST_LENGTH>;

std::string Xor(std::string text, const std::string& mask) {
  for (size_t i = 0; i < text.size(); ++i) text[i] = static_cast<char>(text[i] ^ mask[i]);
  return text;
}

sockaddr_in AddressOf(const std::string& address) {
  const size_t colon = address.rfind(':');
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_port = htons(static_cast<uint16_t>(std::atoi(address.c_str() + colon + 1)));
  ::inet_pton(AF_INET, address.substr(0, colon).c_str(), &at.sin_addr);
  return at;
}

Reply Failed(const std::string& packet) {
  Reply reply{.error = -1, .message = "the server has closed"};
  if (packet.empty()) return reply;
  PacketReader reader(packet);
  reader.Integer(1);
  reply.error = static_cast<int>(reader.Integer(2));
  reply.message = reader.Rest();
  if (!reply.message.starts_with('#')) return reply;
  reply.state = reply.message.substr(1, 5);
  reply.message.erase(0, 6);
  return reply;
}

std::vector<std::optional<std::string>> TextRow(std::string_view packet, size_t columns) {
  std::vector<std::optional<std::string>> row;
  PacketReader reader(packet);
  for (size_t i = 0; i < columns; ++i) {
    const std::optional<uint64_t> size = reader.LengthOrNull();
    row.push_back(size.has_value() ? std::optional(std::string(reader.Bytes(*size)))
                                   : std::nullopt);
  }
  return row;
}

std::vector<std::optional<std::string>> BinaryRow(std::string_view packet,
                                                  const std::vector<FieldType>& types) {
  std::vector<std::optional<std::string>> row;
  PacketReader reader(packet);
  reader.Integer(1);
  const std::string_view nulls = reader.Bytes((types.size() + 9) / 8);
  for (size_t i = 0; i < types.size(); ++i) {
    if ((nulls[(i + 2) / 8] >> ((i + 2) % 8) & 1) != 0) {
      row.emplace_back();
    } else if (const size_t bytes = Field{.type = types[i]}.integer_bytes(); bytes > 0) {
      const size_t unused_bits = 64 - 8 * bytes;
      row.emplace_back(
          Text(static_cast<int64_t>(reader.Integer(bytes) << unused_bits) >> unused_bits));
    } else if (types[i] == FieldType::kDouble) {
      row.emplace_back(Text(std::bit_cast<double>(reader.Integer(8))));
    } else {
      row.emplace_back(std::string(reader.Text()));
    }
  }
  return row;
}

std::string Proof(bool has_sha2, const std::string& password, const std::string& scramble) {
  return password.empty() ? "" : (has_sha2 ? Sha2Proof : NativeProof)(password, scramble);
}

}  // namespace

std::string Escaped(std::string_view text) {
  std::string literal = "'";
  for (const char c : text) {
    if (c == '\0') {
      literal += "\\0";
    } else if (c == '\n') {
      literal += "\\n";
    } else if (c == '\'' || c == '"' || c == '\\') {
      literal += {'\\', c};
    } else {
      literal += c;
    }
  }
  return literal + "'";
}

std::string NativeProof(const std::string& password, const std::string& scramble) {
  const std::string once = kSha1(password);
  return Xor(once, kSha1(scramble + kSha1(once)));
}

std::string Sha2Proof(const std::string& password, const std::string& scramble) {
  const std::string once = kSha256(password);
  return Xor(once, kSha256(kSha256(once) + scramble));
}

std::string Reply::text() const {
  if (error != 0) return Text(error, " ", message);
  std::string text;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      text += Text(i > 0 ? "|" : "", row[i].value_or("NULL"));
    }
    text += ";";
  }
  return text;
}

void MysqlClient::TlsDeleter::operator()(ssl_st* tls) const { SSL_free(tls); }

MysqlClient::MysqlClient(const std::string& address, std::chrono::milliseconds patience)
    : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
  SetPatience(patience);
  const int on = 1;
  ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const sockaddr_in at = AddressOf(address);
  // If it fails, so does what is sent.
  std::ignore = ::connect(socket_, reinterpret_cast<const sockaddr*>(&at), sizeof at);
}
MysqlClient::~MysqlClient() { ::close(socket_); }

void MysqlClient::SetPatience(std::chrono::milliseconds patience) {
  const timeval limit{patience.count() / 1000, patience.count() % 1000 * 1000};
  ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  ::setsockopt(socket_, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
}

bool MysqlClient::StartTls() {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  tls_.reset(SSL_new(context));  // which keeps the context
  SSL_CTX_free(context);
  SSL_set_fd(tls_.get(), socket_);
  return SSL_connect(tls_.get()) == 1;
}

Reply MysqlClient::LogIn(const LoginOptions& options) {
  const std::string greeting = Read();
  if (greeting.empty() || greeting[0] != 10) return Failed(greeting);
  PacketReader reader(greeting);
  reader.Integer(1);
  reader.TextToNul();
  reader.Integer(4);
  std::string scramble(reader.Bytes(8));
  reader.Bytes(1 + 2 + 1 + 2 + 2 + 1 + 10);
  scramble += reader.TextToNul();
  std::string login;
  AppendInteger(kAlwaysOn | options.capabilities | (options.database.empty() ? 0 : kWithDatabase) |
                    (options.has_tls ? kWithTls : 0),
                4, &login);
  AppendInteger(1 << 24, 4, &login);
  AppendInteger(45, 1, &login);
  login.append(23, '\0');
  if (options.has_tls) {
    Write(login, 1);
    if (!StartTls()) return Failed("");
  }
  login.append(options.user).push_back('\0');
  AppendText(Proof(options.has_sha2, options.password, scramble), &login);
  if (!options.database.empty()) login.append(options.database).push_back('\0');
  login.append(options.has_sha2 ? kSha2Method : "mysql_native_password").push_back('\0');
  const uint8_t number = options.has_tls ? 2 : 1;
  Write(login, number);
  return FinishLogin(options.password, number);
}

// Without a proof, so that the server asks for one.
Reply MysqlClient::ChangeUser(const LoginOptions& options) {
  Write("\x11" + options.user + std::string(2, '\0') + options.database + '\0', 0);
  return FinishLogin(options.password, 0);
}

Reply MysqlClient::FinishLogin(const std::string& password, uint8_t number) {
  std::string answer = Read();
  if (answer.starts_with('\xfe')) {  // the server wants it once more, by this method
    PacketReader wanted(answer);
    wanted.Integer(1);
    const bool has_sha2 = wanted.TextToNul() == kSha2Method;
    Write(Proof(has_sha2, password, std::string(wanted.TextToNul())), number + 2);
    answer = Read();
  }
  if (answer == "\x01\x03") answer = Read();  // the proof was right: more follows
  return answer.starts_with('\0') ? Reply() : Failed(answer);
}

Reply MysqlClient::Command(char kind, const std::string& body, bool is_binary) {
  Write(kind + body, 0);
  return ReadReply(is_binary);
}

Reply MysqlClient::Prepare(const std::string& sql) {
  Write('\x16' + sql, 0);
  const std::string packet = Read();
  if (packet.empty() || packet[0] != 0) return Failed(packet);
  PacketReader reader(packet);
  Reply reply;
  reader.Integer(1);
  reply.statement = reader.Integer(4);
  const uint64_t columns = reader.Integer(2);
  const uint64_t parameters = reader.Integer(2);
  for (uint64_t i = 0; i < parameters + (parameters > 0); ++i) Read();
  ReadColumns(columns, &reply);
  if (columns > 0) Read();
  return reply;
}

Reply MysqlClient::Execute(uint32_t statement,
                           const std::vector<std::optional<std::string>>& values, uint8_t type) {
  std::string body;
  AppendInteger(statement, 4, &body);
  AppendInteger(0, 1, &body);
  AppendInteger(1, 4, &body);
  if (!values.empty()) {
    std::string nulls((values.size() + 7) / 8, '\0'), types, texts;
    for (size_t i = 0; i < values.size(); ++i) {
      AppendInteger(type, 2, &types);
      if (values[i].has_value()) {
        AppendText(*values[i], &texts);
      } else {
        nulls[i / 8] |= static_cast<char>(1 << (i % 8));
      }
    }
    body += nulls + '\x01' + types + texts;
  }
  return Command('\x17', body, /*is_binary=*/true);
}

Reply MysqlClient::ReadReply(bool is_binary) {
  const std::string first = Read();
  if (first.empty() || first[0] == '\xff') return Failed(first);
  PacketReader reader(first);
  Reply reply;
  if (first[0] == 0) {
    reader.Integer(1);
    reply.changes = reader.LengthOrNull().value_or(0);
    reply.insert_id = reader.LengthOrNull().value_or(0);
    reply.status = reader.Integer(2);
    reply.warnings = reader.Integer(2);
    reply.info = reader.Text();
    return reply;
  }
  ReadColumns(reader.LengthOrNull().value_or(0), &reply);
  Read();  // the columns' end
  for (;;) {
    const std::string packet = Read();
    if (packet.empty() || packet[0] == '\xff') return Failed(packet);
    if (packet[0] == '\xfe' && packet.size() == 5) {
      reply.status = static_cast<uint8_t>(packet[3]);
      return reply;
    }
    reply.rows.push_back(is_binary ? BinaryRow(packet, reply.types)
                                   : TextRow(packet, reply.types.size()));
  }
}

void MysqlClient::ReadColumns(uint64_t count, Reply* reply) {
  for (uint64_t i = 0; i < count; ++i) {
    const std::string packet = Read();
    PacketReader reader(packet);
    for (int k = 0; k < 2; ++k) reader.Text();
    reply->tables.emplace_back(reader.Text());
    reader.Text();
    reply->names.emplace_back(reader.Text());
    reader.Text();
    reader.Bytes(1 + 2 + 4);
    reply->types.push_back(static_cast<FieldType>(reader.Integer(1)));
  }
}

void MysqlClient::Cancel() { ::shutdown(socket_, SHUT_RDWR); }

void MysqlClient::SendCloseNotify() {
  if (tls_ != nullptr) SSL_shutdown(tls_.get());
}

void MysqlClient::Write(const std::string& payload, uint8_t number) {
  PacketWriter writer(number);
  writer.Add(payload);
  WriteRaw(writer.Take());
}

void MysqlClient::WriteRaw(const std::string& bytes) {
  for (size_t at = 0; at < bytes.size();) {
    const char* const from = bytes.data() + at;
    const ssize_t size = tls_ != nullptr
                             ? SSL_write(tls_.get(), from, static_cast<int>(bytes.size() - at))
                             : ::send(socket_, from, bytes.size() - at, MSG_NOSIGNAL);
    if (size <= 0) return;
    at += size;
  }
}

std::string MysqlClient::Read() {
  std::string payload;
  for (;;) {
    const std::string header = ReadRaw(kHeaderBytes);
    const size_t size = PacketReader(header).Integer(3);
    payload += ReadRaw(size);
    if (header.empty() || size < kMaxPartBytes) return payload;
  }
}

std::string MysqlClient::ReadSome() {
  std::string bytes(4096, '\0');
  bytes.resize(std::max<ssize_t>(ReadPart(bytes.data(), bytes.size()), 0));
  return bytes;
}

ssize_t MysqlClient::ReadPart(char* to, size_t size) {
  return tls_ != nullptr ? SSL_read(tls_.get(), to, static_cast<int>(size))
                         : ::recv(socket_, to, size, 0);
}

// Less than that: the server has closed.
std::string MysqlClient::ReadRaw(size_t size) {
  std::string bytes(size, '\0');
  for (size_t at = 0; at < size;) {
    const ssize_t got = ReadPart(bytes.data() + at, size - at);
    if (got <= 0) {
      bytes.resize(at);
      break;
    }
    at += got;
  }
  return bytes;
}

}  // namespace sextant::mysql
