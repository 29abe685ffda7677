// How a server refuses revoked certificates in gRPC: at every call, and in streams that are open.
//
// Thread-safe.
#pragma once

#include "common/auth/revocation.h"

namespace grpc {
class ServerContextBase;
class ServerCredentials;
}  // namespace grpc

namespace sextant::rpc {

// For gRPC and for channels of frames. Only a server that starts after the first call checks its
// callers, so that one without an agent pays nothing.
void UseRevocations(const auth::Revocations& revocations);

// The holder of the caller's certificate. Its id is empty if there is none.
auth::Holder HolderOfCaller(const grpc::ServerContextBase& context);
// For a call that may last: its connection is closed if the caller's certificate is revoked.
void WatchCaller(const grpc::ServerContextBase& context);

// For ServerCredentials, with TLS.
void CheckCallersOf(grpc::ServerCredentials* credentials);

}  // namespace sextant::rpc
