// `sextant certificate make`: certificates for nodes and operators of a cluster that is not local.
#include <iostream>

#include "cli/command/context.h"
#include "common/auth/certificate.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

struct CertificateFlags {
  std::string folder = "./tls";
  std::vector<std::string> names, hosts;
  int days = static_cast<int>(auth::kCertificateLife / absl::Hours(24));
};

absl::Status Make(const CertificateFlags& flags) {
  RETURN_IF_ERROR(auth::MakeAuthority(flags.folder));
  for (const std::string& name : flags.names) {
    RETURN_IF_ERROR(
        auth::MakeCertificate(flags.folder, name, flags.hosts, absl::Hours(24) * flags.days));
    std::cout << flags.folder << "/" << name << ".pem\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddCertificateCommand(CLI::App* app, Cli* cli) {
  static CertificateFlags flags;  // lives as long as the callback that reads it
  CLI::App* const noun =
      app->add_subcommand("certificate", "Makes certificates for a cluster's nodes and operators.");
  noun->require_subcommand(1);
  CLI::App* const verb = noun->add_subcommand(
      "make",
      "Makes FOLDER/NAME.pem, certificate and key in one, of the authority in FOLDER, which is "
      "made "
      "if there is none. Its holder may do everything. Running nodes take a new one up by "
      "themselves.");
  verb->add_option("name", flags.names, "Nodes or people; a node's name is also a host name of it.")
      ->required();
  verb->add_option("--folder", flags.folder, "Where ca.pem and ca-key.pem are, or are to be.")
      ->type_name("FOLDER")
      ->capture_default_str();
  verb->add_option("--host", flags.hosts, "More host names and addresses of all that are named.")
      ->type_name("HOST[,...]")
      ->delimiter(',')
      ->allow_extra_args(false);  // what follows is a name
  verb->add_option("--days", flags.days, "How long they are good for.")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  verb->callback([cli] {
    cli->run = [] {
      const absl::Status status = Make(flags);
      return status.ok() ? static_cast<int>(kExitOk) : Fail(status);
    };
  });
}

}  // namespace sextant::cli
