// OriginHold: a region holds the other one's log from the start of a copy until it has caught up,
// and only progress renews the hold.
#include "compute-node/region/origin_hold.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "gtest/gtest.h"

namespace sextant::server {
namespace {

class HoldingOrigin final : public OriginLog {
 public:
  absl::StatusOr<protocol::VolumeClaim> Claim() override { return absl::UnimplementedError(""); }
  void Begin(Lsn /*after*/) override {}
  absl::StatusOr<v1::TailResponse> Next() override { return absl::UnimplementedError(""); }
  void Cancel() override {}
  std::shared_ptr<void> Hold(std::optional<Lsn> commit, const std::string& work) override {
    if (!answers) return nullptr;
    auto hold = std::make_shared<std::string>(Text(commit ? Text(*commit) : "newest", " ", work));
    newest_ = hold;
    return hold;
  }

  std::string held() const { return newest_.expired() ? "nothing" : *newest_.lock(); }
  bool answers = true;

 private:
  std::weak_ptr<std::string> newest_;
};

TEST(OriginHoldTest, OnlyProgressRenewsIt) {
  HoldingOrigin origin;
  OriginHold hold("us");
  hold.HoldNewest(&origin);
  EXPECT_EQ(origin.held(), "newest the copy of region us");
  hold.Step(&origin, {.vdl = Lsn(10), .work = 1, .origin_vdl = Lsn(20)});
  EXPECT_FALSE(hold.SinceProgress().has_value());
  hold.Step(&origin, {.vdl = Lsn(10), .work = 2, .origin_vdl = Lsn(30)});
  EXPECT_EQ(origin.held(), "10 the copy of region us");
  EXPECT_TRUE(hold.SinceProgress().has_value());
  hold.Step(&origin, {.vdl = Lsn(10), .work = 2, .origin_vdl = Lsn(40)});
  EXPECT_EQ(origin.held(), "10 ");
  origin.answers = false;
  hold.Step(&origin, {.vdl = Lsn(10), .work = 3, .origin_vdl = Lsn(40)});
  EXPECT_EQ(origin.held(), "10 ") << "the old hold stays until a new one stands";
}

TEST(OriginHoldTest, ItLastsUntilTheRegionHasCaughtUp) {
  HoldingOrigin origin;
  OriginHold hold("us");
  const auto step = [&](uint64_t vdl, uint64_t origin_vdl) {
    hold.Step(&origin, {.vdl = Lsn(vdl), .is_serving = true, .origin_vdl = Lsn(origin_vdl)});
    return origin.held();
  };
  EXPECT_EQ(step(10, 100), "10 ");
  EXPECT_EQ(step(60, 110), "60 the copy of region us");
  EXPECT_EQ(step(115, 120), "nothing");
  EXPECT_EQ(step(115, 500), "nothing") << "a region that has followed holds nothing";
  hold.NoteReopened();
  EXPECT_EQ(step(115, 600), "115 ");
}

}  // namespace
}  // namespace sextant::server
