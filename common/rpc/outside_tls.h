// TLS to a server that is not part of the cluster, with files of its own.
#pragma once

#include <memory>

#include "absl/status/status.h"
#include "common/rpc/tls.h"

namespace sextant::rpc {

// INVALID_ARGUMENT: a file cannot be read, or the key does not fit the certificate.
absl::Status CheckTlsFiles(const TlsFiles& files);

// Checked files, which are read again when they change.
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsFrom(const TlsFiles& files);

}  // namespace sextant::rpc
