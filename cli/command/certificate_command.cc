// `sextant certificate make` and `token create`: what is signed by a folder's authority.
#include "cli/command/certificate_command.h"

#include <filesystem>
#include <iostream>

#include "absl/time/clock.h"
#include "agent/client/remote_cluster.h"
#include "agent/client/token.h"
#include "agent/core/access.h"
#include "cli/command/context.h"
#include "cli/command/time_options.h"
#include "common/auth/certificate.h"
#include "common/auth/member_name.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct CertificateFlags {
  std::string folder = "./tls";
  std::vector<std::string> names, hosts;
  int days = static_cast<int>(auth::kCertificateLife / absl::Hours(24));
};

absl::Status EnsureAuthority(const std::string& folder) {
  std::error_code error;
  const bool had_authority = std::filesystem::exists(folder + "/ca.pem", error);
  RETURN_IF_ERROR(auth::MakeAuthority(folder));
  if (!had_authority) {
    std::cerr << "created a new certificate authority in " << folder
              << "; nodes that use another ca.pem refuse its certificates\n";
  }
  return absl::OkStatus();
}

absl::Status CreateToken(const GlobalOptions& /*options*/, const std::string& folder,
                         const std::string& expires, const std::string& cluster_dir) {
  ASSIGN_OR_RETURN(const absl::Duration life, ParsePeriod("--expires", expires));
  std::string cluster;
  if (!cluster_dir.empty()) {
    cluster = fleet::SettledClusterIdOf(
        fleet::ReadKnownCluster(cluster_dir).value_or(v1::KnownCluster()).state().stamp());
    if (cluster.empty()) {
      return absl::InvalidArgumentError(
          Text("--for: ", cluster_dir,
               " names no cluster of agents: give the --dir of your other commands"));
    }
  }
  RETURN_IF_ERROR(EnsureAuthority(folder));
  RETURN_IF_ERROR(WriteToken(folder, life, cluster));
  std::cerr << "until "
            << absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::Now() + life, absl::UTCTimeZone())
            << ", this token admits machines, and gives its holder full access:\n";
  std::cout << folder << "/token\n";
  return absl::OkStatus();
}

absl::Status MakeCertificates(const GlobalOptions& /*options*/, const CertificateFlags& flags) {
  RETURN_IF_ERROR(EnsureAuthority(flags.folder));
  for (const std::string& name : flags.names) {
    const std::string path = Text(flags.folder, "/", name, ".pem");
    std::vector<std::string> hosts = flags.hosts;
    if (hosts.empty()) {
      hosts = auth::HostsOfCertificate(path);
      std::erase(hosts, name);
    }
    RETURN_IF_ERROR(auth::MakeCertificate(flags.folder, name, hosts, absl::Hours(24) * flags.days));
    std::cout << path << "\n";
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status WriteToken(const std::string& folder, absl::Duration life,
                        const std::string& cluster) {
  if (!auth::IsCertificateGood(folder, "operator", {auth::kMemberName}, absl::Hours(24 * 365))) {
    if (std::error_code error; std::filesystem::exists(folder + "/operator.pem", error)) {
      std::cerr << "replacing " << folder << "/operator.pem by a new certificate and key\n";
    }
    RETURN_IF_ERROR(auth::MakeCertificate(folder, "operator", {auth::kMemberName}));
  }
  ASSIGN_OR_RETURN(const std::string token, fleet::MakeToken(folder, life, cluster));
  return file::WriteAtomically(folder + "/token", token);
}

void AddTokenCommand(args::Command* app, Cli* cli) {
  static std::string folder = "./tls", expires = "1d", cluster_dir;  // live as long as the callback
  args::Command* const noun =
      AddNoun(app, "token", "Makes and revokes tokens with which machines join.");
  args::Command* const verb = AddVerb(
      noun, cli, "create",
      "Writes FOLDER/token for `sextant start --token-file`. It also creates the certificate "
      "authority in FOLDER if there is none, and creates or renews FOLDER/operator.pem.",
      Target::kNone, CreateToken, &folder, &expires, &cluster_dir);
  verb->add_option("--folder", folder, "Folder of the certificate authority.")
      ->type_name("FOLDER")
      ->capture_default_str();
  verb->add_option("--expires", expires, "How long the token is valid: 90m, 36h, 7d.")
      ->type_name("TIME")
      ->capture_default_str();
  verb->add_option("--for", cluster_dir,
                   "Limits the token to the cluster that this --dir names, and its regions [any "
                   "cluster of the authority, also a new one].")
      ->type_name("DIR");
  AddRevokeVerb(noun, cli);
}

void AddCertificateCommand(args::Command* app, Cli* cli) {
  static CertificateFlags flags;  // lives as long as the callback that reads it
  args::Command* const noun = AddNoun(
      app, "certificate",
      "Makes certificates for a cluster's nodes and operators, and replaces their authority.");
  args::Command* const verb = AddVerb(
      noun, cli, "make",
      "Creates FOLDER/NAME.pem, a certificate with its key, signed by the certificate authority in "
      "FOLDER, which is created if there is none. The certificate grants full access. Running "
      "nodes load a new certificate automatically.",
      Target::kNone, MakeCertificates, &flags);
  verb->add_option("name", flags.names,
                   "Names of nodes or people; a node's name is also one of its host names.")
      ->required();
  verb->add_option("--folder", flags.folder,
                   "Folder that holds ca.pem and ca-key.pem, or in which they are created.")
      ->type_name("FOLDER")
      ->capture_default_str();
  verb->add_option("--host", flags.hosts,
                   "Additional host names and addresses for every certificate. [those of the "
                   "certificate that it replaces]")
      ->type_name("HOST[,...]")
      ->delimiter(',')
      ->allow_extra_args(false);  // what follows is a name
  rpc::AddNumber(verb, "--days", &flags.days, "Number of days that the certificates are valid.",
                 args::Range(1, 3650));
  AddRotateVerb(noun, cli);
}

}  // namespace sextant::cli
