// The verbs that take access to a cluster of agents away.
#pragma once

#include "cli/command/context.h"

namespace sextant::cli {

void AddRevokeVerb(args::Command* noun, Cli* cli);  // of `token`
void AddRotateVerb(args::Command* noun, Cli* cli);  // of `certificate`

}  // namespace sextant::cli
