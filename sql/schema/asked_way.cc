// See asked_way.h.
#include "sql/schema/asked_way.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "common/base/text.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kAlgorithms[] = {"default", "instant", "nocopy", "inplace", "copy"};
constexpr std::string_view kLocks[] = {"default", "none", "shared", "exclusive"};

absl::Status RefuseClause(std::string_view clause, std::string_view reason) {
  return NumberedError(
      1846, Text(clause, " is not supported. Reason: ", reason,
                 ". The table is larger than --sql-small-table. Use pt-online-schema-change (not "
                 "with shards), or "
                 "leave the clause out. "
                 "With --sql-small-table=1024TiB, the compute node accepts every clause."));
}

}  // namespace

absl::StatusOr<std::string> JudgeAskedWay(const AskedWay& way, const Method& method,
                                          bool is_large) {
  const std::string algorithm = "ALGORITHM=" + absl::AsciiStrToUpper(way.algorithm);
  const std::string lock = "LOCK=" + absl::AsciiStrToUpper(way.lock);
  if (is_large && !method.is_instant()) {
    const bool rebuilds = method.kind == Method::kRebuild;
    const std::string reason =
        Text("The writers of all tables wait while ",
             rebuilds ? "the table is rebuilt, because " + method.why_rebuilt : method.why_read);
    if (way.algorithm == "instant" && rebuilds) return RefuseClause(algorithm, reason);
    if (way.lock == "none") return RefuseClause(lock, reason);
    const bool forbids_copy = way.algorithm == "inplace" || way.algorithm == "nocopy";
    if (way.algorithm == "instant" || (forbids_copy && rebuilds))
      return Text(algorithm, " is ignored. ", reason);
    if (way.lock == "exclusive") return lock + " is ignored. No change stops readers";
  }
  if (std::ranges::count(kAlgorithms, way.algorithm) == 0)
    return algorithm + " is unknown, and is ignored";
  return std::ranges::count(kLocks, way.lock) == 0 ? lock + " is unknown, and is ignored" : "";
}

}  // namespace sextant::schema
