// See groups.h.
#include "status/groups.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

std::vector<std::string> MemberNames(const v1::PgProgress& pg) {
  std::vector<std::string> names;
  for (const v1::MemberProgress& member : pg.members()) {
    names.push_back(member.node() + (rpc::StateOf(member) == MemberState::kLost ? " (lost)" : ""));
  }
  return names;
}

std::string LinesOfGroup(const v1::PgProgress& pg, const std::vector<admin::ChangeView>& changes) {
  std::string text = Text("pg ", pg.pg(), "  membership ", pg.membership(),
                          pg.is_in_effect() ? "  " : " (not in effect yet)  ",
                          absl::StrJoin(MemberNames(pg), " "), "\n");
  for (const admin::ChangeView& change : changes) {
    if (change.pg == pg.pg()) text += Text("      ", admin::DescribeChange(change), "\n");
  }
  return text;
}

// "0-3,7" of ascending numbers.
std::string RangesText(const std::vector<uint32_t>& numbers) {
  std::vector<std::string> ranges;
  for (size_t first = 0, last = 0; first < numbers.size(); first = ++last) {
    while (last + 1 < numbers.size() && numbers[last + 1] == numbers[last] + 1) ++last;
    ranges.push_back(last == first ? Text(numbers[first])
                                   : Text(numbers[first], "-", numbers[last]));
  }
  return absl::StrJoin(ranges, ",");
}

}  // namespace

std::string DrawGroups(const v1::ComputeStatus& writer,
                       const std::vector<admin::ChangeView>& changes) {
  std::string text;
  for (const v1::PgProgress& pg : writer.pgs()) text += LinesOfGroup(pg, changes);
  return text;
}

std::string DrawGroupsByCopyset(const v1::ComputeStatus& writer,
                                const std::vector<admin::ChangeView>& changes) {
  std::map<std::string, std::vector<uint32_t>> pgs_by_members;
  std::string changing;
  for (const v1::PgProgress& pg : writer.pgs()) {
    if (!pg.is_in_effect() || !pg.changes().empty()) {
      changing += LinesOfGroup(pg, changes);
      continue;
    }
    std::vector<std::string> names = MemberNames(pg);
    std::ranges::sort(names);
    pgs_by_members[absl::StrJoin(names, " ")].push_back(pg.pg());
  }
  std::map<uint32_t, std::string> lines;  // by the first group
  for (const auto& [members, pgs] : pgs_by_members) {
    lines[pgs.front()] = Text("pg ", RangesText(pgs), "  ", members, "\n");
  }
  std::string text;
  for (const auto& [first, line] : lines) text += line;
  return text + changing;
}

}  // namespace sextant::cli
