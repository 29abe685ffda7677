// See name_service.h.
#include "agent/server/name_service.h"

#include <string>

#include "agent/core/locations.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status.h"

namespace sextant::fleet {
namespace {

absl::Status LocateDatabase(const FleetState& state, const std::string& name,
                            v1::ComputeStatus* answer) {
  RETURN_IF_ERROR(CheckDatabaseName(name));
  const Catalog& catalog = state.catalog();
  for (const client::DatabaseEntry& database : DatabaseListOf(state, /*logins=*/"")) {
    if (database.name != name) continue;
    answer->set_database(name);
    if (!catalog.other_regions().empty()) answer->set_region(catalog.region());
    for (const std::string& node : database.nodes) answer->add_compute_nodes()->set_address(node);
    // No caller may take the empty fields for the status of a node.
    answer->mutable_refusal()->set_code(static_cast<uint32_t>(absl::StatusCode::kUnavailable));
    answer->mutable_refusal()->set_message("the name was not resolved in time: repeat the command");
    return absl::OkStatus();
  }
  if (catalog.stamp().version() > 0 && FindDatabase(catalog, name) == nullptr) {
    return NoSuchDatabase(name);
  }
  return absl::UnavailableError(Text("no compute node of ", name, " serves clients yet"));
}

}  // namespace

grpc::Status NameService::GetStatus(grpc::ServerContext* context,
                                    const v1::ComputeStatusRequest* /*request*/,
                                    v1::ComputeStatus* answer) {
  const auto named = context->client_metadata().find(rpc::kDatabaseKey);
  if (named == context->client_metadata().end()) {
    return rpc::ToGrpc(
        absl::InvalidArgumentError("this port resolves names: write HOST:PORT/DATABASE"));
  }
  const std::string name(named->second.data(), named->second.size());
  return rpc::ToGrpc(LocateDatabase(exchanger_.State(), name, answer));
}

}  // namespace sextant::fleet
