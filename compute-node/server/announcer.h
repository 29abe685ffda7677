// Announcer: tells the other compute nodes of this one, if their static lists do not name it.
//
// It calls the nodes in the directory, and those that they name. A node that has this one in its
// own list is not called again. The others forget this one when the calls end.
//
// Thread-safety: Start and Stop from one thread, Take from any.
#pragma once

#include <map>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "common/run/periodic_task.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/compute_service.h"
#include "compute-node/server/node_directory.h"

namespace sextant::server {

class Announcer {
 public:
  // All outlive it.
  Announcer(const ComputeFlags* flags, NodeDirectory* nodes, const NodeControl* self);

  // Does nothing with a fleet file, which lists every node, or in binlog mode.
  void Start();
  void Stop() { task_.Stop(); }
  // See NodeControl::TakeAnnouncement.
  bool Take(const v1::ComputeStatus& announcement);

 private:
  struct Reply {
    v1::ComputeStatus status;
    bool must_repeat = false;
  };

  absl::Duration Round();
  // This node's database, region and volume.
  v1::ComputeStatus Identity() const;
  static absl::StatusOr<Reply> Call(const std::string& address,
                                    const v1::ComputeStatus& announcement);

  const ComputeFlags& flags_;
  const bool is_on_;
  NodeDirectory& nodes_;
  const NodeControl& self_;
  // Of the task's thread:
  std::map<std::string, std::string> heard_of_;  // addresses by name, from the last round's replies
  std::set<std::string> informed_;               // names of the nodes that list this one
  run::PeriodicTask task_;                       // last: its thread uses all of the above
};

}  // namespace sextant::server
