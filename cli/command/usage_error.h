// What to say of a command line that cannot be understood.
#pragma once

#include <string>

#include "common/args/command.h"

namespace sextant::cli {

// `error` is what the parsing of `app` has ended with.
std::string ExplainUsageError(const args::Command& app, const args::Stop& error);

}  // namespace sextant::cli
