// Checks of flag values that say what is wrong in a few words.
#pragma once

#include <cmath>
#include <cstdlib>
#include <string>

#include "common/args/command.h"
#include "common/base/host_port.h"

namespace sextant::rpc {

// NaN if `text` is no number.
inline double NumberIn(const std::string& text) {
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  return text.empty() || *end != '\0' ? NAN : value;
}

// CLI11's own PositiveNumber and NonNegativeNumber answer with the largest double, 309 digits.
inline const args::Check kAboveZero = args::CheckBy(
    [](std::string& text) {
      return NumberIn(text) > 0 ? std::string() : "must be a number above 0, not " + text;
    },
    "POSITIVE");
inline const args::Check kNotNegative = args::CheckBy(
    [](std::string& text) {
      return NumberIn(text) >= 0 ? std::string() : "must be 0 or a number above it, not " + text;
    },
    "NONNEGATIVE");

// Adds an option whose value must pass `check`. Its help shows what *value holds now as the
// default.
template <typename Number>
args::Option* AddNumber(args::Command* app, const char* name, Number* value, const char* help,
                        const args::Check& check) {
  return app->add_option(name, *value, help)->check(check)->capture_default_str();
}

// What is wrong with an address to connect to; empty: nothing. Without a port gRPC would try that
// of HTTPS; of one too large, its lower 16 bits.
inline std::string FaultOfAddress(const std::string& text) {
  if (IsGrpcTarget(text) && !text.ends_with(":0")) return "";
  if (text.find(':') == std::string::npos || text.ends_with(':') || text.ends_with(']')) {
    return "'" + text + "' has no port: write HOST:PORT";
  }
  if (HostOf(text).empty()) return "'" + text + "' has no host: write HOST:PORT";
  return text.substr(text.rfind(':') + 1) + " is not a valid port (1 to 65535)";
}
inline const args::Check kAddress = args::CheckBy(FaultOfAddress);

}  // namespace sextant::rpc
