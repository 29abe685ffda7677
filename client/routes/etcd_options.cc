// See etcd_options.h.
#include "client/routes/etcd_options.h"

#include <fstream>
#include <string_view>

#include "common/args/command.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/outside_tls.h"

namespace sextant::edge {
namespace {

constexpr std::string_view kPlainScheme = "http://", kTlsScheme = "https://";

absl::Status CheckMember(const EtcdOptions& options, const std::string& member) {
  const std::string target = EtcdTarget(member);
  const bool is_url = target.find("://") != std::string::npos;
  const bool is_of_grpc = target.starts_with("dns:") || target.starts_with("unix:");
  if (!IsGrpcTarget(target) || (is_url && !is_of_grpc)) {
    return absl::InvalidArgumentError(
        Text("--etcd ", member, " is not HOST:PORT, http://HOST:PORT or https://HOST:PORT"));
  }
  if (options.ca.empty() || UsesTls(options, member)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("--etcd ", member, " would not use TLS, although --etcd-ca asks for it: write https://",
           target));
}

}  // namespace

args::Option* AddEtcdFlags(args::Command* app, EtcdOptions* options, const std::string& help) {
  args::Option* const members =
      app->add_option("--etcd", options->members,
                      Text(help, " Each may start with http://, or with https:// for TLS."))
          ->type_name("HOST:PORT[,...]")
          ->delimiter(',')
          ->envname("SEXTANT_ETCD");
  const auto add_file = [app](const char* flag, std::string* path, const char* variable,
                              const char* text) {
    app->add_option(flag, *path, text)->type_name("FILE")->envname(variable);
  };
  add_file("--etcd-ca", &options->ca, "SEXTANT_ETCD_CA",
           "PEM file of etcd's certificate authority; enables TLS to etcd. [--tls-ca, or else the "
           "system's authorities]");
  add_file("--etcd-cert", &options->cert, "SEXTANT_ETCD_CERT",
           "PEM file of a client certificate for etcd; needs --etcd-ca.");
  add_file("--etcd-key", &options->key, "SEXTANT_ETCD_KEY",
           "PEM file of its private key. [the file of --etcd-cert]");
  add_file("--etcd-login-file", &options->login_file, "SEXTANT_ETCD_LOGIN_FILE",
           "File whose first line is USER:PASSWORD of an etcd user.");
  return members;
}

absl::Status CheckEtcdOptions(const EtcdOptions& options) {
  if (options.ca.empty() && !options.cert.empty()) {
    return absl::InvalidArgumentError("--etcd-cert needs --etcd-ca, to verify etcd");
  }
  if (options.cert.empty() && !options.key.empty()) {
    return absl::InvalidArgumentError("--etcd-key needs --etcd-cert");
  }
  for (const std::string& member : options.members) RETURN_IF_ERROR(CheckMember(options, member));
  if (!options.login_file.empty()) RETURN_IF_ERROR(ReadEtcdLogin(options).status());
  return options.ca.empty() ? absl::OkStatus() : rpc::CheckTlsFiles(TlsFilesOf(options));
}

rpc::TlsFiles TlsFilesOf(const EtcdOptions& options) {
  return {.cert = options.cert,
          .key = options.key.empty() ? options.cert : options.key,
          .ca = options.ca};
}

absl::StatusOr<EtcdLogin> ReadEtcdLogin(const EtcdOptions& options) {
  std::ifstream file(options.login_file);
  if (!file) return absl::InvalidArgumentError(Text("cannot read ", options.login_file));
  std::string line;
  std::getline(file, line);
  if (line.ends_with('\r')) line.pop_back();
  const size_t colon = line.find(':');
  if (colon == std::string::npos || colon == 0) {
    return absl::InvalidArgumentError(
        Text("the first line of ", options.login_file, " is not USER:PASSWORD"));
  }
  return EtcdLogin{line.substr(0, colon), line.substr(colon + 1)};
}

std::string EtcdTarget(const std::string& member) {
  for (const std::string_view scheme : {kPlainScheme, kTlsScheme}) {
    if (!member.starts_with(scheme)) continue;
    const std::string target = member.substr(scheme.size());
    return target.ends_with('/') ? target.substr(0, target.size() - 1) : target;
  }
  return member;
}

bool UsesTls(const EtcdOptions& options, const std::string& member) {
  return member.starts_with(kTlsScheme) ||
         (!options.ca.empty() && !member.starts_with(kPlainScheme));
}

}  // namespace sextant::edge
