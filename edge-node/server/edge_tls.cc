// See edge_tls.h.
#include "edge-node/server/edge_tls.h"

#include <utility>

#include "common/base/text.h"
#include "common/rpc/checked_tls.h"

namespace sextant::edge {

absl::Status SetUpTls(rpc::TlsFiles files, bool has_login, frontend::ListenerTls* listeners) {
  if (files.key.empty()) files.key = files.cert;
  if (!files.cert.empty() && files.ca.empty()) {
    return absl::InvalidArgumentError(
        "--tls-cert: a server needs both this flag and --tls-ca, or neither; --frontend-tls-cert "
        "encrypts only the ports for clients");
  }
  if (files.cert.empty() && !files.ca.empty() && !has_login) {
    return absl::InvalidArgumentError(
        "--tls-ca: the edge needs a certificate of this authority (--tls-cert), or an admin's "
        "login (--login-file)");
  }
  const bool is_only_for_clients =
      !files.cert.empty() && has_login && !rpc::VerifyCertificate(files, rpc::Dates::kIgnored).ok();
  // Either call refuses files that cannot be used.
  const absl::Status used =
      is_only_for_clients ? rpc::UseTls(files) : rpc::UseCheckedTls(files, /*host=*/"");
  if (!used.ok()) return absl::InvalidArgumentError(Text("--tls-cert: ", used.message()));
  if (!is_only_for_clients) return absl::OkStatus();
  if (listeners->cert.empty()) {
    listeners->cert = files.cert;
    listeners->key = files.key;
  }
  return rpc::UseTls({.ca = std::move(files.ca)});
}

}  // namespace sextant::edge
