// CLI11 with YAML files and the environment above them. See flags.h.
#include "common/rpc/flags.h"

#include <CLI/CLI.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <sstream>
#include <vector>

#include "common/base/byte_size.h"
#include "common/base/features.h"
#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/failpoint/failpoint.h"
#include "common/rpc/checked_tls.h"
#include "common/rpc/config_file.h"

namespace sextant::rpc {
namespace {

bool IsSetInEnvironment(const CLI::Option& option) {
  const char* value = std::getenv(option.get_envname().c_str());
  return value != nullptr && *value != '\0';
}

// YAML for CLI11. CLI11 asks the file before the environment and keeps what it finds first, so keys
// that the environment sets are left out here: that is what puts the environment above the file.
class YamlConfig : public CLI::Config {
 public:
  explicit YamlConfig(const CLI::App* app) : app_(app) {}

  std::vector<CLI::ConfigItem> from_config(std::istream& in) const override {
    std::ostringstream text;
    text << in.rdbuf();
    const absl::StatusOr<std::vector<ConfigEntry>> entries = ParseConfig(text.str());
    if (!entries.ok()) throw CLI::ConfigError(Text("config file: ", entries.status().message()));
    std::vector<CLI::ConfigItem> items;
    for (const ConfigEntry& entry : *entries) {
      const CLI::Option* option = app_->get_option_no_throw("--" + entry.key);
      if (option == nullptr || !option->get_configurable()) {
        throw CLI::ConfigError(Text("config file: unknown key \"", entry.key, "\" (line ",
                                    entry.line, "); ", app_->get_name(),
                                    " --help lists the flags, which are the keys"));
      }
      if (entry.values.empty() || IsSetInEnvironment(*option)) continue;
      items.push_back({.name = entry.key, .inputs = entry.values});
    }
    return items;
  }

  std::string to_config(const CLI::App*, bool, bool, std::string) const override { return ""; }

 private:
  const CLI::App* app_;
};

void AddTlsFlags(CLI::App* app, TlsFiles* files, const std::string* listen) {
  app->add_option("--tls-cert", files->cert,
                  "PEM file of this node's certificate: with it, all connections use TLS. It is "
                  "reloaded when it changes.")
      ->type_name("FILE");
  app->add_option("--tls-key", files->key, "PEM file of its private key. [the file of --tls-cert]")
      ->type_name("FILE");
  app->add_option("--tls-ca", files->ca,
                  "PEM file of the cluster's own authority. Any holder of a certificate that it "
                  "signed can act as a node or control the cluster.")
      ->type_name("FILE");
  app->final_callback([files, listen] {
    if (files->key.empty()) files->key = files->cert;
    const bool is_whole = files->cert.empty() == files->ca.empty();
    const absl::Status status =
        is_whole
            ? UseCheckedTls(*files, HostOf(*listen))
            : absl::InvalidArgumentError("a server needs both this flag and --tls-ca, or neither");
    if (!status.ok()) throw CLI::ValidationError("--tls-cert", std::string(status.message()));
  });
}

}  // namespace

void AddCommonFlags(CLI::App* app, CommonFlags* flags) {
  app->add_option("--listen", flags->server.listen,
                  "Address of the gRPC server, HOST:PORT; port 0 picks a free one.")
      ->capture_default_str();
  app->add_option("--metrics-listen", flags->server.metrics_listen,
                  "Address of the Prometheus metrics, http://HOST:PORT/metrics; empty: none.")
      ->capture_default_str();
  app->add_option("--ready-file", flags->server.ready_file,
                  "File for the bound addresses and the process id, as JSON.");
  app->add_option_function<std::vector<std::string>>(
      "--failpoint",
      [](const std::vector<std::string>& specs) {
        for (const std::string& spec : specs) {
          const absl::Status armed = ArmFailpoint(spec);
          if (!armed.ok())
            throw CLI::ValidationError("--failpoint", std::string(View(armed.message())));
        }
      },
      "A fault for tests: NAME=error|crash|delay:MS|on, with @N from the N-th time on.");
  app->add_option("--log-level", flags->log.level, "Lowest level that is logged.")
      ->check(CLI::IsMember({"trace", "debug", "info", "warn", "error", "off"}))
      ->capture_default_str();
  app->add_option("--log-format", flags->log.format, "Format of log lines.")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  AddTlsFlags(app, &flags->tls, &flags->server.listen);
}

ByteRange UpToMemory(uint64_t least) {
  constexpr uint64_t kMiB = 1 << 20;
  const uint64_t memory =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return {least, std::max(least, memory / kMiB * kMiB)};
}

CLI::Option* AddByteSize(CLI::App* app, const std::string& name, uint64_t* bytes,
                         const std::string& description, ByteRange range) {
  auto parse = [bytes, name, range](const std::string& text) {
    const absl::StatusOr<uint64_t> parsed = ParseByteSize(text);
    if (!parsed.ok())
      throw CLI::ValidationError(name, std::string(View(parsed.status().message())));
    if (*parsed < range.least || *parsed > range.most) {
      throw CLI::ValidationError(
          name, Text(text, " is not in the range from ", FormatByteSize(range.least), " to ",
                     FormatByteSize(range.most)));
    }
    *bytes = *parsed;
  };
  return app->add_option_function<std::string>(name, parse, description)
      ->type_name("SIZE")
      ->default_str(FormatByteSize(*bytes));
}

std::optional<int> ParseFlags(CLI::App* app, int argc, const char* const* argv) {
  if (app->get_version_ptr() == nullptr) {
    app->set_version_flag("--version", VersionLine(app->get_name()));
  }
  app->get_version_ptr()->configurable(false);
  const auto print_features = [] {
    std::string line = feature::kListPrefix;
    for (const std::string_view name : feature::kAll) line += Text(" ", name);
    throw CLI::CallForVersion(line, 0);
  };
  if (app->get_option_no_throw("--features") == nullptr) {
    app->add_flag_callback(
           "--features", print_features,
           "Prints the features that `sextant cluster upgrade` compares, and exits.")
        ->configurable(false);
  }
  app->set_config("--config", "", "Reads flags from a YAML file (keys are flag names).")
      ->configurable(false);
  app->config_formatter(std::make_shared<YamlConfig>(app));
  app->allow_config_extras(CLI::config_extras_mode::error);
  for (CLI::Option* option : app->get_options()) {
    if (option->get_lnames().empty() || !option->get_configurable()) continue;
    option->envname(EnvironmentName(option->get_lnames().front()));
  }
  try {
    app->parse(argc, argv);
  } catch (const CLI::Success& e) {  // --help, --version
    return app->exit(e, std::cout, std::cerr);
  } catch (const CLI::ParseError& e) {
    std::cerr << app->get_name() << ": " << e.what() << "\n";
    return kExitUsage;
  }
  return std::nullopt;
}

std::string VersionLine(const std::string& program) { return Text(program, " ", SEXTANT_VERSION); }

}  // namespace sextant::rpc
