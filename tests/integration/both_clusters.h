// BothClustersTest: each test runs on a cluster of real processes, and on one inside this process.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "tests/integration/cluster.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {

enum class ClusterKind { kEmbedded, kProcess };

class BothClustersTest : public ::testing::TestWithParam<ClusterKind> {
 protected:
  explicit BothClustersTest(ClusterOptions options = {}) : options_(std::move(options)) {}
  void SetUp() override {
    options_.directory = folder_.path() + "/cluster";
    cluster_ = GetParam() == ClusterKind::kEmbedded ? MakeEmbeddedCluster(options_)
                                                    : MakeProcessCluster(options_);
    ASSERT_OK(cluster_->Up());
  }
  void TearDown() override {
    cluster_.reset();
    if (HasFailure()) folder_.Keep();
  }

  ClusterOptions options_;
  TemporaryFolder folder_;
  std::unique_ptr<Cluster> cluster_;
};

inline auto BothClusters() {
  return ::testing::Values(ClusterKind::kEmbedded, ClusterKind::kProcess);
}
inline std::string KindName(const ::testing::TestParamInfo<ClusterKind>& info) {
  return info.param == ClusterKind::kEmbedded ? "Embedded" : "Process";
}

}  // namespace sextant::testing
