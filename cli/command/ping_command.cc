// `sextant ping ADDRESS`: does a server serve? For health checks of containers and scripts.
#include <iostream>
#include <memory>

#include "absl/strings/str_join.h"
#include "cli/command/context.h"
#include "client/admin/status_client.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct PingFlags {
  std::string address;
  int timeout_ms = 2000;
};

// Empty if there are none, or if the server is neither a storage nor a compute node.
std::string StuckPartsOf(const std::string& address, absl::Duration timeout) {
  const auto storage = admin::AskStorageNodes({address}, timeout).front();
  if (storage.ok()) return absl::StrJoin(storage->stuck(), ", ");
  const auto compute = admin::AskRoles({address}, timeout).front();
  return compute.ok() ? absl::StrJoin(compute->stuck(), ", ") : "";
}

absl::Status Ping(const PingFlags& flags) {
  const absl::Duration timeout = absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(const bool serves, admin::IsServing(flags.address, timeout));
  if (!serves) {
    const std::string stuck = StuckPartsOf(flags.address, timeout);
    return absl::UnavailableError(
        Text(flags.address, " answers, but ",
             stuck.empty() ? "does not serve (yet)" : "is stuck: " + Printable(stuck)));
  }
  std::cout << flags.address << " serves\n";
  return absl::OkStatus();
}

}  // namespace

void AddPingCommand(args::Command* app, Cli* cli) {
  args::Command* verb = app->add_subcommand(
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
