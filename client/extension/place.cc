// See place.h.
#include "client/extension/place.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string_view>

#include "absl/strings/str_split.h"
#include "client/moment_text.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/database_address.h"

namespace sextant::extension {
namespace {

// Those of SQLite that make sense here. "immutable" and "nolock" would read without a transaction.
constexpr std::string_view kOfSqlite[] = {"vfs", "mode", "cache"};

absl::Status CheckAddress(const std::string& address) {
  const std::optional<HostPort> parsed = ParseHostPort(address);
  if (parsed && parsed->port > 0 && address.find('/') == std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError(Text(
      "'", address, "' is not the address of a compute node: open file:HOST:PORT?vfs=sextant"));
}

absl::StatusOr<client::Preference> PreferenceOf(const std::string& text) {
  if (text == "writer") return client::Preference::kWriter;
  if (text == "reader") return client::Preference::kReader;
  if (text == "any") return client::Preference::kAny;
  return absl::InvalidArgumentError(Text("reads_from=", text, ": expected writer, reader or any"));
}

std::string FromEnvironment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::Status Set(const std::string& key, const std::string& value, absl::Time now, Place* place) {
  if (key == "as_of") {
    ASSIGN_OR_RETURN(place->as_of, client::ParseMoment(value, now));
  } else if (key == "reads_from") {
    ASSIGN_OR_RETURN(place->reads_from, PreferenceOf(value));
  } else if (key == "login_file") {
    place->login_file = value;
  } else if (key == "tls_ca") {
    place->access.tls_ca = value;
  } else if (key == "tls_cert") {
    place->access.tls_cert = value;
  } else if (std::ranges::find(kOfSqlite, key) == std::end(kOfSqlite)) {
    // The value may be a password.
    return absl::InvalidArgumentError(
        Text("there is no parameter ", key,
             ": the parameters are as_of, reads_from, login_file, tls_ca and tls_cert"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Place> ParsePlace(const std::string& name,
                                 const std::map<std::string, std::string>& parameters,
                                 absl::Time now) {
  Place place{.name = name, .endpoints = absl::StrSplit(name, ',')};
  for (const std::string& endpoint : place.endpoints) {
    RETURN_IF_ERROR(CheckAddress(rpc::WithoutDatabase(endpoint)));
  }
  place.login_file = FromEnvironment("SEXTANT_LOGIN_FILE");
  place.access.tls_ca = FromEnvironment("SEXTANT_TLS_CA");
  place.access.tls_cert = FromEnvironment("SEXTANT_TLS_CERT");
  for (const auto& [key, value] : parameters) RETURN_IF_ERROR(Set(key, value, now, &place));
  return place;
}

}  // namespace sextant::extension
