// The periods that a report marks on its timeline. Pure.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

namespace sextant::report {

struct Mark {
  enum Kind { kFault, kCollection, kUnknown };
  Kind kind = kFault;
  double from = 0, to = 0;  // in seconds since the load began
  std::string what;
};
nlohmann::ordered_json ToJson(const std::vector<Mark>& marks);
// One line for each fault that begins before `end`.
std::string FaultLines(const std::vector<Mark>& marks, double end);

// Joins consecutive observations of one condition into a mark.
class MarkList {
 public:
  // An empty `what` says that no condition of this kind holds at that time.
  void Observe(double at, Mark::Kind kind, const std::string& what);
  const std::vector<Mark>& marks() const { return marks_; }

 private:
  std::vector<Mark> marks_;
  std::map<Mark::Kind, size_t> open_;  // indexes of marks_
};

}  // namespace sextant::report
