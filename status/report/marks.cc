// See marks.h.
#include "status/report/marks.h"

#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"

namespace sextant::report {

nlohmann::ordered_json ToJson(const std::vector<Mark>& marks) {
  constexpr const char* kKindNames[] = {"fault", "collection", "unknown"};
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const Mark& mark : marks) {
    list.push_back({{"kind", kKindNames[mark.kind]},
                    {"from", mark.from},
                    {"to", mark.to},
                    {"what", mark.what}});
  }
  return list;
}

std::string FaultLines(const std::vector<Mark>& marks, double end) {
  std::string lines;
  for (const Mark& mark : marks) {
    if (mark.kind != Mark::kFault || mark.from >= end) continue;
    lines += absl::StrFormat("  seen from %.1f to %.1f s: %s\n", mark.from, mark.to, mark.what);
  }
  return lines;
}

void MarkList::Observe(double at, Mark::Kind kind, const std::string& what) {
  if (const auto open = open_.find(kind); open != open_.end()) {
    Mark& mark = marks_[open->second];
    mark.to = at;
    if (mark.what == what) return;
    open_.erase(open);
  }
  if (what.empty()) return;
  open_[kind] = marks_.size();
  marks_.push_back({kind, at, at, what});
}

}  // namespace sextant::report
