// Unit tests of WriteBackWindow.
#include "compute-node/writer/write_back_window.h"

#include <gtest/gtest.h>

#include <string>

namespace sextant::compute {
namespace {

log::EncodedBatch TailOfGroup(uint32_t pg) {
  log::BatchBuilder builder(VolumeId(7), PgId(pg));
  builder.Add({.lsn = Lsn(11), .prev_pg_lsn = Lsn(10)}, std::string(1000, 'x'));
  return builder.Seal({});
}

TEST(WriteBackWindow, ABusyStreamTakesNoRepeatAndNothingBeyondItsWindow) {
  WriteBackWindow window;
  const auto admits = [&](uint32_t pg) { return window.Admit(TailOfGroup(pg), 3000); };
  EXPECT_TRUE(admits(0));
  EXPECT_FALSE(admits(0));
  EXPECT_TRUE(admits(1));
  EXPECT_TRUE(admits(2));
  EXPECT_FALSE(admits(3));
  window.Answered(PgId(1));
  EXPECT_TRUE(admits(0)) << "it was passed over, so it is lost";
  EXPECT_FALSE(admits(2));
  EXPECT_TRUE(admits(3));
}

TEST(WriteBackWindow, AStreamThatIsNearlyEmptyTakesRepeats) {
  WriteBackWindow window;
  EXPECT_TRUE(window.Admit(TailOfGroup(0), 32 << 20));
  EXPECT_TRUE(window.Admit(TailOfGroup(0), 32 << 20));
}

}  // namespace
}  // namespace sextant::compute
