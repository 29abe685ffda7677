// `sextant token create`, for a command that starts agents itself.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace sextant::cli {

// Writes FOLDER/token, and renews FOLDER/operator.pem if it is due. The folder has an authority.
// `cluster` is as in auth::Holder.
absl::Status WriteToken(const std::string& folder, absl::Duration life,
                        const std::string& cluster = "");

}  // namespace sextant::cli
