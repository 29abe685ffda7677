// What an edge concludes from the status of a compute node.
#include "edge-node/regions/region_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/node_report.h"

namespace sextant::edge {
namespace {

TEST(RegionBook, ANodeThatRefusesTheEdgeIsShownWithItsReason) {
  v1::ComputeStatus status;
  status.set_role("writer");
  status.set_phase("open");
  status.mutable_refusal()->set_code(static_cast<uint32_t>(absl::StatusCode::kUnauthenticated));
  status.mutable_refusal()->set_message("wrong user or password");
  RegionBook book({"a:1"});
  book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
  EXPECT_FALSE(book.EndRound().has_value());
  EXPECT_EQ(book.reports().at("a:1").said, "refuses this edge: wrong user or password");
}

TEST(RegionBook, AnEdgeWhoseOwnLoginHasATargetUsesNoNode) {
  v1::ComputeStatus status;
  status.set_role("writer");
  status.set_phase("open");
  status.set_takes_edges(true);
  RegionBook book({"a:1"});
  for (const std::string target : {"any", "primary"}) {
    status.set_login_target(target);
    book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
    EXPECT_EQ(book.EndRound().has_value(), target == "any");
  }
  EXPECT_THAT(book.reports().at("a:1").said, testing::HasSubstr("own login has a target"));
}

}  // namespace
}  // namespace sextant::edge
