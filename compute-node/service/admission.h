// Who a gRPC call comes from, and whether they may do what it asks for.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"

namespace grpc {
class ServerContextBase;
}

namespace sextant::server {

// What a caller has to show.
struct Proof {
  std::string_view authorization;  // that it sends (common/auth/); empty: none
  bool has_certificate = false;    // of the cluster's authority
};

// Who logs in is that user, whatever else they could be. `authenticator` null: everybody may do
// everything. Errors: as the authenticator's, and PERMISSION_DENIED.
absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator, const Proof& proof,
                                  auth::Permission permission);

// By its certificate, or by `authorization` in its metadata.
absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator,
                                  const grpc::ServerContextBase& context,
                                  auth::Permission permission);

// What nodes ask each other. They have certificates; without TLS they cannot show who they are, and
// everybody is let in.
absl::Status AdmitNode(auth::Authenticator* authenticator, const grpc::ServerContextBase& context,
                       auth::Permission permission);

}  // namespace sextant::server
