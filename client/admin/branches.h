// What commands, agents and the status know of branches (docs/guides/branches.md).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::admin {

// "copying, 12 MiB of 2.0 GiB", with the reason if the copy does not advance.
std::string BranchProgressText(const v1::BranchProgress& branch);
nlohmann::ordered_json BranchJson(const v1::BranchProgress& branch);

// Whether a writer among `nodes` says that its branch needs the parent no more.
bool IsBranchCopied(const std::vector<std::string>& nodes);

// The holds among a parent's consumers that are not in `used`. A new branch has its hold before it
// is listed, so only the holder of the cluster's lock may release them.
std::vector<std::string> UnusedHolds(const v1::NamedConsumers& consumers,
                                     const std::set<std::string>& used);

// Makes the writer among `parent_nodes` remove the consumer `hold`. It asks each node at least
// once, and goes on until `timeout` has passed.
absl::Status ReleaseParent(const std::vector<std::string>& parent_nodes, const std::string& hold,
                           absl::Duration timeout);

}  // namespace sextant::admin
