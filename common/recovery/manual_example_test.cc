// Runs the example of docs/design/log.md through Recovery. The log, the SCLs and the expected
// results are read from the page's tables, so that the page cannot drift from the code.
#include <algorithm>
#include <fstream>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "common/recovery/recovery.h"
#include "common/recovery/recovery_testing.h"
#include "gtest/gtest.h"
#include "tests/support/folders.h"

namespace sextant::compute {
namespace {

class ManualExample : public ::testing::Test {
 protected:
  using Cells = std::vector<std::string>;

  // The page states these in its text.
  static constexpr uint32_t kGroups = 2;
  static constexpr uint64_t kLal = 1000;
  static constexpr Lsn kKnownVdl{1002};
  static constexpr VolumeEpoch kFirstEpoch{1};

  // Returns the other cells of the page's row that begins with `title`.
  static Cells Row(const std::string& title) {
    std::ifstream page(::sextant::testing::SourceFolder() + "/docs/design/log.md");
    const std::string start = "| " + title + " | ";
    for (std::string line; std::getline(page, line);) {
      if (!line.starts_with(start)) continue;
      const std::string rest = line.substr(start.size(), line.rfind(" |") - start.size());
      return absl::StrSplit(rest, " | ");
    }
    ADD_FAILURE() << "the page has no row " << title;
    return {};
  }

  void SetUp() override {
    ASSERT_EQ(Row("member"), testing::kNodes);
    ReadRecords();
    for (PgId pg(0); pg.value() < kGroups; pg = pg.Next()) ReadSegments(pg);
  }

  void ReadRecords() {
    const Cells lsns = Row("LSN");
    const Cells groups = Row("group");
    const Cells cpls = Row("is a CPL");
    Lsn previous;
    for (size_t i = 0; i < lsns.size(); ++i) {
      const Lsn lsn(std::stoull(lsns[i]));
      const PgId pg(static_cast<uint32_t>(std::stoul(groups.at(i))));
      const Lsn previous_in_group = LastAtOrBelow(pg, previous);
      records_[pg].push_back({.lsn = lsn,
                              .prev_volume_lsn = previous,
                              .prev_pg_lsn = previous_in_group,
                              .epoch = kFirstEpoch,
                              .is_cpl = cpls.at(i) == "yes"});
      previous = lsn;
    }
  }

  void ReadSegments(PgId pg) {
    const Cells scls = Row(Text("SCL in group ", pg));
    for (size_t i = 0; i < testing::kNodes.size(); ++i) {
      const auto slot = static_cast<quorum::Slot>(i);
      segments_[{pg, slot}] = {
          .segment = {testing::kVolume, pg},
          .incarnation = IncarnationId(i + 1),
          .descriptor = {.volume = testing::kVolume, .geometry = volume::Geometry().Grown(kGroups)},
          .membership = testing::SixMembers(),
          .slot = slot,
          .epoch = kFirstEpoch,
          .writer = writer_,
          .truncations = {{kFirstEpoch, Lsn(), Lsn(kLal)}},
          .scl = Lsn(std::stoull(scls.at(i))),
          .known_vdl = kKnownVdl,
          .pg_lsn_at_vdl = LastAtOrBelow(pg, kKnownVdl)};
    }
  }

  Lsn LastAtOrBelow(PgId pg, Lsn limit) {
    Lsn last;
    for (const log::RecordHeader& record : records_[pg]) {
      if (record.lsn <= limit) last = record.lsn;
    }
    return last;
  }

  // Starts a new writer, and returns its result in the form of the page's table of cases.
  Cells Recover() {
    writer_ = WriterId(writer_.value() + 1);
    Recovery recovery(testing::kVolume, writer_, testing::kNodes, {.lal = kLal});
    recovery.Start(now_);
    for (int round = 0; round < 100; ++round) {
      for (const Recovery::Duty& duty : recovery.TakeDuties()) {
        std::visit([&](const auto& request) { Answer(request, &recovery); }, duty);
      }
      if (recovery.phase() == Recovery::Phase::kOpen) return AsRow(recovery.result());
      now_ = now_ + absl::Milliseconds(100);
      recovery.Tick(now_);
    }
    return {recovery.Describe()};
  }

