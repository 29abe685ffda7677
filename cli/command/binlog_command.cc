// `sextant binlog ...`: the binlog of the traditional path; its nodes, files and transactions.
#include <grpcpp/grpcpp.h>

#include <iostream>
#include <nlohmann/json.hpp>
#include <vector>

#include "binlog-mode/log/describe.h"
#include "cli/command/context.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/protocol/node_state.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status.h"
#include "sextant/v1/binlog.grpc.pb.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

struct BinlogFlags {
  uint64_t from = 0, through = 0;
};

struct Node {
  std::string address;
  std::unique_ptr<v1::BinlogService::Stub> stub;
};

absl::StatusOr<std::vector<Node>> Nodes(const GlobalOptions& options) {
  RETURN_IF_ERROR(CheckMode(options, "binlog"));
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  std::vector<Node> nodes;
  for (const std::string& address : endpoints) {
    nodes.push_back({address, v1::BinlogService::NewStub(rpc::ChannelToNode(address))});
  }
  return nodes;
}

absl::StatusOr<v1::BinlogStatus> Ask(const Node& node) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(2));
  v1::BinlogStatus status;
  RETURN_IF_ERROR(rpc::FromGrpc(node.stub->GetStatus(&context, {}, &status), node.address));
  return status;
}

Json StatusJson(const Node& node, const absl::StatusOr<v1::BinlogStatus>& status) {
  if (!status.ok()) {
    return {{"address", node.address}, {"error", std::string(View(status.status().message()))}};
  }
  return {{"address", node.address},
          {"name", status->node()},
          {"role", status->role()},
          {"tenure", status->tenure()},
          {"history", status->history()},
          {"mode", status->mode()},
          {"head", status->head()},
          {"answered", status->durable()},
          {"applied", status->applied()},
          {"lag_ms", status->has_lag_ms() ? Json(status->lag_ms()) : Json(nullptr)},
          {"whole", status->is_whole()},
          {"seeding", status->seeding()},
          {"stopped", status->broken()}};
}

void PrintBinlogNode(const Node& node, const absl::StatusOr<v1::BinlogStatus>& status) {
  if (!status.ok()) {
    std::cout << node.address << "  " << status.status().message() << "\n";
    return;
  }
  std::cout << status->node() << "  " << status->role() << "  tenure " << status->tenure();
  if (ParseRole(status->role()) == RoleKind::kBinlogSource) {
    std::cout << "  " << status->mode() << "  answered through " << status->durable() << " of "
              << status->head();
  } else {
    std::cout << "  applied through " << status->applied() << "  lag ";
    if (status->has_lag_ms()) {
      std::cout << status->lag_ms() << " ms";
    } else {
      std::cout << "unknown";
    }
    if (!status->is_whole()) std::cout << "  catching up: its folder is new";
    if (status->has_awaited()) {
      std::cout << "  waits for " << status->awaited().candidate() << " to lead as tenure "
                << status->awaited().tenure() << " (or promote another replica)";
    }
    if (!status->seeding().empty()) std::cout << "  seeding: " << status->seeding();
    if (!status->broken().empty()) std::cout << "  stopped: " << status->broken();
  }
  std::cout << "\n  " << (status->history().empty() ? "no transaction yet" : status->history())
            << "\n";
}

// Fails if a node refuses, or if none answers.
absl::Status ShowBinlogStatus(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<Node> nodes, Nodes(options));
  Json json = Json::array();
  absl::Status refusal;
  absl::Status silence = absl::UnavailableError("no compute node reports a binlog");
  for (const Node& node : nodes) {
    const absl::StatusOr<v1::BinlogStatus> status = Ask(node);
    json.push_back(StatusJson(node, status));
    if (!options.json()) PrintBinlogNode(node, status);
    if (status.ok()) silence = absl::OkStatus();
    // RESOURCE_EXHAUSTED: too many wrong logins.
    if (admin::IsLoginRejected(status.status()) || absl::IsResourceExhausted(status.status())) {
      refusal = status.status();
    }
  }
  if (options.json()) PrintJson(Json({{"nodes", json}}));
  refusal.Update(silence);
  return refusal;
}

absl::Status ListBinlogFiles(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<Node> nodes, Nodes(options));
  ASSIGN_OR_RETURN(const v1::BinlogStatus status, Ask(nodes.front()));
  for (const v1::BinlogFileInfo& file : status.files()) {
    std::cout << "binlog " << file.number() << "  " << file.bytes() << " bytes  transactions "
              << file.first_seq() << " to " << file.last_seq()
              << (file.is_closed() ? "" : "  (being written)") << "\n";
  }
  return absl::OkStatus();
}

absl::Status Dump(const GlobalOptions& options, const BinlogFlags& flags) {
  ASSIGN_OR_RETURN(const std::vector<Node> nodes, Nodes(options));
  grpc::ClientContext context;
  v1::ReadBinlogRequest request;
  request.set_from(flags.from);
  request.set_through(flags.through);
  const auto stream = nodes.front().stub->Read(&context, request);
  std::string bytes;
  v1::BinlogChunk chunk;
  while (stream->Read(&chunk)) {
    bytes += chunk.data();
    std::string_view rest = bytes;
    for (;;) {
      const absl::StatusOr<binlog::TransactionView> transaction = binlog::DecodeTransaction(&rest);
      if (absl::IsOutOfRange(transaction.status())) break;  // more is coming
      if (!transaction.ok()) return transaction.status();
      std::cout << binlog::Describe(*transaction);
    }
    bytes.erase(0, bytes.size() - rest.size());
  }
  return rpc::FromGrpc(stream->Finish(), nodes.front().address);
}

absl::Status Purge(const GlobalOptions& options, const BinlogFlags& flags) {
  ASSIGN_OR_RETURN(const std::vector<Node> nodes, Nodes(options));
  grpc::ClientContext context;
  v1::PurgeBinlogRequest request;
  request.set_through(flags.through);
  v1::PurgeBinlogResponse response;
  RETURN_IF_ERROR(rpc::FromGrpc(nodes.front().stub->Purge(&context, request, &response),
                                nodes.front().address));
  std::cout << response.files() << " files deleted\n";
  return absl::OkStatus();
}

}  // namespace

void AddBinlogCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "binlog", "Shows the binlog of a cluster in binlog mode.");
  const auto flags = std::make_shared<BinlogFlags>();
  AddVerb(noun, cli, "status", "Shows each node's role, position and lag.", Target::kCluster,
          ShowBinlogStatus);
  AddVerb(noun, cli, "list", "Lists the first node's binlog files.", Target::kCluster,
          ListBinlogFiles);
  args::Command* dump = AddVerb(noun, cli, "dump", "Prints transactions and their events.",
                                Target::kCluster, Dump, flags);
  dump->add_option("--from", flags->from, "First transaction; 0: the oldest.");
  dump->add_option("--through", flags->through, "Last transaction; 0: the newest.");
  args::Command* purge =
      AddVerb(noun, cli, "purge", "Deletes binlog files that neither a crash nor a replica needs.",
              Target::kCluster, Purge, flags);
  purge
      ->add_option("--through", flags->through,
                   "Deletes files that hold only transactions up to this one.")
      ->required();
}

}  // namespace sextant::cli
