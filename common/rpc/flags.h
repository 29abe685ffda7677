// Command line of every Sextant server: the flags they share, and one rule of where a value comes
// from.
//
//   flag  >  environment  >  config file  >  default
//
// `--metrics-listen` is SEXTANT_METRICS_LISTEN in the environment and `metrics-listen:` in the YAML
// file that --config names (config_file.h). An unknown or repeated key is a usage error.
// Durations are integers with the unit in the flag's name (--commit-timeout-ms); sizes take "64KiB"
// (AddByteSize).
//
//   args::Command app("Hosts segments of Sextant volumes.", "sextant-storage-node");
//   rpc::CommonFlags common;
//   rpc::AddCommonFlags(&app, &common);
//   app.add_option("--node", node, "Names this node.")->required();
//   if (auto exit_code = rpc::ParseFlags(&app, argc, argv)) return *exit_code;
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/args/command.h"
#include "common/rpc/logging.h"
#include "common/rpc/server.h"
#include "common/rpc/tls.h"

namespace sextant::rpc {

inline constexpr int kExitFailure = 1;  // it was asked properly and failed
using args::kExitUsage;                 // wrong flag, value, environment variable or config file

struct CommonFlags {
  ServerOptions server;  // --listen, --metrics-listen, --ready-file
  LogOptions log;        // --log-level, --log-format; `process` and `node` are the caller's to fill
  TlsFiles tls;          // --tls-cert, --tls-key, --tls-ca; in use once the flags are parsed
  bool is_insecure = false;
};

// Adds --listen, --metrics-listen, --ready-file, --failpoint, --log-level, --log-format, --insecure
// and those of TLS; their defaults are what `flags` holds now.
void AddCommonFlags(args::Command* app, CommonFlags* flags);

// Whether the server may listen beyond its host without TLS: it has --insecure, or an agent has
// started it. An agent gives its servers TLS unless it has --insecure itself.
bool MayBeInsecure(const CommonFlags& flags);
// INVALID_ARGUMENT: --listen would admit other hosts without TLS. Call it once TLS is set up.
absl::Status CheckListenIsClosed(const CommonFlags& flags);

// What a size may be, both ends included.
struct ByteRange {
  uint64_t least = 0;
  uint64_t most = 1ull << 50;
};
// Of what is kept in memory: all that this machine has.
ByteRange UpToMemory(uint64_t least = 0);

// An option whose value is a byte size; the default is what *bytes holds now. Another value than
// `range` has is a usage error that names it.
args::Option* AddByteSize(args::Command* app, const std::string& name, uint64_t* bytes,
                          const std::string& description, ByteRange range = {});
// The same for a size that has no default.
args::Option* AddByteSize(args::Command* app, const std::string& name,
                          std::optional<uint64_t>* bytes, const std::string& description,
                          ByteRange range = {});

// Adds --version and --config, then parses. A value: exit with it now (help and version print to
// stdout and give 0, a usage error prints to stderr and gives kExitUsage). Call after all options
// were added.
std::optional<int> ParseFlags(args::Command* app, int argc, const char* const* argv);

// "sextant-storage-node 1.2.3"
std::string VersionLine(const std::string& program);

}  // namespace sextant::rpc