  static Cells AsRow(const RecoveredVolume& opened) {
    const volume::Truncation& annulled = opened.truncations.back();
    return {Text(opened.epoch), Text(opened.vdl),
            Text("(", annulled.vdl, ", ", annulled.upper, "]"), Text(opened.next_lsn)};
  }

  bool IsDown(MemberAddress member) const {
    return testing::SixMembers().members[member.slot].zone == lost_zone_;
  }

  void Answer(const Recovery::AskNode& duty, Recovery* recovery) {
    protocol::NodeStatus status;
    for (const auto& [member, segment] : segments_) {
      if (testing::kNodes[member.slot] != duty.node) continue;
      if (IsDown(member)) return;
      status.segments.push_back(segment);
    }
    recovery->NodeAnswered(duty.node, status, now_);
  }

  void Answer(const Recovery::RaiseEpoch& duty, Recovery* recovery) {
    if (IsDown(duty.member)) return;
    protocol::SegmentStatus& segment = segments_.at(duty.member);
    segment.epoch = duty.request.epoch;
    segment.writer = duty.request.writer;
    segment.membership = duty.request.membership.value_or(segment.membership);
    segment.truncations = duty.request.truncations;
    for (const volume::Truncation& truncation : segment.truncations) {
      if (!truncation.Annuls(segment.scl, kFirstEpoch)) continue;
      segment.scl = LastAtOrBelow(duty.member.pg, truncation.vdl);
    }
    recovery->EpochRaised(duty.member, segment, now_, duty.round);
  }

  void Answer(const Recovery::ReadLog& duty, Recovery* recovery) {
    ASSERT_FALSE(IsDown(duty.member));
    protocol::ReadLogReply reply{.scl = segments_.at(duty.member).scl};
    const Lsn last = std::min(duty.request.through, reply.scl);
    for (const log::RecordHeader& record : records_[duty.member.pg]) {
      if (record.lsn <= duty.request.after || record.lsn > last) continue;
      reply.records.push_back({.header = record});
    }
    recovery->LogRead(duty.member, reply, now_);
  }

  void Answer(const Recovery::SendBatch& duty, Recovery* recovery) {
    ASSERT_FALSE(IsDown(duty.member));
    protocol::SegmentStatus& segment = segments_.at(duty.member);
    EXPECT_LE(LastAtOrBelow(duty.member.pg, Lsn(duty.batch.first_lsn.value() - 1)), segment.scl)
        << "the batch leaves a gap";
    segment.scl = std::max(segment.scl, duty.batch.last_lsn);
    recovery->BatchAcked(duty.member,
                         {.segment = segment.segment,
                          .incarnation = segment.incarnation,
                          .epoch = segment.epoch,
                          .scl = segment.scl},
                         now_);
  }

  static void Answer(const Recovery::CreateSegment& /*duty*/, Recovery* /*recovery*/) {
    ADD_FAILURE() << "only a repair creates segments";
  }

  std::map<PgId, std::vector<log::RecordHeader>> records_;
  std::map<MemberAddress, protocol::SegmentStatus> segments_;
  std::string lost_zone_;
  WriterId writer_{1};
  Instant now_;
};

TEST_F(ManualExample, TheLogEndsWithTheLastWholeCommitBeforeTheGap) {
  lost_zone_ = "az1";
  EXPECT_EQ(Recover(), Row("az1 is down"));
  for (const auto& [member, segment] : segments_) {
    if (IsDown(member)) continue;
    EXPECT_EQ(segment.scl, member.pg == PgId(0) ? Lsn(1005) : Lsn(1006))
        << testing::kNodes[member.slot] << " must end with commit C";
  }
}

TEST_F(ManualExample, OneCopyOfARecordKeepsItsCommit) {
  lost_zone_ = "az3";
  EXPECT_EQ(Recover(), Row("az3 is down instead"));
}

TEST_F(ManualExample, AnnulledCommitsDoNotReturnWithTheirZone) {
  lost_zone_ = "az1";
  ASSERT_EQ(Recover(), Row("az1 is down"));
  lost_zone_.clear();
  EXPECT_EQ(Recover(), Row("az1 returns, and the second writer dies before it commits"));
}

}  // namespace
}  // namespace sextant::compute
