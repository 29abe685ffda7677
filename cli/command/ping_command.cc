// `sextant ping ADDRESS`: does a server serve? For health checks of containers and scripts.
#include <iostream>
#include <memory>

#include "cli/command/context.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct PingFlags {
  std::string address;
  int timeout_ms = 2000;
};

absl::Status Ping(const PingFlags& flags) {
  ASSIGN_OR_RETURN(const bool serves,
                   admin::IsServing(flags.address, absl::Milliseconds(flags.timeout_ms)));
  if (!serves)
    return absl::UnavailableError(Text(flags.address, " answers, but does not serve (yet)"));
  std::cout << flags.address << " serves\n";
  return absl::OkStatus();
}

}  // namespace

void AddPingCommand(CLI::App* app, Cli* cli) {
  CLI::App* verb = app->add_subcommand(
      "ping", "Asks a storage or compute node whether it serves (gRPC health).");
  auto flags = std::make_shared<PingFlags>();
  verb->add_option("address", flags->address, "The server's gRPC address, HOST:PORT.")
      ->required()
      ->check(rpc::kAddress);
  rpc::AddNumber(verb, "--timeout-ms", &flags->timeout_ms, "Time limit for the answer.",
                 rpc::kAboveZero);
  AddAccessOptions(verb, &cli->options);
  verb->callback([cli, flags] {
    cli->options.endpoints = {flags->address};
    cli->run = [flags] { return Conclude(Ping(*flags)); };
  });
}

}  // namespace sextant::cli
