// Who a gRPC call comes from, whether they may do what it asks for, and whether it is meant for
// this node.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"

namespace grpc {
class CallbackServerContext;
class ServerContextBase;
}  // namespace grpc

namespace sextant::server {

// What a caller has to show.
struct Proof {
  std::string_view authorization;  // that it sends (common/auth/); empty: none
  bool has_certificate = false;    // of the cluster's authority
};

// Its certificate, and `authorization` in its metadata.
Proof ProofOf(const grpc::ServerContextBase& context);

// Who logs in is that user, whatever else they could be. `authenticator` null: everybody may do
// everything. Errors: as the authenticator's, and PERMISSION_DENIED.
absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator, const Proof& proof,
                                  auth::Permission permission);

absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator,
                                  const grpc::ServerContextBase& context,
                                  auth::Permission permission);

// For callers of the log service and the record logs. Their clients repeat RESOURCE_EXHAUSTED as
// back-pressure, so a wrong login is UNAUTHENTICATED even after many others.
absl::StatusOr<auth::Login> AdmitToVolume(auth::Authenticator* authenticator, const Proof& proof);

// What nodes ask each other. They have certificates; without TLS they cannot show who they are, and
// everybody is let in.
absl::Status AdmitNode(auth::Authenticator* authenticator, const grpc::ServerContextBase& context,
                       auth::Permission permission);

// The same, for a stream that must end when its user is revoked.
absl::StatusOr<auth::Login> AdmitNodeStream(auth::Authenticator* authenticator,
                                            const grpc::ServerContextBase& context,
                                            auth::Permission permission);

// Whom a caller expects to reach (common/rpc/expectation.h).
struct Expectation {
  std::string node;  // a label (common/base/node_address.h); empty: any
  bool needs_writer = false;

  // UNAVAILABLE: the caller means another node than the one called `name`.
  absl::Status CheckNode(const std::string& name) const;
  // UNAVAILABLE: the caller needs the writer.
  // A login's target overrules the expectation. FAILED_PRECONDITION: it names another kind of node.
  absl::Status CheckRole(const auth::Login& login, auth::Target role) const;
};
Expectation ExpectationOf(const grpc::ServerContextBase& context);

// As Expectation::CheckNode. A refusal adds `name` to the trailing metadata.
absl::Status CheckAddressee(grpc::CallbackServerContext* context, const std::string& name);

}  // namespace sextant::server
