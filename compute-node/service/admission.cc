// See admission.h.
#include "compute-node/service/admission.h"

#include <grpcpp/server_context.h>

#include "common/auth/authorization.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/expectation.h"
#include "common/rpc/tls.h"

namespace sextant::server {
namespace {

std::string_view MetadataOf(const grpc::ServerContextBase& context, const char* key) {
  const auto found = context.client_metadata().find(key);
  if (found == context.client_metadata().end()) return {};
  return {found->second.data(), found->second.size()};
}

}  // namespace

Proof ProofOf(const grpc::ServerContextBase& context) {
  return {MetadataOf(context, "authorization"), rpc::HasCertificate(context)};
}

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
  return Admit(authenticator, ProofOf(context), permission);
}

absl::StatusOr<auth::Login> AdmitToVolume(auth::Authenticator* authenticator, const Proof& proof) {
  absl::StatusOr<auth::Login> login = Admit(authenticator, proof, auth::Permission::kSeeStatus);
  if (!absl::IsResourceExhausted(login.status())) return login;
  return absl::UnauthenticatedError(login.status().message());
}

absl::Status AdmitNode(auth::Authenticator* authenticator, const grpc::ServerContextBase& context,
                       auth::Permission permission) {
  return AdmitNodeStream(authenticator, context, permission).status();
}

absl::StatusOr<auth::Login> AdmitNodeStream(auth::Authenticator* authenticator,
                                            const grpc::ServerContextBase& context,
                                            auth::Permission permission) {
  if (!rpc::IsTlsOn() || rpc::HasCertificate(context))
    return auth::Login{.is_by_certificate = true};
  return Admit(authenticator, context, permission);
}

absl::Status Expectation::CheckNode(const std::string& name) const {
  if (node.empty() || node == NodeLabel(name)) return absl::OkStatus();
  return absl::UnavailableError(
      Text("this node is ", name, ", and the request is for another one: connect again"));
}

absl::Status Expectation::CheckRole(const auth::Login& login, auth::Target role) const {
  if (login.target != auth::Target::kAny)
    return auth::LoginLimits{.target = login.target}.CheckNode(login.user, role);
  if (role == auth::Target::kPrimary || !needs_writer) return absl::OkStatus();
  return absl::UnavailableError("this node is not the writer: connect to the writer");
}

Expectation ExpectationOf(const grpc::ServerContextBase& context) {
  return {.node = std::string(MetadataOf(context, rpc::kNodeKey)),
          .needs_writer = MetadataOf(context, rpc::kRoleKey) == rpc::kWriterRole};
}

absl::Status CheckAddressee(grpc::CallbackServerContext* context, const std::string& name) {
  absl::Status status = ExpectationOf(*context).CheckNode(name);
  if (!status.ok()) context->AddTrailingMetadata(rpc::kOtherNodeKey, NodeLabel(name));
  return status;
}

}  // namespace sextant::server
