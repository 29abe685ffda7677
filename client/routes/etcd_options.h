// How to reach an etcd, and the flags that say so in the edge and in the commands.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/args/command.h"
#include "common/rpc/tls.h"

namespace sextant::edge {

struct EtcdOptions {
  // HOST:PORT, optionally after "http://" or "https://". Without either, a member is reached by
  // TLS if `ca` is set.
  std::vector<std::string> members;
  // PEM files. Without `ca`, TLS uses the authority and the certificate of the cluster, or the
  // system's authorities if the cluster has no TLS.
  std::string ca = {}, cert = {}, key = {};
  std::string login_file = {};  // its first line is USER:PASSWORD of an etcd user
};

// Returns the option --etcd, whose text is `help`.
args::Option* AddEtcdFlags(args::Command* app, EtcdOptions* options, const std::string& help);

// INVALID_ARGUMENT: the options contradict each other, or a file cannot be read.
absl::Status CheckEtcdOptions(const EtcdOptions& options);

rpc::TlsFiles TlsFilesOf(const EtcdOptions& options);

struct EtcdLogin {
  std::string user, password;
};
absl::StatusOr<EtcdLogin> ReadEtcdLogin(const EtcdOptions& options);

// HOST:PORT of a member, and whether it is reached by TLS.
std::string EtcdTarget(const std::string& member);
bool UsesTls(const EtcdOptions& options, const std::string& member);

}  // namespace sextant::edge
