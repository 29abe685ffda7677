// The witness files of a node with many segments stay whole when only the marks are written.
#include "storage-node/store/witness_files.h"

#include <filesystem>

#include "common/base/text.h"
#include "common/file/file.h"
#include "gtest/gtest.h"
#include "rocksdb/env.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::storage {
namespace {

TEST(WitnessFiles, EachCopyHasTheLargeStatesAndTheNewestMarks) {
  const sextant::testing::TemporaryFolder folder;
  const auto fail = [](const absl::Status& error) { ADD_FAILURE() << error; };
  StoreWrite states;
  for (uint32_t pg = 0; pg < 1000; ++pg)
    states.states.push_back({.segment = {VolumeId(1), PgId(pg)}});
  const SegmentId segment = states.states[3].segment;
  {
    WitnessFiles files(rocksdb::Env::Default(), folder.path(), fail);
    ASSERT_OK(files.Start({}));
    ASSERT_OK(files.Commit(states));
    states.states[3].epoch = VolumeEpoch(9);
    ASSERT_OK(files.Commit(states));
    ASSERT_OK(
        files.Commit({.high_water = {{.segment = segment, .last_position = LogPosition(5)}}}));
  }
  for (const int copy : {0, 1}) {
    const sextant::testing::TemporaryFolder alone;
    std::filesystem::copy(Text(folder.path(), "/witness.", copy), alone.path());
    const auto witness = WitnessFiles(rocksdb::Env::Default(), alone.path(), fail).Read();
    ASSERT_OK(witness);
    EXPECT_EQ(witness->states.size(), 1000u);
    EXPECT_EQ(witness->states.at(segment).epoch, VolumeEpoch(9));
    EXPECT_EQ(witness->marks.at(segment).last_position, LogPosition(5));
  }
}

// The second power cut could otherwise tear the only good copy.
TEST(WitnessFiles, AStartWritesTheDamagedCopyFirst) {
  const auto fail = [](const absl::Status& error) { ADD_FAILURE() << error; };
  for (const int damaged : {0, 1}) {
    const sextant::testing::TemporaryFolder folder;
    WitnessFiles files(rocksdb::Env::Default(), folder.path(), fail);
    const auto path = [&](int copy) { return Text(folder.path(), "/witness.", copy); };
    const auto sequence = [&](int copy) {
      return DecodeWitness(file::Read(path(copy)).value()).value().sequence;
    };
    ASSERT_OK(files.Save({}));
    std::filesystem::resize_file(path(damaged), 9);
    ASSERT_OK(files.Save(files.Read().value()));
    EXPECT_LT(sequence(damaged), sequence(1 - damaged));
  }
}

}  // namespace
}  // namespace sextant::storage
