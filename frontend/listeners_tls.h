// ListenerTls: how the ports for SQL clients are encrypted, and the flags that set it.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "common/args/command.h"

namespace sextant::frontend {

inline constexpr char kHttpProtocol[] = "http";
inline constexpr char kMysqlProtocol[] = "mysql";

// By default the ports show the certificate of the process (common/rpc/tls.h), if it has one.
struct ListenerTls {
  std::string cert, key;               // PEM files for these ports alone; one may hold both
  std::vector<std::string> plaintext;  // protocols that are served without TLS

  bool IsPlaintext(std::string_view protocol) const {
    return std::ranges::find(plaintext, protocol) != plaintext.end();
  }
};

void AddListenerTlsFlags(args::Command* app, ListenerTls* tls);

}  // namespace sextant::frontend
