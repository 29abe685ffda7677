// TLS of this process: one certificate, one key, and the authority that both sides trust.
//
// With it on, every server and connection of the process speaks TLS and nothing else. The files
// are looked at every second: new connections use what is in them then.
//
// A certificate of the cluster's own authority makes its holder a node, or somebody who controls
// the cluster. People and programs log in as users (common/auth/authenticator.h), and need only the
// authority's own certificate, to know the servers by.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"

namespace grpc {
class ChannelCredentials;
class ServerContextBase;
class ServerCredentials;
}  // namespace grpc

namespace sextant::rpc {

class TlsContext;

// Names of PEM files. One file may hold both the certificate and the key.
struct TlsFiles {
  std::string cert, key;  // both empty: a client without a certificate
  std::string ca;         // empty: no TLS
};

// From now on, for servers and channels that are made after it. INVALID_ARGUMENT: a file cannot be
// read or does not fit the others; the message names it, never what is in it.
absl::Status UseTls(const TlsFiles& files);

bool IsTlsOn();
const TlsFiles& TlsInUse();

// --- for MakeChannel and Server::Start
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentials();
// `needs_certificate`: whoever has none is not even heard.
std::shared_ptr<grpc::ServerCredentials> ServerCredentials(bool needs_certificate);

// For all that is not gRPC (tls_context.h); null: no TLS.
std::shared_ptr<TlsContext> TlsContextInUse();

// Whether the caller showed a certificate of the authority. False without TLS.
bool HasCertificate(const grpc::ServerContextBase& context);

}  // namespace sextant::rpc
