// SQL sessions that read in one region and write in the region that writes.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/options.h"
#include "client/sql_calls.h"

namespace sextant::cli {

// `endpoints` are the compute nodes of `region`. options.preference chooses among them, with the
// mirror in the place of the writer. A read fails with UNAVAILABLE if none of them serves. A read
// that must run at the writer of another region prints a note, once.
std::unique_ptr<client::SqlCalls> NewCallsInRegion(std::string region,
                                                   std::vector<std::string> endpoints,
                                                   client::SessionOptions options);

}  // namespace sextant::cli
