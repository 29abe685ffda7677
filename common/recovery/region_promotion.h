// Promoting: the recovery by which a region that has followed another one begins to write. Core.
//
// `Steps` is the ordinary recovery or a repair, because that region may have lost members too.
// NextEpoch (adoption.h) chooses the epoch.
#pragma once

#include "common/recovery/ordinary_recovery.h"
#include "common/recovery/page_copy.h"

namespace sextant::compute {

template <typename Steps>
class Promoting final : public Steps {
 public:
  using Steps::Steps;

 private:
  void ReadTailFrom(Lsn known_vdl) override {
    const bool is_half_begun = IsCopyHalfBegun(Steps::answers(), Steps::pg_count(), known_vdl);
    is_half_begun ? Steps::MeetUnfinishedCopy() : Steps::ReadTailFrom(known_vdl);
  }
  // TailsToCopy judges whether a region that followed has all that it was told of.
  Testimony Testify(const protocol::SegmentStatus& status) const override {
    Testimony said = Steps::Testify(status);
    said.known_vdl = said.pg_lsn_at_vdl = Lsn();
    return said;
  }
};

}  // namespace sextant::compute
