// Place: what a URI says of the database to open: file:HOST:PORT[,...]?vfs=sextant&as_of=...
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/access.h"
#include "client/options.h"
#include "client/volume_types.h"

namespace sextant::extension {

struct Place {
  std::string name;  // HOST:PORT[,...], as it was given
  std::vector<std::string> endpoints;
  std::optional<client::Moment> as_of;
  client::Preference reads_from = client::Preference::kWriter;
  std::string login_file;
  client::Access access;  // the TLS files; the login is still in its file
};

// `name`: what stands between "file:" and "?". INVALID_ARGUMENT: it is no address, or a parameter
// is unknown or cannot be read. What a parameter does not say, the environment may: SEXTANT_TLS_CA,
// SEXTANT_TLS_CERT, SEXTANT_LOGIN_FILE, as for the `sextant` command.
absl::StatusOr<Place> ParsePlace(const std::string& name,
                                 const std::map<std::string, std::string>& parameters,
                                 absl::Time now);

}  // namespace sextant::extension
