// Which failures of a call to an agent a command waits out.
#include "agent/client/agent_calls.h"

#include <gtest/gtest.h>

namespace sextant::fleet {
namespace {

TEST(AgentError, AnAgentThatRestartsOrIsLateIsUnavailable) {
  EXPECT_TRUE(absl::IsUnavailable(AgentError("m1:7000", absl::CancelledError())));
  EXPECT_TRUE(absl::IsUnavailable(AgentError("m1:7000", absl::DeadlineExceededError("late"))));
  EXPECT_TRUE(absl::IsPermissionDenied(AgentError("m1:7000", absl::PermissionDeniedError("no"))));
}

}  // namespace
}  // namespace sextant::fleet
