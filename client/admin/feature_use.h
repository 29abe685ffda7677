// Decides what a cluster would lose under programs that lack some of its features. No I/O.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/storage.pb.h"
#include "sql/request/database_settings.h"

namespace sextant::admin {

// What was observed of one cluster or region. An error stands for what could not be observed.
struct ClusterFacts {
  bool is_secure = false;
  bool is_region = false;
  bool is_binlog = false;
  bool has_agents = false;
  bool has_cluster_archive = false;
  bool is_rejoining = false;
  bool has_revocations = false;
  bool has_branches = false;
  // The folder of a local cluster lists the databases other than `main`; separated by commas.
  bool has_database_list = false;
  std::string databases;
  absl::StatusOr<int64_t> users = absl::UnknownError("no node was queried");
  // The names of the users whose logins expire or have a target, separated by commas.
  absl::StatusOr<std::string> limited_users = absl::UnknownError("no node was queried");
  bool has_read_only_readers = false;
  // Its target; empty: the volume is not archived.
  absl::StatusOr<std::string> archive = absl::UnknownError("no node was queried");
  absl::StatusOr<sql::DatabaseSettings> settings = absl::UnknownError("no node was queried");
  // The names of the views and triggers that call MySQL's functions, separated by commas.
  absl::StatusOr<std::string> mysql_callers = absl::UnknownError("no node was queried");
  // Those of them that call a function which release a761f1c lacks.
  absl::StatusOr<std::string> newer_mysql_callers = absl::UnknownError("no node was queried");
  // Those that call a function which release 4d73892 lacks.
  absl::StatusOr<std::string> conversion_callers = absl::UnknownError("no node was queried");
  // Likewise those of the objects that use a Unicode collation.
  absl::StatusOr<std::string> collation_users = absl::UnknownError("no node was queried");
  // The tables with required columns (sql/schema/fills.h).
  absl::StatusOr<std::string> filled_tables = absl::UnknownError("no node was queried");
  absl::StatusOr<int64_t> shards = absl::UnknownError("no node was queried");
  // Whether each database is a raw volume, by its name.
  std::map<std::string, absl::StatusOr<bool>> is_raw;
  // The record logs of those volumes that are shared or have a retention, separated by commas.
  absl::StatusOr<std::string> logs_with_settings = std::string();
  std::vector<absl::StatusOr<v1::ComputeStatus>> compute_nodes;
  std::vector<absl::StatusOr<v1::NodeStatus>> storage_nodes;
};

struct FeatureLoss {
  enum class Kind {
    kNone,
    kWarning,  // a convenience ends; no data and no protection is lost
    kInUse,
    kUnknown,
    kCannotStart,  // the programs refuse the flags of the cluster's nodes
  };
  Kind kind = Kind::kNone;
  std::string text;
  std::string feature;
};

// One entry for each of the `missing` features that is or may be in use. A name that this release
// does not know is kUnknown.
std::vector<FeatureLoss> FindLosses(const std::set<std::string>& missing,
                                    const ClusterFacts& facts);

}  // namespace sextant::admin
