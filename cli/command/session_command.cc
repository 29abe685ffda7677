// `sextant session list` and `sextant session kill`: the SQL sessions of all compute nodes.
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "client/session_admin.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kSessionCallTimeout = absl::Seconds(10);

struct SessionFlags {
  uint32_t id = 0;
  std::string node;  // empty: all
  bool is_only_statement = false;
};

struct SessionsOfNode {
  std::string node;  // its address, if the name is not known
  std::string address;
  absl::StatusOr<v1::ListSessionsResponse> list;
};

absl::StatusOr<std::vector<SessionsOfNode>> AskForSessions(const GlobalOptions& options,
                                                           const std::string& node) {
  if (!node.empty()) {
    ASSIGN_OR_RETURN(const std::string address, AddressOfNode(options, node));
    return std::vector<SessionsOfNode>{
        {node, address, client::ListSessions(address, kSessionCallTimeout)}};
  }
  ASSIGN_OR_RETURN(const auto answers, AskAllComputeNodes(options));
  std::vector<SessionsOfNode> nodes;
  for (const auto& answer : answers) {
    if (answer.status.ok()) {
      nodes.push_back({answer.status->node(), answer.address,
                       client::ListSessions(answer.address, kSessionCallTimeout)});
    } else {
      nodes.push_back({answer.address, answer.address, answer.status.status()});
    }
  }
  return nodes;
}

// Names each node whose sessions are not known. Returns the exit code.
int ReportUnknownSessions(const std::vector<SessionsOfNode>& nodes) {
  int code = kExitOk;
  for (const SessionsOfNode& node : nodes) {
    const absl::Status& why = node.list.status();
    if (why.ok()) continue;
    code = Conclude({absl::IsDeadlineExceeded(why) ? absl::StatusCode::kUnavailable : why.code(),
                     Text("the sessions of ", node.node, " are not known: ", why.message())});
  }
  return code;
}

nlohmann::ordered_json SessionJson(const std::string& node, const v1::SessionInfo& info) {
  nlohmann::ordered_json json = {
      {"node", node},
      {"id", info.id()},
      {"user", info.user()},
      {"client", info.address()},
      {"protocol", info.protocol()},
      {"state", info.state()},
      {"seconds", info.seconds()},
      {"statement", info.statement()},
      {"write_lock_seconds", nullptr},
      {"waits_for", std::vector<uint32_t>(info.waits_for().begin(), info.waits_for().end())},
      {"edge", info.edge()}};
  if (info.has_write_lock_seconds()) json["write_lock_seconds"] = info.write_lock_seconds();
  return json;
}

std::vector<std::string> SessionRow(const std::string& node, const v1::SessionInfo& info) {
  const auto seconds = [](double time) { return Text(static_cast<int64_t>(time), " s"); };
  return {Text(info.id()),
          node,
          info.user().empty() ? "-" : Printable(info.user()),
          Printable(info.address()),
          Printable(info.protocol()) + (info.edge().empty() ? "" : " (edge)"),
          info.state(),
          seconds(info.seconds()),
          info.has_write_lock_seconds() ? seconds(info.write_lock_seconds()) : "-",
          info.waits_for().empty() ? "-" : absl::StrJoin(info.waits_for(), ","),
          Printable(info.statement())};
}

void PrintSessionTable(const std::vector<std::vector<std::string>>& rows) {
  std::vector<size_t> widths(rows[0].size());
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i + 1 < row.size(); ++i) {
      line += row[i] + std::string(widths[i] + 2 - row[i].size(), ' ');
    }
    line += row.back();
    std::cout << line.erase(line.find_last_not_of(' ') + 1) << "\n";
  }
}

int RunSessionList(const GlobalOptions& options, const SessionFlags& flags) {
  const auto nodes = AskForSessions(options, flags.node);
  if (!nodes.ok()) return Conclude(nodes.status());
  auto sessions = nlohmann::ordered_json::array(), unknown = nlohmann::ordered_json::array();
  std::vector<std::vector<std::string>> rows = {{"ID", "NODE", "USER", "CLIENT", "PROTOCOL",
                                                 "STATE", "TIME", "WRITE LOCK", "WAITS FOR",
                                                 "STATEMENT"}};
  for (const SessionsOfNode& node : *nodes) {
    if (!node.list.ok()) {
      unknown.push_back({{"node", node.node}, {"error", Text(node.list.status().message())}});
      continue;
    }
    for (const v1::SessionInfo& info : node.list->sessions()) {
      sessions.push_back(SessionJson(node.node, info));
      rows.push_back(SessionRow(node.node, info));
    }
  }
  if (options.json()) {
    PrintJson({{"sessions", sessions}, {"unknown", unknown}});
  } else if (!sessions.empty()) {
    PrintSessionTable(rows);
  } else if (unknown.empty()) {
    std::cerr << "there are no sessions\n";
  }
  return ReportUnknownSessions(*nodes);
}

// The client of an edge may have a session of the same id on the writer and on a reader.
int RunSessionKill(const GlobalOptions& options, const SessionFlags& flags) {
  const auto nodes = AskForSessions(options, flags.node);
  if (!nodes.ok()) return Conclude(nodes.status());
  v1::KillSessionRequest request;
  request.set_id(flags.id);
  request.set_only_statement(flags.is_only_statement);
  std::vector<std::string> killed_at;
  for (const SessionsOfNode& node : *nodes) {
    if (!node.list.ok()) continue;
    const absl::Status killed =
        client::KillSession(node.address, request, kSessionCallTimeout).status();
    if (absl::IsNotFound(killed)) continue;
    if (!killed.ok()) return Conclude(killed);
    killed_at.push_back(node.node);
  }
  if (killed_at.empty()) {
    if (const int code = ReportUnknownSessions(*nodes); code != kExitOk) return code;
    return Conclude(absl::NotFoundError(
        Text("there is no session ", flags.id, ": `sextant session list` shows the sessions")));
  }
  if (options.json()) {
    PrintJson({{"id", flags.id},
               {"killed", flags.is_only_statement ? "statement" : "session"},
               {"nodes", killed_at}});
    return kExitOk;
  }
  for (const std::string& node : killed_at) {
    std::cerr << (flags.is_only_statement ? "killed the statement of session " : "killed session ")
              << flags.id << " on " << node << "\n";
  }
  return kExitOk;
}

}  // namespace

void AddSessionCommands(args::Command* app, Cli* cli) {
  static SessionFlags flags;  // lives as long as the callbacks that read it
  args::Command* const noun = AddNoun(app, "session", "Lists and kills SQL sessions.");
  const auto add_verb = [&](const char* name, const char* help, auto* run) {
    args::Command* const verb = AddVerb(noun, cli, name, help, Target::kDatabase, run, &flags);
    verb->add_option("--node", flags.node, "Asks only this compute node.")->type_name("NAME");
    return verb;
  };
  add_verb("list", "Shows your sessions on all compute nodes. An admin sees those of all users.",
           RunSessionList);
  args::Command* const kill =
      add_verb("kill", "Ends a session and rolls back its transaction.", RunSessionKill);
  kill->add_option("id", flags.id, "Id of the session, from `sextant session list`.")->required();
  kill->add_flag("--query", flags.is_only_statement,
                 "Stops only the running statement, and keeps the session.");
}

}  // namespace sextant::cli
