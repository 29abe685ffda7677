// The features of this release that an earlier release would ignore or could not open. Core.
//
// Every server prints these names for --features. Before `sextant cluster upgrade` changes to
// programs that lack one, it checks that the cluster does not use it. To add a feature, add its
// name here and a row to the table in client/admin/feature_use.cc. Never rename or remove a name.
#pragma once

#include <string_view>

namespace sextant::feature {

inline constexpr char kUsers[] = "users";
inline constexpr char kTls[] = "tls";
inline constexpr char kArchive[] = "archive";
inline constexpr char kRegions[] = "regions";
inline constexpr char kFailover[] = "failover";
inline constexpr char kFrontends[] = "frontends";
inline constexpr char kArchiveTimelines[] = "archive-timelines";
inline constexpr char kCommitTimes[] = "commit-times";
inline constexpr char kRegionClaims[] = "region-claims";
inline constexpr char kMirrorTerms[] = "mirror-terms";
inline constexpr char kDatabaseSettings[] = "database-settings";
inline constexpr char kMysqlFunctions[] = "mysql-functions";
inline constexpr char kDatabases[] = "databases";
inline constexpr char kShards[] = "shards";
inline constexpr char kFleet[] = "fleet";
inline constexpr char kRawVolumes[] = "raw-volumes";
inline constexpr char kMysqlIsolation[] = "mysql-isolation";
inline constexpr char kMysqlBinaryCollation[] = "mysql-binary-collation";
inline constexpr char kShardArchive[] = "shard-archive";
inline constexpr char kUnicodeCollations[] = "unicode-collations";
inline constexpr char kNamedConsumers[] = "named-consumers";
inline constexpr char kLoginLimits[] = "login-limits";
inline constexpr char kReadOnlyReaders[] = "read-only-readers";
inline constexpr char kNewerMysqlFunctions[] = "newer-mysql-functions";
inline constexpr char kClusterArchive[] = "cluster-archive";
inline constexpr char kAgentRejoin[] = "agent-rejoin";
inline constexpr char kRevocations[] = "revocations";
inline constexpr char kLogSettings[] = "log-settings";
inline constexpr char kBranches[] = "branches";
inline constexpr char kRequiredColumns[] = "required-columns";
inline constexpr char kMysqlConversions[] = "mysql-conversions";
inline constexpr char kAutoStatistics[] = "auto-statistics";

// Release bc3070b has these, and no --features flag. The list is closed.
inline constexpr std::string_view kOfBc3070b[] = {kUsers,   kTls,      kArchive,
                                                  kRegions, kFailover, kFrontends};

inline constexpr std::string_view kAll[] = {
    kUsers,
    kTls,
    kArchive,
    kRegions,
    kFailover,
    kFrontends,
    kArchiveTimelines,
    kCommitTimes,
    kRegionClaims,
    kMirrorTerms,
    kDatabaseSettings,
    kMysqlFunctions,
    kDatabases,
    kShards,
    kFleet,
    kRawVolumes,
    kMysqlIsolation,
    kMysqlBinaryCollation,
    kShardArchive,
    kUnicodeCollations,
    kNamedConsumers,
    kLoginLimits,
    kReadOnlyReaders,
    kNewerMysqlFunctions,
    kClusterArchive,
    kAgentRejoin,
    kRevocations,
    kLogSettings,
    kBranches,
    kRequiredColumns,
    kMysqlConversions,
    kAutoStatistics,
};

// The output of --features is one line: this word, then the names, separated by spaces.
inline constexpr char kListPrefix[] = "features:";

}  // namespace sextant::feature
