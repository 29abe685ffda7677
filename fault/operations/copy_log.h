// CopyLog: the restores and exports of a run, kept until its history is complete.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "fault/history/copies.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

class CopyLog {
 public:
  explicit CopyLog(Deployment* deployment) : deployment_(deployment) {}

  // A name for the next file, in the run's folder.
  std::string NewFile();
  // Reads `file`, which is said to be `copy`, and the primary's database as its original. An error:
  // the file is no sound database of the load.
  absl::Status Add(const std::string& file, DatabaseCopy copy);
  // Likewise, of a replaced region that was the primary between the two times.
  absl::Status AddSaved(const std::string& file, Nanos from, Nanos until);

  size_t size() const { return copies_.size() + saved_.size(); }
  std::vector<Anomaly> Check(const std::vector<ListTransaction>& history) const;

 private:
  struct Saved {
    std::string file;
    Lists lists;
    Nanos from = 0, until = 0;
  };

  Deployment* const deployment_;
  int files_ = 0;
  std::vector<DatabaseCopy> copies_;
  std::vector<Saved> saved_;
};

}  // namespace sextant::fault
