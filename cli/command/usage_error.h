// What to say of a command line that cannot be understood.
#pragma once

#include <string>
#include <vector>

#include "common/args/command.h"

namespace sextant::cli {

// `error` is what the parsing of `app` has ended with.
std::string ExplainUsageError(const args::Command& app, const args::Stop& error);

// The one of `words` that `word` was probably meant to be; empty: none is near.
std::string NearestWord(const std::string& word, const std::vector<std::string>& words);

}  // namespace sextant::cli
