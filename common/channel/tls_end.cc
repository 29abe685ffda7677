// See tls_end.h.
#include "common/channel/tls_end.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cstring>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/channel/frames.h"
#include "common/channel/peer_certificate.h"

namespace sextant::channel {
namespace {

// How a channel with TLS begins: the byte that is ahead, and that of a handshake's record.
constexpr char kBeginning[] = {static_cast<char>(FrameKind::kHello), 0x16};

// AES-GCM wants another key after 2^24 records (RFC 8446, 5.5), and a redo channel lives for weeks.
constexpr size_t kBytesAKey = 64 << 20;

}  // namespace

// A BIO on the two buffers, so that nothing within OpenSSL ever waits for a socket.
struct TlsEnd::Bytes {
  static int Read(BIO* bio, char* to, int size) {
    std::string_view& bytes = static_cast<TlsEnd*>(BIO_get_data(bio))->incoming_;
    BIO_clear_retry_flags(bio);
    if (bytes.empty()) {
      BIO_set_retry_read(bio);
      return -1;
    }
    const size_t taken = std::min(bytes.size(), static_cast<size_t>(size));
    std::memcpy(to, bytes.data(), taken);
    bytes.remove_prefix(taken);
    return static_cast<int>(taken);
  }
  static int Write(BIO* bio, const char* from, int size) {
    static_cast<TlsEnd*>(BIO_get_data(bio))->outgoing_.append(from, static_cast<size_t>(size));
    return size;
  }
  static long Control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static BIO* Over(TlsEnd* end) {
    static BIO_METHOD* const method = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "bytes");
      BIO_meth_set_read(made, Read);
      BIO_meth_set_write(made, Write);
      BIO_meth_set_ctrl(made, Control);
      return made;
    }();
    BIO* const bio = BIO_new(method);
    SEXTANT_CHECK(bio != nullptr);
    BIO_set_data(bio, end);
    BIO_set_init(bio, 1);
    return bio;
  }
};

TlsEnd::TlsEnd(SSL* ssl) : ssl_(ssl, &SSL_free), begun_(SSL_is_server(ssl) ? 0 : 2) {
  BIO* const bytes = Bytes::Over(this);
  SSL_set_bio(ssl, bytes, bytes);
  if (SSL_is_server(ssl)) return;
  outgoing_.push_back(kBeginning[0]);
  SSL_do_handshake(ssl);  // its first message
}

TlsEnd::~TlsEnd() = default;

absl::Status TlsEnd::CheckBeginning(std::string_view* bytes) {
  for (; begun_ < sizeof kBeginning && !bytes->empty(); ++begun_) {
    if (bytes->front() != kBeginning[begun_]) {
      return absl::UnauthenticatedError("the peer does not speak TLS, which this side requires");
    }
    if (begun_ == 0) bytes->remove_prefix(1);  // the second is OpenSSL's
  }
  return absl::OkStatus();
}

absl::StatusOr<size_t> TlsEnd::Decrypt(std::string_view bytes, char* to) {
  if (absl::Status bad = CheckBeginning(&bytes); !bad.ok()) return bad;
  incoming_ = bytes;
  const size_t room = bytes.size() + kMostHeldBytes;
  size_t written = 0;
  ERR_clear_error();
  while (true) {
    size_t read = 0;
    const int result = SSL_read_ex(ssl_.get(), to + written, room - written, &read);
    written += read;
    if (result == 1) continue;
    const int error = SSL_get_error(ssl_.get(), result);
    const bool is_whole = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_ZERO_RETURN;
    const absl::Status why_not = is_whole ? CheckNotRevoked(ssl_.get()) : WhyNot();
    if (why_not.ok()) return written;
    is_broken_ = true;
    return why_not;
  }
}

absl::Status TlsEnd::WhyNot() const {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();  // the thread may be a program's, which has a use of its own for OpenSSL
  const long verdict = SSL_get_verify_result(ssl_.get());
  if (verdict != X509_V_OK) {
    return absl::UnauthenticatedError(
        Text("its certificate is refused: ", X509_verify_cert_error_string(verdict)));
  }
  return absl::UnauthenticatedError(Text("TLS fails: ", reason != nullptr ? reason : "no reason"));
}

void TlsEnd::Encrypt(std::string_view bytes) {
  // A revoked peer that only listens gets nothing more.
  is_broken_ |= !CheckNotRevoked(ssl_.get()).ok();
  if (is_broken_) return;
  size_t written = 0;
  ERR_clear_error();
  if (encrypted_with_key_ > kBytesAKey && SSL_version(ssl_.get()) >= TLS1_3_VERSION) {
    SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED);
    encrypted_with_key_ = 0;
  }
  encrypted_with_key_ += bytes.size();
  // Memory takes all of it; only after an error nothing is taken, and then the connection is over.
  if (SSL_write_ex(ssl_.get(), bytes.data(), bytes.size(), &written) != 1) is_broken_ = true;
}

void TlsEnd::Close() {
  if (is_open() && !is_broken_) SSL_shutdown(ssl_.get());
}

void TlsEnd::Sent(size_t bytes) {
  sent_ += bytes;
  if (sent_ < outgoing_.size()) return;
  std::string().swap(outgoing_);  // thousands of connections may be idle
  sent_ = 0;
}

bool TlsEnd::is_open() const { return SSL_is_init_finished(ssl_.get()) == 1; }
bool TlsEnd::is_closed() const {
  return (SSL_get_shutdown(ssl_.get()) & SSL_RECEIVED_SHUTDOWN) != 0;
}
bool TlsEnd::has_certificate() const {
  return is_open() && SSL_get0_peer_certificate(ssl_.get()) != nullptr;
}

}  // namespace sextant::channel
