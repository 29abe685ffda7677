// Flags of sextant-edge-node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/routes/etcd_options.h"
#include "common/rpc/flags.h"
#include "edge-node/sessions/read_your_writes.h"
#include "frontend/http/http_flags.h"
#include "frontend/listeners_tls.h"
#include "sql/session/memory_budget.h"

namespace sextant::edge {

// The name of a region that has none of its own.
inline constexpr char kOnlyRegion[] = "local";

struct NamedRegion {
  std::string name;
  std::vector<std::string> addresses;  // of its compute nodes
};

struct EdgeFlags {
  rpc::CommonFlags common;
  std::string node = "edge";
  std::string http_listen, mysql_listen;
  frontend::HttpFlags http;
  ReadOptions reads;
  frontend::ListenerTls listener_tls;
  std::string login_file;
  std::string databases_file;  // empty: the edge serves only main
  std::string fleet_file;      // in place of --region; empty: none
  std::string config_file;     // from which --region is reloaded; empty: none
  bool needs_login = false;
  bool has_no_console = false;
  std::vector<std::string> region_texts;
  std::vector<NamedRegion> regions;  // CheckEdgeFlags makes them
  EtcdOptions etcd;                  // no members: every user's route has all regions
  int margin_ms = 2, catch_up_ms = 100, patience_ms = 10'000;
  int sql_threads = 0;
  std::optional<uint64_t> sql_memory_bytes;
  uint64_t sql_temp_bytes = 16ull << 30;
};

// The values of --region. INVALID_ARGUMENT: one is malformed, or a name is repeated.
absl::StatusOr<std::vector<NamedRegion>> ParseRegions(const std::vector<std::string>& texts);

void AddEdgeFlags(args::Command* app, EdgeFlags* flags);
// INVALID_ARGUMENT: what no single flag's check has seen. Sets up TLS and the login, too.
absl::Status CheckEdgeFlags(EdgeFlags* flags);

}  // namespace sextant::edge
