// How nodes tell their release in statuses and claims, and how their peers check it.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/release.h"
#include "common/base/text.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::rpc {

// Only the previous release reads the flags that these functions set. It refuses a peer without
// them, or takes it for an older one.
inline void TellRelease(v1::NodeStatus* status) {
  status->set_release(std::string(kThisRelease));
  status->set_knows_terms(true);
  status->set_knows_databases(true);
  status->set_knows_raw_volumes(true);
}
inline void TellRelease(v1::ComputeStatus* status) {
  status->set_release(std::string(kThisRelease));
  status->set_takes_edges(true);
  status->set_knows_raw_volumes(true);
  status->set_archives_shards(true);
}
inline void TellRelease(v1::RaiseEpochRequest* claim) {
  claim->set_release(std::string(kThisRelease));
  claim->set_waits_for_leases(true);
}

// The previous release does not tell its name, so a message is taken for one of it if it has the
// newest field that this always sets. A few older releases pass too, but none that endangers data.
inline std::string_view ToldRelease(std::string_view told, bool has_newest_field) {
  return told.empty() && has_newest_field ? kOldestPeer : told;
}

inline absl::Status CheckPeer(const v1::NodeStatus& status) {
  return CheckRelease(Text("storage node ", status.node()),
                      ToldRelease(status.release(), status.has_clock()));
}
// The status must not be a withheld one.
inline absl::Status CheckPeer(const v1::ComputeStatus& status) {
  return CheckRelease(Text("compute node ", status.node()),
                      ToldRelease(status.release(), status.has_clock()));
}
inline absl::Status CheckPeer(const v1::RaiseEpochRequest& claim) {
  return CheckRelease("the writer", ToldRelease(claim.release(), claim.waits_for_leases()));
}

}  // namespace sextant::rpc
