// TlsContext: the one OpenSSL context of a process, for channels of frames (common/channel) and for
// SQL clients (frontend). It uses the same files as gRPC (tls.h), which are checked for changes
// every second, and makes the same demands on the other end of a channel.
//
// Thread-safe.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/channel/tls_end.h"
#include "common/rpc/tls.h"
#include "common/run/read_anew.h"

namespace sextant::rpc {

class TlsContext {
 public:
  // INVALID_ARGUMENT: OpenSSL does not take the files.
  static absl::StatusOr<std::shared_ptr<TlsContext>> Make(const TlsFiles& files);

  // False if the process's own certificate is that of a member (common/auth/member_name.h).
  bool checks_hosts() const { return checks_hosts_; }
  // For a connection to "host:port". If hosts are checked, its certificate must be for that host.
  std::unique_ptr<channel::TlsEnd> Connect(const std::string& address);
  // For one that a server takes. `needs_certificate`: whoever has none is refused.
  std::unique_ptr<channel::TlsEnd> Accept(bool needs_certificate);
  // For a connection that drives OpenSSL by itself.
  std::shared_ptr<SSL_CTX> Current() { return contexts_->Newest(); }

 private:
  using Contexts = run::ReadAnew<std::shared_ptr<SSL_CTX>>;

  explicit TlsContext(std::unique_ptr<Contexts> contexts);

  const std::unique_ptr<Contexts> contexts_;
  const bool checks_hosts_;
};

}  // namespace sextant::rpc
