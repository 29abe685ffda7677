// StaticDeployment: a Deployment whose nodes have static lists, and stay down when they end.
#pragma once

#include <string>

#include "fault/operations/deployment.h"

namespace sextant::fault {

class StaticDeployment final : public Deployment {
 public:
  using Deployment::Deployment;

  Words On(const std::string& volume, Words command) const override;
  absl::Status FindNodes() override;
  bool IsDown(const std::string& region, const std::string& node) const override;
  absl::StatusOr<cli::ProcessId> ProcessOf(const std::string& region,
                                           const std::string& node) const override;
  absl::Status CheckProcesses() const override;

 private:
  std::vector<Server> Servers() const override;
  std::string DataFolderOf(const std::string& region, const std::string& node) const override;
};

}  // namespace sextant::fault
