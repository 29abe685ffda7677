// See adopted.h.
#include "agent/server/adopted.h"

#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "common/auth/certificate.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/json/json_text.h"
#include "common/rpc/config_file.h"

namespace sextant::fleet {
namespace {

using ConfigValues = std::map<std::string, std::vector<std::string>>;

// JSON is YAML too.
std::string SettingsText(ConfigValues values) {
  for (const char* key :
       {"peer", "storage-node", "spare-node", "compute-node", "create-volume", "role", "take-over",
        "volume", "databases", "region", "tls-cert", "tls-key", "tls-ca"}) {
    values.erase(key);
  }
  nlohmann::json json = nlohmann::json::object();
  for (const auto& [key, list] : values) {
    json[key] = list.size() == 1 ? nlohmann::json(list.front()) : nlohmann::json(list);
  }
  return JsonText(json, 2) + "\n";
}

absl::Status CheckAdopted(const ServerReport& server, const std::string& zone, bool has_tls,
                          const AgentFlags& flags) {
  if (server.kind() == ServerReport::STORAGE && zone != flags.zone) {
    return absl::InvalidArgumentError(Text("its zone is ", zone, ", but --zone is ", flags.zone));
  }
  if (server.kind() != ServerReport::EDGE &&
      ParseHostPort(server.listen()).value_or(HostPort()).port == 0) {
    return absl::InvalidArgumentError("it needs a fixed port under `listen`");
  }
  if (has_tls != flags.is_insecure || server.kind() == ServerReport::EDGE) return absl::OkStatus();
  return absl::InvalidArgumentError(has_tls ? "it uses TLS, so leave --insecure out"
                                            : "it uses no TLS, so the agent needs --insecure");
}

absl::StatusOr<std::optional<AdoptedServer>> ReadAdopted(const std::string& path,
                                                         const AgentFlags& flags) {
  ASSIGN_OR_RETURN(std::string text, file::Read(path));
  ASSIGN_OR_RETURN(const std::vector<rpc::ConfigEntry> entries, rpc::ParseConfig(std::move(text)));
  ConfigValues values;
  for (const rpc::ConfigEntry& entry : entries) {
    if (!entry.values.empty()) values[entry.key] = entry.values;
  }
  const auto value = [&values](const char* key, const char* otherwise = "") -> std::string {
    return values.contains(key) ? values.at(key).front() : otherwise;
  };
  const bool is_compute = values.contains("storage-node") || values.contains("compute-node");
  if (!values.contains("node-name") && !is_compute) return std::nullopt;
  AdoptedServer adopted{.config = path,
                        .data_dir = value("data-dir"),
                        .hosts = auth::HostsOfCertificate(value("tls-cert")),
                        .settings = SettingsText(values)};
  ServerReport& server = adopted.server;
  server.set_name(value("node-name", "writer"));
  server.set_kind(values.contains("zone") ? ServerReport::STORAGE
                  : is_compute            ? ServerReport::COMPUTE
                                          : ServerReport::EDGE);
  server.set_listen(value("listen"));
  server.set_metrics(value("metrics-listen"));
  server.set_http(value("http-listen"));
  server.set_mysql(value("mysql-listen"));
  if (is_compute) server.set_database(value("database", kMainDatabase));
  RETURN_IF_ERROR(CheckAdopted(server, value("zone"), values.contains("tls-cert"), flags));
  return adopted;
}

}  // namespace

absl::StatusOr<std::vector<AdoptedServer>> ReadAdoptedServers(const AgentFlags& flags) {
  std::vector<AdoptedServer> servers;
  if (flags.adopt.empty()) return servers;
  std::error_code error;
  std::set<std::string> paths;
  for (const auto& entry : std::filesystem::directory_iterator(flags.adopt, error)) {
    const std::filesystem::path& path = entry.path();
    if (path.extension() == ".yaml" || path.extension() == ".yml") paths.insert(path.string());
  }
  if (error)
    return absl::InvalidArgumentError(file::Error("read", flags.adopt, error.value()).message());
  for (const std::string& path : paths) {
    absl::StatusOr<std::optional<AdoptedServer>> server = ReadAdopted(path, flags);
    if (!server.ok()) {
      return absl::InvalidArgumentError(
          Text("cannot adopt ", path, ": ", server.status().message()));
    }
    if (server->has_value()) servers.push_back(**std::move(server));
  }
  if (!servers.empty()) return servers;
  return absl::InvalidArgumentError(
      Text(flags.adopt, " has no .yaml file with a `node-name`, so there is nothing to adopt"));
}

}  // namespace sextant::fleet
