// See admission.h.
#include "compute-node/service/admission.h"

#include <grpcpp/server_context.h>

#include "common/auth/authorization.h"
#include "common/base/status.h"
#include "common/rpc/tls.h"

namespace sextant::server {

absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator, const Proof& proof,
                                  auth::Permission permission) {
  if (authenticator == nullptr) return auth::Login{};
  if (proof.authorization.empty() && proof.has_certificate) {
    return auth::Login{.is_by_certificate = true};
  }
  ASSIGN_OR_RETURN(auth::Login login, auth::LogInByHeader(authenticator, proof.authorization));
  RETURN_IF_ERROR(auth::CheckMay(login.role, permission));
  return login;
}

absl::StatusOr<auth::Login> Admit(auth::Authenticator* authenticator,
                                  const grpc::ServerContextBase& context,
                                  auth::Permission permission) {
  Proof proof{.has_certificate = rpc::HasCertificate(context)};
  const auto header = context.client_metadata().find("authorization");
  if (header != context.client_metadata().end()) {
    proof.authorization = {header->second.data(), header->second.size()};
  }
  return Admit(authenticator, proof, permission);
}

absl::Status AdmitNode(auth::Authenticator* authenticator, const grpc::ServerContextBase& context,
                       auth::Permission permission) {
  if (!rpc::IsTlsOn() || rpc::HasCertificate(context)) return absl::OkStatus();
  return Admit(authenticator, context, permission).status();
}

}  // namespace sextant::server
