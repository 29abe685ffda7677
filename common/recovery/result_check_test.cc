// The check of a result accepts a correct recovery, and names each way of spoiling it.
#include <string>

#include "common/recovery/recovery_testing.h"
#include "common/recovery/result_check.h"

namespace sextant::compute {
namespace {

// Four members answer. The commits end at 12 and 15, and the record 14 is missing.
class ResultCheck : public ::testing::Test {
 protected:
  ResultCheck() {
    answers_.log = RecoveryAnswers::Log{
        .start = Lsn(10),
        .tails = {{Lsn(15), {Record(11, 9, false), Record(13, 11, false), Record(15, 13, true)}},
                  {Lsn(12), {Record(12, 10, true)}}},
        .sets = std::vector<quorum::QuorumSets>(2),
        .known_vdl = Lsn(10)};
    for (const PgId pg : {PgId(0), PgId(1)}) {
      for (quorum::Slot slot = 0; slot < 4; ++slot) {
        const MemberAddress member{pg, slot};
        answers_.fenced[member] = {.epoch = result_.epoch,
                                   .writer = result_.writer,
                                   .truncations = {result_.truncations[0]}};
        answers_.held[member] = answers_.log->scls[member] = answers_.log->tails[pg.value()].scl;
        answers_.stored[member] = {result_.epoch, result_.memberships[pg.value()].epoch};
      }
    }
    EXPECT_EQ(Check(), absl::OkStatus());
  }

  static log::RecordHeader Record(uint64_t lsn, uint64_t before, bool is_cpl) {
    return {.lsn = Lsn(lsn),
            .prev_volume_lsn = Lsn(lsn - 1),
            .prev_pg_lsn = Lsn(before),
            .is_cpl = is_cpl};
  }
  void OpenAt(uint64_t vdl, uint64_t tail0, uint64_t tail1) {
    result_.vdl = Lsn(vdl);
    result_.truncations.back() = {result_.epoch, Lsn(vdl), Lsn(vdl + 8)};
    result_.next_lsn = Lsn(vdl + 9);
    result_.pg_tails = {Lsn(tail0), Lsn(tail1)};
  }
  absl::Status Check(Recovery::Phase next = Recovery::Phase::kOpen) const {
    return CheckResult(result_, answers_, next);
  }
  void ExpectRefused(const std::string& why) const {
    EXPECT_TRUE(absl::IsInternal(Check())) << why;
    EXPECT_NE(Check().message().find(why), std::string::npos) << Check();
  }

  const MemberAddress last_{PgId(1), 3};
  RecoveredVolume result_{
      .memberships = {testing::SixMembers(), testing::SixMembers()},
      .epoch = VolumeEpoch(2),
      .writer = testing::kMe,
      .truncations = {{VolumeEpoch(1), Lsn(0), Lsn(8)}, {VolumeEpoch(2), Lsn(12), Lsn(20)}},
      .vdl = Lsn(12),
      .next_lsn = Lsn(21),
      .lal = 5,
      .pg_tails = {Lsn(11), Lsn(12)}};
  RecoveryAnswers answers_;
};

TEST_F(ResultCheck, VdlEndsTheLastWholeCommit) {
  OpenAt(10, 9, 10);
  ExpectRefused("commit at LSN 12 is left out");
  OpenAt(13, 13, 12);
  ExpectRefused("VDL 13 ends no whole commit");
  OpenAt(15, 15, 12);
  ExpectRefused("VDL 15 ends no whole commit");
  OpenAt(12, 13, 12);
  ExpectRefused("pg 0 ends at LSN 11");
  answers_.log->known_vdl = Lsn(15);
  ExpectRefused("knows that LSN 15 is durable");
}

TEST_F(ResultCheck, TheTruncationCoversWhatAnyWriterMayAllocate) {
  result_.next_lsn = Lsn(20);
  ExpectRefused("next LSN is annulled");
  result_.truncations.back().upper = Lsn(19);
  ExpectRefused("ends below LSN 20");
  result_.lal = 9;
  ExpectRefused("ends below LSN 21");
  result_.truncations.back().vdl = Lsn(11);
  ExpectRefused("no truncation that begins at VDL 12");
}

TEST_F(ResultCheck, EarlierTruncationsStay) {
  result_.truncations.erase(result_.truncations.begin());
  ExpectRefused("pg 0 is fenced");
}

TEST_F(ResultCheck, EachStepNeedsAWriteQuorumOfEveryGroup) {
  answers_.stored[last_].truncation = VolumeEpoch(1);
  ExpectRefused("pg 1 has stored the truncation");
  EXPECT_EQ(Check(Recovery::Phase::kTruncate), absl::OkStatus());
  answers_.held[last_] = Lsn(10);
  ExpectRefused("pg 1 holds the log");
  answers_.fenced[last_].writer = WriterId(99);
  ExpectRefused("pg 1 is fenced");
}

TEST_F(ResultCheck, AChangeOfMembersNeedsBothSets) {
  result_.memberships[1].members.push_back({"az1-c", "az1"});
  result_.memberships[1].changes.push_back({.from = 0, .to = 6});
  ExpectRefused("pg 1 is fenced");
}

TEST_F(ResultCheck, OnlyTheLastResortDoesWithoutAReadQuorum) {
  answers_.log->scls[last_] = Lsn(14);
  EXPECT_EQ(Check(), absl::OkStatus());
  answers_.log->scls.erase({PgId(1), 0});
  ExpectRefused("no read quorum of pg 1");
  answers_.log->accepts_loss = true;
  EXPECT_EQ(Check(), absl::OkStatus());
}

TEST_F(ResultCheck, AMirrorMayCopyPagesButAnnulsNothing) {
  answers_.log.reset();
  ExpectRefused("log was not read");
  result_.writer = volume::MirrorOf(result_.writer);
  for (auto& [member, status] : answers_.fenced) status.writer = result_.writer;
  ExpectRefused("pg 0 is fenced");
  result_.truncations.pop_back();
  EXPECT_EQ(Check(Recovery::Phase::kTruncate), absl::OkStatus());
}

}  // namespace

}  // namespace sextant::compute
